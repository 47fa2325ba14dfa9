// The manual. It needs neither a leader nor internet access.
import {html} from 'lit-html';

import type {Feed} from '../feed';
import {MANUAL_PREFIX, manualLink} from '../links';
import {renderMarkdown} from '../markdown';
import {redraw} from '../widgets';

let content: unknown;

/** Loads the page that the address names, if any, and scrolls to its anchor. */
export async function loadManual(feed: Feed): Promise<void> {
  const address = location.hash;
  if (!`${address}/`.startsWith(MANUAL_PREFIX)) return;
  const [path, anchor] = address.slice(MANUAL_PREFIX.length).split(/#|%23/);
  const page = path || 'README.md';
  content = html`<p class="quiet">Loading…</p>`;
  const text = /^[\w/-]+\.md$/.test(page) ? await feed.fetchManual(page).catch(() => '') : '';
  if (location.hash !== address) return;
  content = text ? renderMarkdown(text, page) : html`
    <p>Cannot load this page. See the ${manualLink('README.md', 'table of contents')},
      or the copy in /usr/share/doc/cairn-tools.</p>`;
  redraw();
  const id = `manual-${anchor}`;
  const heading = document.querySelector(`h3#${CSS.escape(id)}`);
  (heading ?? document.getElementById(id) ?? document.body).scrollIntoView();
}

export function manualPage() {
  return html`<article class="card manual">${content}</article>`;
}
