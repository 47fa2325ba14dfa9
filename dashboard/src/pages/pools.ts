// The space in each pool, and the moves of files between pools.
import {html, nothing} from 'lit-html';

import type {LayoutStatus, MoveBacklog, PoolStatus} from '../api';
import {bytes, counted, duration, rate} from '../format';
import {manualLink} from '../links';
import {badge, figure, table, type Tone} from '../widgets';

function layoutOf({pool: {code, copies, disk_class}}: PoolStatus): string {
  const kind = code?.data_parts ? `${code.data_parts}+${code.parity_parts}` :
                                  counted(copies, 'copy', 'copies');
  return disk_class ? `${kind} on ${disk_class}` : kind;
}

function toleranceOf({is_readable, tolerance: {hosts, disks} = {hosts: 0, disks: 0}}: PoolStatus) {
  if (!is_readable) return badge('error', 'unreadable');
  const words = `${counted(hosts, 'host')}, ${counted(disks, 'disk')}`;
  return disks === 0 ? badge('warning', words) : words;
}

function backlog(id: string, label: string, moves?: MoveBacklog, note = '') {
  const bound = moves?.is_partial ? 'at least ' : '';
  return figure(id, label, bound + bytes(moves?.size_bytes ?? 0),
                bound + counted(Number(moves?.count ?? 0), 'file') + note);
}

function progressOf({due, is_paused, bytes_per_second, seconds_left}: LayoutStatus): string {
  if (is_paused || Number(due?.count ?? 0) === 0) return '';
  const seconds = Number(seconds_left);
  const left = `${due?.is_partial ? 'at least' : 'about'} ${duration(seconds)} left`;
  return `, ${rate(bytes_per_second)}, ${seconds > 0 ? left : 'time left unknown'}`;
}

function remarks(layout: LayoutStatus) {
  const remark = (tone: Tone, word: string, text: string) => html`<p>${badge(tone, word)} ${text}</p>`;
  const limit = Number(layout.load_bytes_per_second) > 0 ?
      ` Writers of such files are limited to ${rate(layout.load_bytes_per_second)} in total.` : '';
  return [
    layout.is_paused && remark('warning', 'paused', 'Run “cairn layout resume” to continue the moves.'),
    layout.is_urgent && remark(
        'warning', 'urgent', `The disks are filling up, so files move before they are idle.${limit}`),
    ...layout.obstacles.map((obstacle) => remark('warning', 'obstacle', obstacle)),
    layout.stuck_inodes.length > 0 && remark(
        'error', 'stuck', `The data of inodes ${layout.stuck_inodes.join(', ')} cannot be read.`),
  ].filter(Boolean);
}

export function poolsCard(layout?: LayoutStatus) {
  if (!layout) return nothing;
  const rows = layout.pools.map((each) => [
    each.pool.id, layoutOf(each), toleranceOf(each), bytes(each.data_bytes), bytes(each.disk_bytes),
    bytes(each.available_bytes),
  ]);
  return html`
    <section id="pools" class="card">
      <h2>Pools</h2>
      <dl class="figures">
        ${figure('saved-bytes', 'Saved by erasure coding', bytes(layout.saved_bytes))}
        ${backlog('moves-waiting', 'Waiting until idle', layout.waiting)}
        ${backlog('moves-due', 'Due to move', layout.due, progressOf(layout))}
      </dl>
      ${remarks(layout)}
      ${table('Pools', ['Pool', 'Layout', 'Survives the loss of', 'Data', 'On disks', 'Free for data'],
              3, rows)}
      <p class="quiet">
        Data is counted without copies or parity. Pools on the same disks share their free space.
        See ${manualLink('operations/layouts.md', 'Layouts')}.
      </p>
    </section>`;
}
