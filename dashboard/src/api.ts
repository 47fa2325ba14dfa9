// The parts of the metaserver's JSON that the page reads. proto/cairn/v1/ explains the fields.

/** Protobuf writes 64-bit numbers as strings. */
export type Int64 = string;

export interface Time {
  seconds: Int64;
}

export interface Rates {
  operations_per_second: number;
  read_bytes_per_second: number;
  written_bytes_per_second: number;
}

export interface Latency {
  calls: Int64;
  mean_us: Int64;
  p99_us: Int64;
  waiting_calls: number;
  oldest_wait_us: Int64;
}

export interface DiskActivity {
  disk: number;
  rates: Rates;
  latency?: Latency;
}

export interface Disk {
  server: number;
  chunkserver: number;
  host: string;
  rack: string;
  up: boolean;
  state: 'SERVER_IN_SERVICE'|'SERVER_DRAINING'|'SERVER_MAINTENANCE';
  maintenance_until?: Time;
  silent_ms: Int64;
  hung_ms?: Int64;
  probation_ms?: Int64;
  slow?: {measure: 'SPEED_LINK'|'SPEED_READS'|'SPEED_FLUSHES', own: Int64, peers: Int64};
  total_bytes: Int64;
  available_bytes: Int64;
  stored_bytes: Int64;
  checksum_errors: Int64;
  syncing_groups: number;
}

export interface Session {
  session: Int64;
  host: string;
  mount_point: string;
  open_files: Int64;
  locks: Int64;
}

export interface Repair {
  started?: Time;
  ended?: Time;
  total_bytes: Int64;
  done_bytes: Int64;
  copied_bytes?: Int64;
  groups_total: number;
  groups_left: number;
  bytes_per_second: Int64;
  seconds_left: Int64;
}

export interface Rebalance {
  disks: {disk: number, groups: number, wanted_groups: number, bytes?: Int64, bytes_left: Int64}[];
  bytes_per_second?: Int64;
  seconds_left?: Int64;
}

export interface FilesAtRisk {
  files: Int64;
  bytes: Int64;
  paths: string[];
  complete: boolean;
  failure: string;
  age_seconds: number;
}

export interface HealthItem {
  code: string;
  severity: string;
  subject: string;
  text: string;
  files?: FilesAtRisk;
}

export interface RedundancyCell {
  wanted: number;
  present: number;
  groups: number;
  bytes: Int64;
}

export interface MountActivity {
  session: Int64;
  version: string;
  rates: Rates;
  latency?: Latency;
  operations: Int64;
  read_bytes: Int64;
  written_bytes: Int64;
}

export interface Metaserver {
  server: number;
  role: string;
  term: Int64;
  last_index: Int64;
  applied_index: Int64;
  disk_available_bytes: Int64;
  members: {
    server: number,
    part: string,
    heard: boolean,
    match: Int64,
    address: {frames: {host: string, port: number}},
  }[];
}

export interface Subject {
  kind: 'DIRECTORY'|'USER'|'GROUP';
  id: Int64;
  path: string;
}

export interface QuotaAmount {
  bytes: Int64;
  inodes: Int64;
}

export interface Quota {
  subject: Subject;
  limits: {hard: QuotaAmount, soft: QuotaAmount};
  used: QuotaAmount;
  state: 'OK'|'NEARLY_FULL'|'IN_GRACE'|'FULL';
  fullness: number;
  grace_seconds_left?: Int64;
}

export interface Sums {
  allocated_bytes: Int64;
  files: Int64;
}

export interface RoomPart {
  subject: Subject;
  sums: Sums;
  depth: number;
}

export interface RoomUse {
  total: Sums;
  directories: RoomPart[];
  users: RoomPart[];
  groups: RoomPart[];
  quotas: Quota[];
  quota_count: Int64;
  snapshots?: {subject: RoomPart['subject'], count: Int64, disk_bytes?: Int64}[];
  is_partial: boolean;
}

export interface Queue {
  inode: Int64;
  path: string;
  ready: Int64;
  taken: Int64;
  delayed: Int64;
  writing: Int64;
  dead: Int64;
  oldest_seconds: number;
}

export interface Mirror {
  name: string;
  directory: Int64;
  path?: string;  // Base64
  backup_time?: Time;
  age_seconds: Int64;
  is_behind: boolean;
  error: string;
  differences: Int64;
  snapshots: unknown[];
}

export interface PoolStatus {
  pool: {
    id: number,
    copies: number,
    disk_class?: string,
    code?: {data_parts: number, parity_parts: number},
  };
  data_bytes: Int64;
  disk_bytes: Int64;
  available_bytes: Int64;
  tolerance?: {hosts: number, disks: number};
  is_readable: boolean;
}

export interface MoveBacklog {
  count: Int64;
  size_bytes: Int64;
  is_partial: boolean;
}

export interface LayoutStatus {
  pools: PoolStatus[];
  saved_bytes: Int64;
  waiting?: MoveBacklog;
  due?: MoveBacklog;
  bytes_per_second: Int64;
  seconds_left: Int64;
  is_paused: boolean;
  is_urgent: boolean;
  load_bytes_per_second: Int64;
  obstacles: string[];
  stuck_inodes: Int64[];
}

export interface Overview {
  led: boolean;
  status: {
    cluster_id: string,
    version: string,
    inodes: Int64,
    file_bytes: Int64,
    chunkservers: Disk[],
    pools: {id: number, copies: number}[],
    sessions: Session[],
    repair?: Repair,
    rebalance?: Rebalance,
    snapshots?: {count: Int64, disk_bytes?: Int64},
    trash?: {entries: Int64, bytes: Int64},
  };
  health: HealthItem[];
  headline?: string;
  advice?: Record<string, string>;
  room_bytes?: Int64;
  room?: RoomUse;
  queues?: Queue[];
  queue_count?: Int64;
  mirrors?: Mirror[];
  layout?: LayoutStatus;
  graces?: {disk: number, seconds_left: number}[];
  redundancy: RedundancyCell[];
  risks: {disk: number, only_copy_bytes: Int64}[];
  group: Metaserver;
  members: Metaserver[];
  dashboards: string[];
}

export interface LedOverview extends Overview {
  activity: {total: Rates, mounts: MountActivity[], disks: DiskActivity[]};
}

export interface Sample {
  time: Int64;
  rates: Rates;
  repair_bytes_per_second: number;
}

export interface History {
  seconds: Sample[];
  minutes: Sample[];
}

export interface ClusterEvent {
  sequence: Int64;
  time: Time;
  severity: string;
  code: string;
  subject: string;
  text: string;
  held_bytes?: Int64;
}
