// The age of each mirror's last good backup.
import {html, nothing} from 'lit-html';

import type {LedOverview, Mirror} from '../api';
import {count, duration} from '../format';
import {manualLink} from '../links';
import {badge, Pager, table} from '../widgets';

const pager = new Pager();

function directoryOf({path, directory}: Mirror): string {
  if (!path) return `directory (inode ${directory})`;
  return new TextDecoder().decode(Uint8Array.from(atob(path), (byte) => byte.charCodeAt(0)));
}

function state(mirror: Mirror) {
  if (Number(mirror.differences) > 0) return badge('warning', 'differs');
  if (mirror.is_behind) return badge('warning', 'behind');
  if (mirror.error) return badge('warning', 'failing');
  return mirror.backup_time ? badge('good', 'ok') : badge('info', 'new');
}

export function mirrorsCard({mirrors = []}: LedOverview) {
  if (mirrors.length === 0) return nothing;
  const rows = pager.take(mirrors).map((mirror) => [
    mirror.name, directoryOf(mirror), state(mirror),
    mirror.backup_time ? `${duration(Number(mirror.age_seconds))} ago` : 'never',
    count(mirror.snapshots.length),
  ]);
  const columns = ['Mirror', 'Directory', 'State', 'Last good backup', 'Snapshots held'];
  return html`
    <section id="mirrors" class="card">
      <h2>Backups and mirrors</h2>
      ${table('Backups and mirrors', columns, 3, rows)}
      ${pager.button(mirrors.length)}
      <p class="quiet">See ${manualLink('operations/mirrors.md', 'Backups and mirrors')}.</p>
    </section>`;
}
