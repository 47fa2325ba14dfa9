// Numbers as people read them. Sizes look as they do in the `cairn` command.
import type {Int64, Time} from './api';

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];
const COUNT = new Intl.NumberFormat('en-US', {maximumFractionDigits: 0});

export function bytes(amount: Int64|number): string {
  let value = Number(amount);
  let unit = 0;
  for (; value >= 1024 && unit + 1 < UNITS.length; ++unit) value /= 1024;
  return `${value.toFixed(unit === 0 ? 0 : 1)} ${UNITS[unit]}`;
}

export function rate(bytesPerSecond: Int64|number): string {
  return `${bytes(bytesPerSecond)}/s`;
}

export function count(amount: Int64|number): string {
  return COUNT.format(Number(amount));
}

/** Returns "1 copy" or "3 copies". */
export function counted(amount: number, one: string, many = `${one}s`): string {
  return `${count(amount)} ${amount === 1 ? one : many}`;
}

export function duration(seconds: number): string {
  if (seconds <= 90) return `${Math.round(seconds)} s`;
  if (seconds <= 90 * 60) return `${Math.round(seconds / 60)} min`;
  if (seconds <= 48 * 3600) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86400)} d`;
}

/** Returns the local time, with the date unless it is today. */
export function moment(time: Time): string {
  const date = new Date(Number(time.seconds) * 1000);
  const clock = date.toLocaleTimeString('en-GB');
  const isToday = date.toDateString() === new Date().toDateString();
  return isToday ? clock : `${date.toLocaleDateString('en-CA')} ${clock}`;
}

export function sum<Item>(items: Item[], amount: (item: Item) => Int64|number): number {
  return items.reduce((total, item) => total + Number(amount(item)), 0);
}
