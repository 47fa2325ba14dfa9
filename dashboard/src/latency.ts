// The latency figures of a mount or a disk.
import type {Int64, Latency} from './api';
import {count} from './format';
import {badge} from './widgets';

const STALLED_US = 1e6;

function time(microseconds: Int64): string {
  const value = Number(microseconds);
  if (value < 1000) return `${value} µs`;
  return value < 1e6 ? `${(value / 1000).toFixed(1)} ms` : `${(value / 1e6).toFixed(1)} s`;
}

export function isStalled(latency?: Latency): boolean {
  return Number(latency?.oldest_wait_us) >= STALLED_US;
}

export function meanAndP99(latency?: Latency): [string, string] {
  return latency && Number(latency.calls) > 0 ? [time(latency.mean_us), time(latency.p99_us)] :
                                                ['–', '–'];
}

export function inProgress(latency?: Latency) {
  if (!latency) return '–';
  if (latency.waiting_calls === 0) return '0';
  const text = `${count(latency.waiting_calls)}, oldest ${time(latency.oldest_wait_us)}`;
  return isStalled(latency) ? badge('warning', text) : text;
}
