// Where the room went, and how the quotas stand.
import {html, nothing} from 'lit-html';

import type {Int64, LedOverview, Quota, RoomPart, RoomUse, Subject} from '../api';
import {bytes, count, counted, duration} from '../format';
import {hiddenPathsHint, manualLink} from '../links';
import {badge, Filter, Pager, table} from '../widgets';

const pager = new Pager();
const filter = new Filter();

function nameOf({kind, id, path}: Subject): string {
  if (kind === 'DIRECTORY') return path || `directory (inode ${id})`;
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
  return badge('warning', `grace period ends in ${duration(Number(quota.grace_seconds_left))}`);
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
    nameOf(quota.subject), state(quota), bar(quota.fullness, 'Quota usage'),
    use(quota, 'bytes', bytes), use(quota, 'inodes', count),
  ]);
  return html`
    <section id="quotas" class="card">
      <div class="title">
        <h2>${counted(total, 'quota')}</h2>
        ${total > 0 ? filter.box('Directory, user or group') : nothing}
      </div>
      ${total > 0 ? table('Quotas', ['Applies to', 'State', 'Usage', 'Bytes', 'Inodes'], 3, rows) :
                    html`<p class="quiet">Limit a directory, user or group with “cairn quota set”.
                      See ${manualLink('operations/quotas.md', 'Quotas')}.</p>`}
      ${pager.button(found.length)}
      ${total > room.quotas.length ?
            html`<p class="quiet">Only the fullest quotas are shown. Run “cairn quota ls” for all.</p>` :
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
                          html`<p class="quiet">No usage recorded.</p>`}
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
      ${table('Snapshots', ['Directory', 'Snapshots', 'Exclusive space'], 1, rows)}
      <p class="quiet">
        Space includes replication. Run “cairn snapshot ls --all” to list every snapshot.
        See ${manualLink('operations/snapshots.md', 'Snapshots')}.
      </p>
    </section>`;
}

function remarks(room: RoomUse) {
  const hidesPaths = [...room.directories, ...room.quotas, ...room.snapshots ?? []].some(
      ({subject}) => subject.kind === 'DIRECTORY' && !subject.path);
  return html`
    <p class="quiet">
      Files use ${bytes(room.total.allocated_bytes)} before replication.
      ${room.is_partial ? 'The scan reached its limit, so these lists may omit large entries.' : ''}
      ${hidesPaths ? html`Run “cairn du” for usage by path. ${hiddenPathsHint()}` : ''}
    </p>`;
}

export function roomPage({room}: LedOverview) {
  if (!room) {
    return html`<p class="quiet">Usage is available after “cairn upgrade finalize” and the initial
      usage scan. See ${manualLink('operations/upgrade.md', 'Upgrading')}.</p>`;
  }
  return html`
    <div id="room">
      ${remarks(room)}
      ${quotasCard(room)}
      ${partsCard('directories', 'Largest directories', room.directories, room)}
      ${snapshotsCard(room)}
      <div class="columns">
        ${partsCard('users', 'Top users', room.users, room)}
        ${partsCard('groups', 'Top groups', room.groups, room)}
      </div>
    </div>`;
}
