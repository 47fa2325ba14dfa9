// Keeps the page's copy of the cluster's state up to date.
import type {ClusterEvent, History, LedOverview, Overview, Sample} from './api';

const TIMEOUT_MS = 3000;
const STALE_AFTER_MS = 3000;
/** Without a response for this long, the state of the cluster counts as unknown. */
export const UNKNOWN_AFTER_SECONDS = 10;
const TOLERATED_FAILED_POLLS = 2;
// These are the numbers that a metaserver keeps.
const SECONDS_KEPT = 15 * 60;
const MINUTES_KEPT = 24 * 60;
const EVENTS_KEPT = 1000;

/** A metaserver has answered with an error. The message holds its words. */
class ServerError extends Error {}

/** The newer samples replace those of the same time or later, as after a clock was set back. */
function appended(ring: Sample[], newer: Sample[], kept: number): Sample[] {
  const first = Number(newer[0]?.time ?? Infinity);
  return [...ring.filter((sample) => Number(sample.time) < first), ...newer].slice(-kept);
}

export class Feed {
  /** The latest answer of any metaserver. It is unset after several failed polls in a row. */
  latest?: Overview;
  /** The latest answer that came from a leader. */
  led?: LedOverview;
  history: History = {seconds: [], minutes: []};
  events: ClusterEvent[] = [];
  /** Why `latest` is unset. */
  failure = 'Waiting for a response.';

  private failedPolls = 0;
  private ledAt = Date.now();
  /** The origins of the metaservers. The one to ask next comes first. */
  private origins = [location.origin];

  /** Returns the age of the leader's figures in seconds, or 0 if they are current. */
  staleSeconds(): number {
    const age = Date.now() - this.ledAt;
    return age < STALE_AFTER_MS ? 0 : Math.floor(age / 1000);
  }

  /** Asks one metaserver after another, until one has the leader's word. */
  async pollOverview(): Promise<void> {
    let answer: Overview|undefined;
    for (let left = this.origins.length; left > 0; --left) {
      try {
        answer = await this.get<Overview>('overview');
        if (answer.led) break;
      } catch (error) {
        this.failure = error instanceof ServerError ? error.message : 'No metaserver is reachable.';
      }
      this.origins = [...this.origins.slice(1), ...this.origins.slice(0, 1)];
    }
    this.failedPolls = answer ? 0 : this.failedPolls + 1;
    if (answer || this.failedPolls > TOLERATED_FAILED_POLLS) this.latest = answer;
    if (answer?.led) this.takeLed(answer as LedOverview);
  }

  async pollEvents(): Promise<void> {
    const after = this.events.at(-1)?.sequence ?? 0;
    const {events} = await this.get<{events: ClusterEvent[]}>(`events?after=${after}`);
    this.events = [...this.events, ...events].slice(-EVENTS_KEPT);
  }

  async pollHistory(): Promise<void> {
    const newer = await this.get<History>(`history?after=${this.history.seconds.at(-1)?.time ?? 0}`);
    this.history = {
      seconds: appended(this.history.seconds, newer.seconds, SECONDS_KEPT),
      minutes: appended(this.history.minutes, newer.minutes, MINUTES_KEPT),
    };
  }

  async fetchManual(page: string): Promise<string> {
    return (await this.request(`manual/${page}`)).text();
  }

  private takeLed(overview: LedOverview): void {
    if (overview.status.cluster_id !== this.led?.status.cluster_id) {
      this.events = [];
      this.history = {seconds: [], minutes: []};
    }
    this.led = overview;
    this.ledAt = Date.now();
    // Behind a proxy or a tunnel, the other addresses mean nothing to this browser.
    const own = location.origin.replace('//localhost:', '//127.0.0.1:');
    if (!overview.dashboards.includes(own)) return;
    const others = overview.dashboards.filter((origin) => origin !== own);
    this.origins = [...new Set([...this.origins, ...others])];
  }

  private async get<Answer>(path: string): Promise<Answer> {
    return await (await this.request(`api/v1/${path}`)).json() as Answer;
  }

  /** Throws a ServerError if the server answers with an error. */
  private async request(path: string): Promise<Response> {
    // A relative address also works below a proxy's path.
    const base = this.origins[0] === location.origin ? '' : `${this.origins[0]}/`;
    const response = await fetch(`${base}${path}`, {signal: AbortSignal.timeout(TIMEOUT_MS)});
    if (!response.ok) throw new ServerError(await response.text());
    return response;
  }
}
