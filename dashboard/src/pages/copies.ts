// The matrix of copies wanted and copies there.
import {html, nothing} from 'lit-html';

import type {LedOverview, RedundancyCell} from '../api';
import {diskNames} from '../disks';
import {bytes, counted} from '../format';
import {manualLink} from '../links';
import {badge, Pager, table, type Tone} from '../widgets';

import {poolsCard} from './pools';

const pager = new Pager();

export function toneOfCopies({wanted, present}: RedundancyCell): Tone {
  if (present >= wanted) return 'good';
  return present <= 1 ? 'error' : 'warning';
}

/** A new leader has not heard the size of a group whose disks are all down. */
export function sizeOf(cell: RedundancyCell): string {
  return cell.present === 0 && Number(cell.bytes) === 0 ? 'size unknown' : bytes(cell.bytes);
}

function wordOf({wanted, present}: RedundancyCell): string {
  if (present >= wanted) return present > wanted ? 'rebalancing' : 'healthy';
  return ['unreadable', 'last copy'][present] ?? 'degraded';
}

function cellOf(cell?: RedundancyCell) {
  if (!cell) return html`<span class="quiet blank">–</span>`;
  return html`
    <div class="cell ${toneOfCopies(cell)}">
      <b>${sizeOf(cell)}</b>
      <small>${counted(cell.groups, 'group')}</small>
      ${badge(toneOfCopies(cell), wordOf(cell))}
    </div>`;
}

function matrix(cells: RedundancyCell[]) {
  if (cells.length === 0) return html`<p class="quiet">No data has been written yet.</p>`;
  const most = Math.max(...cells.flatMap((cell) => [cell.wanted, cell.present]));
  const columns = Array.from({length: most + 1}, (_, present) => present);
  const rows = [...new Set(cells.map((cell) => cell.wanted))].map((wanted) => [
    html`<b>${counted(wanted, 'copy', 'copies')}</b>`,
    ...columns.map((present) => cellOf(
        cells.find((cell) => cell.wanted === wanted && cell.present === present))),
  ]);
  return table('Copies', ['Target', ...columns.map((present) => `${present} available`)], 1, rows);
}

function onlyCopies(led: LedOverview) {
  const hosts = new Map(led.status.chunkservers.map((disk) => [disk.server, disk.host]));
  const names = diskNames(led.status.chunkservers);
  const risks = [...led.risks].sort((a, b) => Number(b.only_copy_bytes) - Number(a.only_copy_bytes));
  return html`
    <section class="card">
      <h2>At risk if one more disk fails</h2>
      ${risks.length > 0 ? nothing : html`<p class="quiet">No disk holds the only copy of any data.</p>`}
      ${risks.length === 0 ? nothing : table(
          'Data at risk', ['Disk', 'Host', 'Data with no other copy'], 2,
          pager.take(risks).map(
              (risk) => [names.get(risk.disk), hosts.get(risk.disk), bytes(risk.only_copy_bytes)]))}
      ${pager.button(risks.length)}
    </section>`;
}

export function copiesPage(led: LedOverview) {
  return html`
    <section id="copies" class="card">
      <h2>Replication status</h2>
      <p class="quiet">
        Data by target and available number of copies. Chunks are replicated and repaired by
        placement group. See ${manualLink('operations/layouts.md', 'Layouts')}.
      </p>
      ${matrix(led.redundancy)}
    </section>
    ${poolsCard(led.layout)}
    ${onlyCopies(led)}`;
}
