// What has happened, the newest first.
import {html} from 'lit-html';

import type {ClusterEvent} from '../api';
import {moment} from '../format';
import {badge, Filter, Pager, toneOf} from '../widgets';

const pager = new Pager();
const filter = new Filter();

export function timeline(events: ClusterEvent[]) {
  if (events.length === 0) return html`<p class="quiet">No events.</p>`;
  return html`
    <ol class="timeline">
      ${events.map((event) => html`
        <li>
          <time>${moment(event.time)}</time>
          <div>${badge(toneOf(event.severity), event.code)} <b>${event.subject}</b>
            <small>${event.text}</small></div>
        </li>`)}
    </ol>`;
}

export function eventsPage(events: ClusterEvent[]) {
  const found = events.filter(
      (each) => filter.matches(`${each.severity} ${each.code} ${each.subject} ${each.text}`));
  return html`
    <section id="events" class="card">
      <div class="title"><h2>Events</h2>${filter.box('Search events')}</div>
      ${timeline(pager.take(found.reverse()))}
      ${pager.button(found.length)}
    </section>`;
}
