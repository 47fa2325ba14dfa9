// The frame of the page: navigation, the notice about old data, and the loop that polls.
import {html, nothing, render} from 'lit-html';

import type {LedOverview} from './api';
import {Feed} from './feed';
import {duration} from './format';
import {copiesPage} from './pages/copies';
import {eventsPage} from './pages/events';
import {healthPanel, verdict} from './pages/health';
import {loadManual, manualPage} from './pages/manual';
import {metaserversPage} from './pages/metaservers';
import {mountsPage} from './pages/mounts';
import {overviewPage} from './pages/overview';
import {queuesPage} from './pages/queues';
import {roomPage} from './pages/room';
import {topologyPage} from './pages/topology';
import {badge} from './widgets';

const POLL_EVERY_MS = 1000;
const feed = new Feed();

function withLeader(page: (led: LedOverview) => unknown): () => unknown {
  return () => feed.led ?
      html`<div class=${feed.staleSeconds() > 0 ? 'stale' : ''}>${page(feed.led)}</div>` :
      html`<p class="quiet">Waiting for data from the metaserver leader.</p>`;
}

const overview = withLeader((led) => overviewPage(led, feed));
const PAGES: Record<string, () => unknown> = {
  Overview: () => html`${healthPanel(feed)}${overview()}`,
  Copies: withLeader(copiesPage),
  Topology: withLeader((led) => topologyPage(led, feed.events)),
  Usage: withLeader(roomPage),
  Queues: withLeader(queuesPage),
  Metaservers: () => metaserversPage(feed.latest ?? feed.led),
  Mounts: withLeader(mountsPage),
  Events: () => eventsPage(feed.events),
  Manual: manualPage,
};

function currentPage(): string {
  // Usage was called Room before release 0.4.
  const hash = location.hash === '#room' ? '#usage' : location.hash.split('/')[0];
  return Object.keys(PAGES).find((name) => `#${name.toLowerCase()}` === hash) ?? 'Overview';
}

function staleNotice() {
  const age = feed.staleSeconds();
  if (age === 0) return nothing;
  const answer = feed.latest?.led ? 'Waiting for a response.' : 'The metaservers have no leader.';
  const why = feed.latest ? answer : feed.failure;
  return html`
    <p id="stale">
      ${badge(feed.latest?.led ? 'warning' : 'error', why)} ${feed.led ? `The figures below are ${duration(age)} old.` : ''}
    </p>`;
}

function draw(): void {
  const page = currentPage();
  const status = (feed.led ?? feed.latest)?.status;
  const {tone, word} = verdict(feed);
  document.title = document.hidden ? 'Cairn' : `${word} · Cairn`;
  render(html`
    <header>
      <h1><img src="icon.svg" alt="" width="26" height="26">Cairn</h1>
      <nav aria-label="Pages">
        ${Object.keys(PAGES).map((name) => html`
          <a href="#${name.toLowerCase()}" aria-current=${name === page ? 'page' : 'false'}
            >${name}</a>`)}
      </nav>
      <p id="verdict" role="status">${badge(tone, word)}</p>
    </header>
    <main>${page === 'Manual' ? nothing : staleNotice()}${PAGES[page]?.()}</main>
    <footer>${status ? `Cluster ${status.cluster_id} · version ${status.version}` : ''}</footer>`,
    document.body);
}

async function pollForever(): Promise<never> {
  for (;;) {
    const pause = new Promise((resolve) => setTimeout(resolve, POLL_EVERY_MS));
    if (!document.hidden) {
      await feed.pollOverview();
      draw();
      const page = currentPage();
      // These two ask from where they left off, so the next round makes up for a failure.
      await Promise.allSettled([
        page === 'Overview' && feed.pollHistory(),
        ['Overview', 'Topology', 'Events'].includes(page) && feed.pollEvents(),
      ]);
      draw();
    }
    await pause;
  }
}

addEventListener('hashchange', () => void loadManual(feed));
addEventListener('hashchange', draw);
addEventListener('redraw', draw);
// A hidden tab asks nothing, so its title must not go on saying that all is well.
document.addEventListener('visibilitychange', draw);
// The age must go on growing while a request hangs.
setInterval(() => feed.staleSeconds() > 0 && !document.hidden && draw(), POLL_EVERY_MS);
void loadManual(feed);
void pollForever();
