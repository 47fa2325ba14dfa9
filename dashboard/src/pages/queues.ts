// How many jobs each queue has, and how long the next one has waited.
import {html, nothing} from 'lit-html';

import type {LedOverview, Queue} from '../api';
import {count, counted, duration} from '../format';
import {hiddenPathsHint, manualLink} from '../links';
import {badge, Filter, Pager, table} from '../widgets';

const COLUMNS = ['Queue', 'Ready', 'Taken', 'Delayed', 'Being written', 'Dead', 'Oldest'];
const pager = new Pager();
const filter = new Filter();

function nameOf({path, inode}: Queue): string {
  return path || `directory (inode ${inode})`;
}

function row(queue: Queue) {
  return [
    nameOf(queue), count(queue.ready), count(queue.taken), count(queue.delayed), count(queue.writing),
    Number(queue.dead) > 0 ? badge('warning', count(queue.dead)) : count(0),
    Number(queue.ready) > 0 ? duration(queue.oldest_seconds) : 'none',
  ];
}

export function queuesPage({queues = [], queue_count}: LedOverview) {
  const total = Number(queue_count ?? 0);
  const found = queues.filter((queue) => filter.matches(nameOf(queue)))
                    .sort((a, b) => Number(b.ready) - Number(a.ready));
  return html`
    <section id="queues" class="card">
      <div class="title">
        <h2>${counted(total, 'queue')}</h2>
        ${total > 0 ? filter.box('Directory') : nothing}
      </div>
      ${total > 0 ? table('Queues', COLUMNS, 1, pager.take(found).map(row)) :
                    html`<p class="quiet">Create a job queue with “cairn queue create”.
                      See ${manualLink('operations/queues.md', 'Queues')}.</p>`}
      ${pager.button(found.length)}
      ${total > queues.length ? html`<p class="quiet">Only ${count(queues.length)} are listed.</p>` : nothing}
      ${queues.some((queue) => !queue.path) ?
            html`<p class="quiet">${hiddenPathsHint()}</p>` :
            nothing}
    </section>`;
}
