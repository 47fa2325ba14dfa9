// Parts that several pages use.
import {html, nothing, type TemplateResult} from 'lit-html';

import {count} from './format';

export type Tone = 'good'|'warning'|'error'|'info';

const SHAPES: Record<Tone, string> = {good: '✓', warning: '▲', error: '✕', info: '•'};
const ROWS_AT_FIRST = 200;

/** Makes the frame draw the page again after the reader has changed something. */
export function redraw(): void {
  dispatchEvent(new Event('redraw'));
}

export function toneOf(severity: string): Tone {
  return severity === 'error' || severity === 'warning' ? severity : 'info';
}

export function badge(tone: Tone, words: string): TemplateResult {
  return html`<span class="badge ${tone}"><i aria-hidden="true">${SHAPES[tone]}</i>${words}</span>`;
}

export function figure(id: string, label: string, value: string, note = ''): TemplateResult {
  return html`
    <div class="figure">
      <dt>${label}</dt>
      <dd id=${id}>${value}</dd>
      ${note ? html`<dd class="note">${note}</dd>` : nothing}
    </div>`;
}

/** Columns from `firstNumber` on hold numbers. A phone shows the cells of a row one below another. */
export function table(
    label: string, columns: string[], firstNumber: number, rows: unknown[][]): TemplateResult {
  const align = (column: number) => column >= firstNumber ? 'number' : '';
  return html`
    <div class="scroll" tabindex="0" role="region" aria-label=${label}>
      <table>
        <thead>
          <tr>${columns.map((name, i) => html`<th scope="col" class=${align(i)}>${name}</th>`)}</tr>
        </thead>
        <tbody>
          ${rows.map((row) => html`
            <tr>
              ${row.map((cell, i) => html`
                <td class=${align(i)} data-label=${columns[i]}><div>${cell}</div></td>`)}
            </tr>`)}
        </tbody>
      </table>
    </div>`;
}

/** Shows the start of a long list, and twice as much at each press of its button. */
export class Pager {
  constructor(private limit = ROWS_AT_FIRST) {}

  take<Item>(items: Item[]): Item[] {
    return items.slice(0, this.limit);
  }

  button(total: number): TemplateResult|typeof nothing {
    if (total <= this.limit) return nothing;
    const showMore = () => {
      this.limit *= 2;
      redraw();
    };
    return html`
      <p class="more">
        ${count(this.limit)} of ${count(total)} shown <button @click=${showMore}>Show more</button>
      </p>`;
  }
}

/** A search box whose words must all occur in a row. */
export class Filter {
  private words: string[] = [];
  private text = '';

  matches(row: string): boolean {
    return this.words.every((word) => row.toLowerCase().includes(word));
  }

  box(label: string): TemplateResult {
    const change = (event: Event) => {
      this.text = (event.target as HTMLInputElement).value;
      this.words = this.text.toLowerCase().split(/\s+/).filter(Boolean);
      redraw();
    };
    return html`
      <input type="search" aria-label=${label} placeholder=${label} .value=${this.text}
             @input=${change}>`;
  }
}
