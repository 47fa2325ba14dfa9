// The cluster's health in words.
import {html, nothing} from 'lit-html';

import type {HealthItem, LedOverview} from '../api';
import type {Feed} from '../feed';
import {badge, Pager, type Tone, toneOf} from '../widgets';
import {filesAtRisk} from './files_at_risk';

// The first code that is present gives the headline.
const HEADLINES: [string, string][] = [
  ['META_UNBORN', 'This metaserver belongs to no cluster yet.'],
  ['META_CONFLICT', 'The metaservers have committed different changes.'],
  ['META_OUTDATED', 'The metaservers run on older images, so all requests wait.'],
  ['META_NO_QUORUM', 'Too few metaservers answer, so all requests wait.'],
  ['META_NO_LEADER', 'No metaserver leads, so all requests wait.'],
  ['RESTORE_PENDING', 'A restore waits to be confirmed.'],
  ['LOST', 'Some data cannot be read.'],
  ['LAST_COPY', 'Some data is down to its last copy.'],
  ['FULL', 'A disk is full, and some writes fail.'],
  ['UNDER_REPLICATED', 'All data can be read, but some of it lacks a copy.'],
];

const pager = new Pager(6);

export function verdict(feed: Feed): {tone: Tone, word: string} {
  const health = feed.latest?.health;
  if (!health || (feed.latest?.led && feed.staleSeconds() > 0)) {
    return {tone: 'error', word: 'Unknown'};
  }
  if (health.some((item) => item.severity === 'error')) return {tone: 'error', word: 'Error'};
  return health.length > 0 ? {tone: 'warning', word: 'Warning'} : {tone: 'good', word: 'Healthy'};
}

function headline(health: HealthItem[], led?: LedOverview): string {
  const known = HEADLINES.find(([code]) => health.some((item) => item.code === code));
  if (known) return known[1];
  if (health.length > 0) return 'All data has its copies, but something needs attention.';
  return led?.status.chunkservers.length ? 'All is well. Everything has all its copies.' :
                                           'No chunkserver has joined yet.';
}

export function healthPanel(feed: Feed) {
  const {tone, word} = verdict(feed);
  const health = word === 'Unknown' ? undefined : feed.latest?.health;
  const isError = (item: HealthItem) => Number(item.severity === 'error');
  const items = [...health ?? []].sort((a, b) => isError(b) - isError(a));
  return html`
    <section id="health" class="card health ${tone}">
      <h2>${health ? headline(health, feed.led) : 'The state of the cluster is not known.'}</h2>
      ${items.length === 0 ? nothing : html`
        <ul>
          ${pager.take(items).map((item) => html`
            <li>
              ${badge(toneOf(item.severity), item.code)}
              <span><b>${item.subject}</b> · ${item.text}${filesAtRisk(item.files)}</span>
            </li>`)}
        </ul>`}
      ${pager.button(items.length)}
    </section>`;
}
