// The first page, below the health: totals, the recovery, graphs and the latest events.
import {html} from 'lit-html';

import type {LedOverview} from '../api';
import {Chart} from '../charts';
import {defaultCopies} from '../disks';
import type {Feed} from '../feed';
import {bytes, count, counted, rate, sum} from '../format';
import {figure, redraw} from '../widgets';
import {timeline} from './events';
import {mirrorsCard} from './mirrors';
import {recoveryPanel} from './recovery';

const SPANS = [
  {label: '2 min', seconds: 120},
  {label: '15 min', seconds: 15 * 60},
  {label: '3 h', seconds: 3 * 3600},
  {label: '24 h', seconds: 24 * 3600},
];
const BINARY_STEPS = Array.from({length: 50}, (_, power) => 2 ** power);
const DECIMAL_STEPS = [0, 1, 2, 3, 4, 5, 6, 7].flatMap((n) => [1, 2, 5].map((m) => m * 10 ** n));
let spanSeconds = 120;

const throughput = new Chart('Throughput over time', [
  {label: 'read', color: '--blue', value: (s) => s.rates.read_bytes_per_second},
  {label: 'written', color: '--green', dash: [8, 4], value: (s) => s.rates.written_bytes_per_second},
  {label: 'repair', color: '--amber', dash: [2, 3], value: (s) => s.repair_bytes_per_second},
], {format: rate, least: 2 ** 20, steps: BINARY_STEPS});
const operations = new Chart('Operations per second over time', [
  {label: 'operations/s', color: '--blue', value: (s) => s.rates.operations_per_second},
], {format: count, least: 10, steps: DECIMAL_STEPS});

function totals(led: LedOverview) {
  const {chunkservers: disks, sessions, inodes, file_bytes, trash, snapshots} = led.status;
  const up = disks.filter((disk) => disk.up);
  const members = led.group.members;
  const room = led.room_bytes;
  return html`
    <dl class="figures card totals">
      ${figure('file-bytes', 'Total file size', bytes(file_bytes),
               `${bytes(sum(up, (disk) => disk.stored_bytes))} with replication`)}
      ${figure('inodes', 'Inodes', count(inodes))}
      ${figure('room', 'Available space', room === undefined ? 'unknown' : bytes(room),
               `with ${counted(defaultCopies(led), 'copy', 'copies')} each`)}
      ${snapshots && figure('snapshots', 'Snapshot space',
                            snapshots.disk_bytes === undefined ? '–' : bytes(snapshots.disk_bytes),
                            counted(Number(snapshots.count), 'snapshot', 'snapshots'))}
      ${trash && figure('trash', 'Trash', bytes(trash.bytes),
                        counted(Number(trash.entries), 'entry', 'entries'))}
      ${figure('disks-up', 'Disks up', `${count(up.length)} of ${count(disks.length)}`)}
      ${figure('metaservers-up', 'Metaservers up',
               `${members.filter((member) => member.heard).length} of ${members.length}`,
               `metaserver ${led.group.server} is the leader`)}
      ${figure('mount-count', 'Mounts', count(sessions.length))}
    </dl>`;
}

function spanButtons() {
  const choose = (seconds: number) => {
    spanSeconds = seconds;
    redraw();
  };
  return html`
    <div class="choices" role="group" aria-label="Time span">
      ${SPANS.map(({label, seconds}) => html`
        <button aria-pressed=${seconds === spanSeconds} @click=${() => choose(seconds)}
          >${label}</button>`)}
    </div>`;
}

export function overviewPage(led: LedOverview, feed: Feed) {
  const bySecond = spanSeconds <= 15 * 60;
  for (const chart of [throughput, operations]) {
    chart.show(bySecond ? feed.history.seconds : feed.history.minutes, spanSeconds, bySecond ? 1 : 60);
  }
  const now = led.activity.total;
  return html`
    ${totals(led)}
    <div class="columns">
      ${recoveryPanel(led)}
      <section class="card">
        <div class="title"><h2>Recent events</h2><a href="#events">All events</a></div>
        ${timeline(feed.events.slice(-4).reverse())}
      </section>
    </div>
    ${mirrorsCard(led)}
    <section class="card">
      <div class="title"><h2>Activity</h2>${spanButtons()}</div>
      <div class="columns">
        <div>
          <h3>${rate(now.read_bytes_per_second)} read, ${rate(now.written_bytes_per_second)} written</h3>
          ${throughput.element}
        </div>
        <div>
          <h3>${count(now.operations_per_second)} operations per second</h3>
          ${operations.element}
        </div>
      </div>
    </section>`;
}
