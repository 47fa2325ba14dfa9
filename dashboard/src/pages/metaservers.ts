// The group of metaservers. This page also works without a leader.
import {html, nothing} from 'lit-html';

import type {Metaserver, Overview} from '../api';
import {bytes, count} from '../format';
import {manualLink} from '../links';
import {badge, table} from '../widgets';

function row(overview: Overview, member: Metaserver['members'][number]) {
  const {host, port} = member.address.frames;
  const own = overview.members.find((each) => each.server === member.server);
  const behind = Math.max(0, Number(overview.group.last_index) - Number(member.match));
  const silence = member.heard ? badge('warning', 'reachable from the leader') : badge('error', 'down');
  return [
    html`<b>${member.server}</b>`,
    `${host}:${port}`,
    own ? badge(overview.led ? 'good' : 'warning', own.role) : silence,
    member.part,
    own ? count(own.term) : '–',
    own ? count(own.applied_index) : '–',
    overview.led ? count(behind) : '–',
    own ? bytes(own.disk_available_bytes) : '–',
  ];
}

export function metaserversPage(overview?: Overview) {
  if (!overview) return nothing;
  const columns =
      ['Metaserver', 'Address', 'Role', 'Membership', 'Term', 'Applied', 'Lag (entries)', 'Free space'];
  return html`
    <section id="metaservers" class="card">
      <h2>Metaservers</h2>
      <p class="quiet">
        The cluster requires a quorum: more than half of the voters must be up.
        See ${manualLink('operations/metaservers.md', 'Metaservers')}.
      </p>
      ${table('Metaservers', columns, 4, overview.group.members.map((each) => row(overview, each)))}
    </section>`;
}
