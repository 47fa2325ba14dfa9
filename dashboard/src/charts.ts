// Graphs of the history.
import uPlot from 'uplot';

import type {Sample} from './api';

export interface Line {
  label: string;
  /** A custom property of style.css. */
  color: string;
  /** Lines differ in their dashes too, for readers who do not see the colours. */
  dash?: number[];
  value: (sample: Sample) => number;
}

export interface Scale {
  format: (value: number) => string;
  /** The top of the axis while nothing happens. */
  least: number;
  /** The distances between ticks to choose from. */
  steps: number[];
}

const HEIGHT = 190;

function color(property: string): () => string {
  return () => getComputedStyle(document.body).getPropertyValue(property);
}

export class Chart {
  readonly element = document.createElement('div');
  private readonly plot: uPlot;
  private span: [number, number] = [0, 1];

  constructor(label: string, private readonly lines: Line[], scale: Scale) {
    this.element.className = 'chart';
    this.element.setAttribute('role', 'img');
    this.element.setAttribute('aria-label', label);
    const axis = {stroke: color('--faint'), ticks: {show: false}, font: '11px system-ui, sans-serif'};
    const clock = (time: number) => new Date(time * 1000).toLocaleTimeString('en-GB');
    const tickTime = (time: number, step: number) => clock(time).slice(0, step < 60 ? 8 : 5);
    this.plot = new uPlot({
      width: 300,
      height: HEIGHT,
      cursor: {y: false, drag: {x: false}},
      scales: {
        x: {range: () => this.span},
        y: {range: (_, __, max) => [0, Math.max(1.1 * (max ?? 0), scale.least)]},
      },
      axes: [
        {
          ...axis,
          size: 26,
          space: 80,
          grid: {show: false},
          values: (_, ticks, __, ___, step) => ticks.map((time) => tickTime(time, step)),
        },
        {
          ...axis,
          size: 80,
          grid: {stroke: color('--line'), width: 1},
          values: (_, ticks) => ticks.map(scale.format),
          incrs: scale.steps,
        },
      ],
      series: [
        {label: 'time', value: (_, time) => time === null ? '' : clock(time)},
        ...lines.map((line): uPlot.Series => ({
          label: line.label,
          stroke: color(line.color),
          dash: line.dash,
          width: 2,
          points: {show: false},
          value: (_, value) => value === null ? '' : scale.format(value),
        })),
      ],
      legend: {markers: {dash: (_, i) => lines[i - 1]?.dash ? 'dashed' : 'solid'}},
    }, [[]], this.element);
    new ResizeObserver(() => {
      if (this.element.clientWidth > 0) {
        this.plot.setSize({width: this.element.clientWidth, height: HEIGHT});
      }
    }).observe(this.element);
  }

  /** Draws the last `seconds` of the samples, which are `step` seconds apart. */
  show(samples: Sample[], seconds: number, step: number): void {
    const end = Number(samples.at(-1)?.time ?? Date.now() / 1000);
    this.span = [end - seconds, end];
    const times: number[] = [];
    const shown: (Sample|null)[] = [];
    for (const sample of samples) {
      const time = Number(sample.time);
      if (time < this.span[0]) continue;
      // A time without a leader is a gap in the line.
      if (time - (times.at(-1) ?? time) > 3 * step) {
        times.push(time - step);
        shown.push(null);
      }
      times.push(time);
      shown.push(sample);
    }
    this.plot.setData(
        [times, ...this.lines.map((line) => shown.map((sample) => sample && line.value(sample)))]);
  }
}
