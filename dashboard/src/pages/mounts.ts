// The mounts, stalled ones first and then the busiest.
import {html} from 'lit-html';

import type {LedOverview, MountActivity, Session} from '../api';
import {bytes, count, counted, rate} from '../format';
import {inProgress, isStalled, meanAndP99} from '../latency';
import {manualLink} from '../links';
import {Filter, Pager, table} from '../widgets';

const COLUMNS = [
  'Host', 'Mount point', 'Version', 'Operations', 'Read', 'Written', 'Open files', 'Locks',
  'Mean latency', 'In progress',
];
const pager = new Pager();
const filter = new Filter();

function row(session: Session, activity?: MountActivity) {
  const pair = (now: string, total: string) => html`${now}<small>${total} total</small>`;
  // A mount of release 0.1 reports nothing.
  const figures = !activity?.version ? ['–', '–', '–', '–'] : [
    activity.version,
    pair(`${count(activity.rates.operations_per_second)}/s`, count(activity.operations)),
    pair(rate(activity.rates.read_bytes_per_second), bytes(activity.read_bytes)),
    pair(rate(activity.rates.written_bytes_per_second), bytes(activity.written_bytes)),
  ];
  const [mean, p99] = meanAndP99(activity?.latency);
  return [
    session.host, session.mount_point, ...figures, count(session.open_files), count(session.locks),
    html`${mean}<small>p99 ${p99}</small>`, inProgress(activity?.latency),
  ];
}

export function mountsPage(led: LedOverview) {
  const activity = new Map(led.activity.mounts.map((mount) => [mount.session, mount]));
  const load = (each: Session) => activity.get(each.session)?.rates.operations_per_second ?? 0;
  const stalled = (each: Session) => Number(isStalled(activity.get(each.session)?.latency));
  const found = led.status.sessions.filter((each) => filter.matches(`${each.host} ${each.mount_point}`))
                    .sort((a, b) => stalled(b) - stalled(a) || load(b) - load(a));
  return html`
    <section id="mounts" class="card">
      <div class="title">
        <h2>${counted(led.status.sessions.length, 'mount')}</h2>
        ${filter.box('Host or mount point')}
      </div>
      ${table('Mounts', COLUMNS, 3,
              pager.take(found).map((each) => row(each, activity.get(each.session))))}
      ${pager.button(found.length)}
      <p class="quiet">
        Latency covers the last second. To diagnose a slow mount, run “cairn doctor” on its host.
        See ${manualLink('operations/troubleshooting.md', 'Troubleshooting')}.
      </p>
    </section>`;
}
