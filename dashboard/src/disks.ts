// What follows from the list of disks.
import type {Disk, LedOverview} from './api';

const DEFAULT_POOL = 1;

/** Returns the names that health and events use, by the id of the disk. */
export function diskNames(disks: Disk[]): Map<number, string> {
  const counts = new Map<number, number>();
  for (const {chunkserver} of disks) counts.set(chunkserver, (counts.get(chunkserver) ?? 0) + 1);
  return new Map(disks.map(({server, chunkserver}) => [
    server,
    counts.get(chunkserver) === 1 ? `chunkserver ${server}` :
                                    `disk ${server} of chunkserver ${chunkserver}`,
  ]));
}

export function defaultCopies(led: LedOverview): number {
  return led.status.pools.find((pool) => pool.id === DEFAULT_POOL)?.copies ?? 1;
}
