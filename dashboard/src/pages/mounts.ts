// The mounts, the busiest first.
import {html} from 'lit-html';

import type {LedOverview, MountActivity, Session} from '../api';
import {bytes, count, counted, rate} from '../format';
import {Filter, Pager, table} from '../widgets';

const COLUMNS =
    ['Host', 'Mount point', 'Version', 'Operations', 'Read', 'Written', 'Open files', 'Locks'];
const pager = new Pager();
const filter = new Filter();

function row(session: Session, activity?: MountActivity) {
  const pair = (now: string, total: string) => html`${now}<small>${total} in all</small>`;
  // A mount of release 0.1 reports nothing.
  const figures = !activity?.version ? ['–', '–', '–', '–'] : [
    activity.version,
    pair(`${count(activity.rates.operations_per_second)}/s`, count(activity.operations)),
    pair(rate(activity.rates.read_bytes_per_second), bytes(activity.read_bytes)),
    pair(rate(activity.rates.written_bytes_per_second), bytes(activity.written_bytes)),
  ];
  return [
    session.host, session.mount_point, ...figures, count(session.open_files), count(session.locks),
  ];
}

export function mountsPage(led: LedOverview) {
  const activity = new Map(led.activity.mounts.map((mount) => [mount.session, mount]));
  const load = (each: Session) => activity.get(each.session)?.rates.operations_per_second ?? 0;
  const found = led.status.sessions.filter((each) => filter.matches(`${each.host} ${each.mount_point}`))
                    .sort((a, b) => load(b) - load(a));
  return html`
    <section id="mounts" class="card">
      <div class="title">
        <h2>${counted(led.status.sessions.length, 'mount')}</h2>
        ${filter.box('Host or mount point')}
      </div>
      ${table('Mounts', COLUMNS, 3,
              pager.take(found).map((each) => row(each, activity.get(each.session))))}
      ${pager.button(found.length)}
    </section>`;
}
