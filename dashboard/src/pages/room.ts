// Where the room went, and how the quotas stand.
import {html, nothing} from 'lit-html';

import type {Int64, LedOverview, Quota, RoomPart, RoomUse, Subject} from '../api';
import {bytes, count, counted, duration} from '../format';
import {badge, Filter, Pager, table} from '../widgets';

const pager = new Pager();
const filter = new Filter();

function nameOf({kind, id, path}: Subject): string {
  return path || `${kind.toLowerCase()} ${id}`;
}

function bar(share: number, label: string) {
  const percent = Math.floor(100 * share);
  return html`
    <progress max="100" value=${Math.min(percent, 100)} aria-label=${label}></progress>
    <small>${percent} %</small>`;
}

function state(quota: Quota) {
  if (quota.state === 'FULL') return badge('error', 'full');
  if (quota.state === 'NEARLY_FULL') return badge('warning', 'nearly full');
  if (quota.state === 'OK') return badge('good', 'ok');
  return badge('warning', `grace ends in ${duration(Number(quota.grace_seconds_left))}`);
}

function use(quota: Quota, part: 'bytes'|'inodes', format: (amount: Int64) => string) {
  const limits = (['soft', 'hard'] as const)
                     .filter((kind) => Number(quota.limits[kind][part]) > 0)
                     .map((kind) => `${kind} ${format(quota.limits[kind][part])}`);
  return html`${format(quota.used[part])}<small>${limits.join(', ') || 'no limit'}</small>`;
}

function quotasCard(room: RoomUse) {
  const total = Number(room.quota_count);
  const found = room.quotas.filter((quota) => filter.matches(nameOf(quota.subject)));
  const rows = pager.take(found).map((quota) => [
    nameOf(quota.subject), state(quota), bar(quota.fullness, 'Use of the quota'),
    use(quota, 'bytes', bytes), use(quota, 'inodes', count),
  ]);
  return html`
    <section id="quotas" class="card">
      <div class="title">
        <h2>${counted(total, 'quota')}</h2>
        ${total > 0 ? filter.box('Directory, user or group') : nothing}
      </div>
      ${total > 0 ? table('Quotas', ['Of', 'State', 'Use', 'Bytes', 'Inodes'], 3, rows) :
                    html`<p class="quiet">“cairn quota set” limits a directory, a user or a group.</p>`}
      ${pager.button(found.length)}
      ${total > room.quotas.length ?
            html`<p class="quiet">These are the fullest. “cairn quota ls” lists all.</p>` :
            nothing}
    </section>`;
}

function partsCard(id: string, title: string, parts: RoomPart[], room: RoomUse) {
  const total = Math.max(Number(room.total.allocated_bytes), 1);
  const rows = parts.map(({subject, sums, depth}) => [
    html`<span class="depth-${depth}">${nameOf(subject)}</span>`,
    bar(Number(sums.allocated_bytes) / total, 'Share of all data'),
    bytes(sums.allocated_bytes), count(sums.files),
  ]);
  return html`
    <section id=${id} class="card">
      <h2>${title}</h2>
      ${rows.length > 0 ? table(title, ['Name', 'Share', 'Allocated', 'Files'], 2, rows) :
                          html`<p class="quiet">There are none.</p>`}
    </section>`;
}

function snapshotsCard({snapshots = []}: RoomUse) {
  if (snapshots.length === 0) return nothing;
  const rows = snapshots.map((each) => [
    nameOf(each.subject), count(each.count),
    each.disk_bytes === undefined ? 'not measured' : bytes(each.disk_bytes),
  ]);
  return html`
    <section id="snapshot-space" class="card">
      <h2>Snapshots</h2>
      ${table('Snapshots', ['Directory', 'Snapshots', 'Held only by them'], 1, rows)}
      <p class="quiet">The space counts all copies. “cairn snapshot ls --all” lists every snapshot.</p>
    </section>`;
}

function remarks(room: RoomUse) {
  const hidesPaths = room.directories.some((part) => !part.subject.path);
  return html`
    <p class="quiet">
      Files take ${bytes(room.total.allocated_bytes)}, counting one copy.
      ${room.is_partial ? 'There are too many to look at all, so a larger one may be missing.' : ''}
      ${hidesPaths ? '“cairn du” names the directories. This page does only if http_paths is set.' : ''}
    </p>`;
}

export function roomPage({room}: LedOverview) {
  if (!room) {
    return html`<p class="quiet">This needs “cairn upgrade finalize”, and the count that follows.</p>`;
  }
  return html`
    <div id="room">
      ${quotasCard(room)}
      ${partsCard('directories', 'Largest directories', room.directories, room)}
      ${snapshotsCard(room)}
      <div class="columns">
        ${partsCard('users', 'Largest users', room.users, room)}
        ${partsCard('groups', 'Largest groups', room.groups, room)}
      </div>
      ${remarks(room)}
    </div>`;
}
