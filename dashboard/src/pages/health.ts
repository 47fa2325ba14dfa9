// The cluster's health in words.
import {html, nothing} from 'lit-html';

import type {HealthItem, LedOverview, Overview} from '../api';
import {type Feed, UNKNOWN_AFTER_SECONDS} from '../feed';
import {manualLink, withManualLinks} from '../links';
import {badge, Pager, type Tone, toneOf} from '../widgets';
import {filesAtRisk} from './files_at_risk';

const pager = new Pager(6);

export function verdict(feed: Feed): {tone: Tone, word: string} {
  const health = feed.latest?.health;
  if (!health || (feed.latest?.led && feed.staleSeconds() >= UNKNOWN_AFTER_SECONDS)) {
    return {tone: 'error', word: 'Unknown'};
  }
  if (health.some((item) => item.severity === 'error')) return {tone: 'error', word: 'Error'};
  return health.length > 0 ? {tone: 'warning', word: 'Warning'} : {tone: 'good', word: 'Healthy'};
}

function headline(latest: Overview, led?: LedOverview): string {
  if (latest.headline) return latest.headline;
  if (latest.health.length > 0) {
    // Release 0.2 makes no headlines, so there the lack of one does not say that data is complete.
    return latest.headline === undefined ? 'The cluster needs attention.' :
                                           'All data is fully replicated, but the cluster needs attention.';
  }
  return led?.status.chunkservers.length ? 'The cluster is healthy. All data is fully replicated.' :
                                           'No chunkserver has joined yet.';
}

export function healthPanel(feed: Feed) {
  const {tone, word} = verdict(feed);
  const latest = feed.latest;
  const isKnown = latest && word !== 'Unknown';
  const isError = (item: HealthItem) => Number(item.severity === 'error');
  const items = [...latest?.health ?? []].sort(
      (a, b) => isError(b) - isError(a) || a.code.localeCompare(b.code));
  const shown = pager.take(items);
  // The advice follows the last item of its code. A metaserver of release 0.2 sends none.
  const adviceAt = (i: number) => {
    const code = shown[i]?.code ?? '';
    const advice = code === shown[i + 1]?.code ? '' : latest?.advice?.[code];
    return !advice ? nothing : html`
      <p class="advice">
        <b>What to do:</b> ${withManualLinks(advice)} ·
        ${manualLink(`operations/health.md#${code.toLowerCase()}`, `About ${code}`)}
      </p>`;
  };
  return html`
    <section id="health" class="card health ${tone}">
      <h2>${isKnown ? headline(latest, feed.led) : 'The cluster state is unknown.'}</h2>
      ${items.length === 0 ? nothing : html`
        <ul>
          ${shown.map((item, i) => html`
            <li>
              ${badge(toneOf(item.severity), item.code)}
              <span><b>${item.subject}</b> · ${item.text}${filesAtRisk(item.files)}</span>
              ${adviceAt(i)}
            </li>`)}
        </ul>`}
      ${pager.button(items.length)}
    </section>`;
}
