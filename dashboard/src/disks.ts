// What follows from the list of disks.
import type {Disk, LedOverview} from './api';
import {sum} from './format';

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

/**
 * Returns how many more bytes of files fit until the first disk is full, as `statfs` does in
 * metaserver/cluster/cluster_resources.cc. That goes by each disk's share of the default pool.
 * An overview has only its share of all pools, so with several pools this is an estimate.
 */
export function roomForFiles(led: LedOverview): number|undefined {
  const disks = led.status.chunkservers;
  const members = sum(led.redundancy, (cell) => cell.groups * cell.wanted);
  // Before the first chunk is written there are no groups, and they will be spread evenly.
  const shareOf = (disk: Disk) =>
      members === 0 ? 1 / disks.length : (disk.active_groups + disk.syncing_groups) / members;
  const rooms = disks.filter((disk) => disk.up && Number(disk.total_bytes) > 0 && shareOf(disk) > 0)
                    .map((disk) => Number(disk.available_bytes) / shareOf(disk));
  if (rooms.length === 0) return undefined;
  return rooms.reduce((a, b) => Math.min(a, b)) / defaultCopies(led);
}
