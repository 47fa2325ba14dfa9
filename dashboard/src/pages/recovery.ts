// How far the repair is, what waits for it, and what one more failure would take.
import {html, nothing} from 'lit-html';

import type {LedOverview, Rebalance, Repair} from '../api';
import {diskNames} from '../disks';
import {bytes, count, counted, duration, moment, rate, sum} from '../format';
import {badge, figure, table} from '../widgets';
import {sizeOf, toneOfCopies} from './copies';

const MOST_COUNTDOWNS = 3;

function percentDone(repair: Repair): number {
  const total = Number(repair.total_bytes);
  const share = total > 0 ? Number(repair.done_bytes) / total :
                            1 - repair.groups_left / Math.max(1, repair.groups_total);
  return repair.ended ? 100 : Math.min(99, Math.floor(100 * share));
}

function progress(repair: Repair) {
  const {started, ended} = repair;
  if (!started) return nothing;
  const percent = percentDone(repair);
  const copied = repair.copied_bytes === undefined ? '' : `, ${bytes(repair.copied_bytes)} copied`;
  const words = ended ?
      `Done at ${moment(ended)}: ${bytes(repair.done_bytes)} compared${copied} in ` +
          `${duration(Number(ended.seconds) - Number(started.seconds))}.` :
      `${bytes(repair.done_bytes)} of ${bytes(repair.total_bytes)} done since ${moment(started)}.`;
  return html`
    <p class="progress"><span id="repair-words">${words}</span><b>${percent} %</b></p>
    <progress id="repair" max="100" value=${percent} aria-label="Repair"></progress>`;
}

function filling(rebalance?: Rebalance) {
  if (!rebalance) return nothing;
  const {disks} = rebalance;
  const left = sum(disks, (disk) => disk.bytes_left);
  const held = sum(disks, (disk) => disk.bytes ?? 0);
  const share = left > 0 ? held / (held + left) :
      sum(disks, (disk) => disk.groups) / Math.max(1, sum(disks, (disk) => disk.wanted_groups));
  const percent = Math.min(99, Math.floor(100 * share));
  const seconds = Number(rebalance.seconds_left ?? 0);
  const pace = seconds > 0 ? `, at ${rate(rebalance.bytes_per_second ?? 0)}, for about ${duration(seconds)}` : '';
  return html`
    <p class="progress">
      <span id="filling-words">Rebalancing to ${counted(disks.length, 'disk')}: ${bytes(left)} left${pace}.</span>
      <b>${percent} %</b>
    </p>
    <progress id="filling" max="100" value=${percent} aria-label="Rebalancing"></progress>`;
}

function queue(led: LedOverview) {
  const short = led.redundancy.filter((cell) => cell.present < cell.wanted)
                    .sort((a, b) => a.present - b.present);
  if (short.length === 0) return nothing;
  return table('Repair queue', ['Degraded data, by priority', 'Data', 'Placement groups'], 1,
      short.map((cell) => [
        badge(toneOfCopies(cell), `${cell.present} of ${counted(cell.wanted, 'copy', 'copies')} left`),
        sizeOf(cell),
        count(cell.groups),
      ]));
}

function risk(led: LedOverview) {
  const worst = led.risks.reduce((most, each) => Math.max(most, Number(each.only_copy_bytes)), 0);
  const note = worst === 0 ? 'tolerates any single disk failure' :
      `worst case; ${bytes(sum(led.risks, (each) => each.only_copy_bytes))} have one copy`;
  return figure('at-risk', 'At risk if one more disk fails', worst === 0 ? 'none' : bytes(worst), note);
}

/** Says when the grace ends for the first few disks that are down. */
function countdowns(led: LedOverview): string[] {
  const names = diskNames(led.status.chunkservers);
  const graces = [...led.graces ?? []].sort((a, b) => a.seconds_left - b.seconds_left);
  const words = graces.slice(0, MOST_COUNTDOWNS).map(
      (grace) => `Repair starts in ${grace.seconds_left} s, unless ${names.get(grace.disk)} returns.`);
  const more = graces.length - words.length;
  return more > 0 ? [...words, `Repair is also pending for ${counted(more, 'other disk')}.`] : words;
}

export function recoveryPanel(led: LedOverview) {
  const repair = led.status.repair;
  const running = repair?.started && !repair.ended ? repair : undefined;
  const left = Number(running?.seconds_left ?? 0);
  const waits = running && left === 0 ? countdowns(led) : [];
  return html`
    <section id="recovery" class="card">
      <h2>Recovery</h2>
      ${repair?.started ? progress(repair) : html`<p class="quiet">No repair has been needed.</p>`}
      ${filling(led.status.rebalance)}
      ${waits.length === 0 ? nothing : html`<p id="repair-waits"><b>${waits.join(' ')}</b></p>`}
      <dl class="figures">
        ${running && waits.length === 0 ? [
          figure('time-left', 'Time remaining', left > 0 ? duration(left) : 'unknown',
                 left > 0 ? '' : 'copying has not started'),
          figure('repair-rate', 'Rate', rate(running.bytes_per_second)),
        ] : nothing}
        ${risk(led)}
      </dl>
      ${queue(led)}
    </section>`;
}
