// Racks, their hosts and their disks.
import {html, nothing} from 'lit-html';

import type {ClusterEvent, Disk, DiskActivity, LedOverview} from '../api';
import {diskNames} from '../disks';
import {bytes, count, counted, duration, rate} from '../format';
import {inProgress, isStalled, meanAndP99} from '../latency';
import {badge, Filter, Pager, type Tone} from '../widgets';

const NEAR_FULL = 0.95;
const pager = new Pager();
const filter = new Filter();

function fillOf(disk: Disk): number {
  const total = Number(disk.total_bytes);
  return total > 0 ? 1 - Number(disk.available_bytes) / total : 0;
}

function stateOf(disk: Disk): {tone: Tone, word: string} {
  const resting = Number(disk.maintenance_until?.seconds ?? 0) * 1000 > Date.now();
  if (disk.state === 'SERVER_MAINTENANCE' && resting) {
    return {tone: 'warning', word: disk.up ? 'maintenance' : 'down for maintenance'};
  }
  if (!disk.up) return {tone: 'error', word: `down ${duration(Number(disk.silent_ms) / 1000)}`};
  if (Number(disk.hung_ms) > 0) return {tone: 'error', word: 'hung'};
  if (Number(disk.probation_ms) > 0) return {tone: 'error', word: 'flapping'};
  if (disk.slow) return {tone: 'warning', word: 'slow'};
  if (disk.state === 'SERVER_DRAINING') return {tone: 'warning', word: 'draining'};
  if (fillOf(disk) > NEAR_FULL) return {tone: 'warning', word: 'nearly full'};
  if (Number(disk.checksum_errors) > 0) return {tone: 'warning', word: 'checksum errors'};
  return disk.syncing_groups > 0 ? {tone: 'info', word: 'backfilling'} : {tone: 'good', word: 'up'};
}

function groupBy(disks: Disk[], key: (disk: Disk) => string): [string, Disk[]][] {
  const groups = new Map<string, Disk[]>();
  for (const disk of disks) {
    if (!groups.has(key(disk))) groups.set(key(disk), []);
    groups.get(key(disk))?.push(disk);
  }
  return [...groups].sort(([a], [b]) => a.localeCompare(b, 'en', {numeric: true}));
}

/** Only its event knows what a disk held when it went down. Returns that in words, by its name. */
function heldByName(events: ClusterEvent[]): Map<string, string|undefined> {
  const changes = events.filter((event) => ['SERVER_DOWN', 'SERVER_UP'].includes(event.code));
  return new Map(changes.map(
      ({subject, held_bytes}) => [subject, held_bytes && `held ${bytes(held_bytes)}`]));
}

/** A new leader has not heard the size of a disk that is down. */
function fillBar(disk: Disk) {
  if (Number(disk.total_bytes) === 0) return nothing;
  const percent = Math.floor(100 * fillOf(disk));
  return html`
    <progress max="100" value=${percent} aria-label="Space used"></progress>
    <small>${percent} % of ${bytes(disk.total_bytes)} used</small>`;
}

function slowFigures({up, slow}: Disk) {
  if (!up || !slow) return nothing;
  const [own, peers] = [Number(slow.own), Number(slow.peers)];
  const work = slow.measure === 'SPEED_READS' ? 'reads' : 'flushes';
  return html`<small>${slow.measure === 'SPEED_LINK' ?
      `link ${rate(own)}, peers ${rate(peers)}` :
      `${work}: ${count(own)} operations/s, peers ${count(peers)}`}</small>`;
}

function activityFigures({rates, latency}: DiskActivity) {
  const [mean, p99] = meanAndP99(latency);
  return html`
    <small>read ${rate(rates.read_bytes_per_second)}, write ${rate(rates.written_bytes_per_second)}</small>
    <small>latency: mean ${mean}, p99 ${p99}</small>
    <small>in progress: ${inProgress(latency)}</small>`;
}

function diskTile(disk: Disk, name: string, held?: string, activity?: DiskActivity) {
  const {tone, word} = stateOf(disk);
  return html`
    <li class="disk ${tone}" id="disk-${disk.server}">
      <div class="title"><b>${name}</b>${badge(tone, word)}</div>
      ${slowFigures(disk)}
      ${fillBar(disk)}
      <small>${disk.up ? `${bytes(disk.stored_bytes)} in chunks` : held}</small>
      ${disk.up && activity ? activityFigures(activity) : nothing}
    </li>`;
}

export function topologyPage(led: LedOverview, events: ClusterEvent[]) {
  const all = led.status.chunkservers;
  const activity = new Map(led.activity.disks.map((each) => [each.disk, each]));
  const names = diskNames(all);
  const nameOf = (disk: Disk) => names.get(disk.server) ?? '';
  const held = heldByName(events);
  const tile = (disk: Disk) =>
      diskTile(disk, nameOf(disk), held.get(nameOf(disk)), activity.get(disk.server));
  const found = all.filter(
      (disk) => filter.matches(`${disk.rack} ${disk.host} disk ${nameOf(disk)} ${stateOf(disk).word}`));
  const isWell = (disk: Disk) =>
      stateOf(disk).tone === 'good' && !isStalled(activity.get(disk.server)?.latency);
  const shown = pager.take([...found.filter((disk) => !isWell(disk)), ...found.filter(isWell)])
                    .sort((a, b) => a.server - b.server);
  const hosts = new Set(all.map((disk) => disk.host)).size;
  const down = all.filter((disk) => !disk.up).length;
  return html`
    <div class="title">
      <h2 id="topology">
        ${counted(all.length, 'disk')} on ${counted(hosts, 'host')}, ${count(down)} down
      </h2>
      ${filter.box('Rack, host or state')}
    </div>
    ${groupBy(shown, (disk) => disk.rack).map(([rack, inRack]) => html`
      <section class="card">
        <h2>${rack ? `Rack ${rack}` : 'No rack'}</h2>
        <div class="hosts">
          ${groupBy(inRack, (disk) => disk.host).map(([host, disks]) => html`
            <div class="host">
              <h3>${host}</h3>
              <ul>${disks.map(tile)}</ul>
            </div>`)}
        </div>
      </section>`)}
    ${pager.button(found.length)}`;
}
