/** The kinds of state that the budget distinguishes, with their names in messages. */
export const stateKinds = {
  producers: 'producers',
  'transactional-ids': 'transactional ids',
  transactions: 'open transactions',
  groups: 'groups and their offsets',
  members: 'members of groups',
  'share-partitions': 'partitions of share groups',
  'fetch-sessions': 'fetch sessions',
  'scheduled-records': 'scheduled records',
  partitions: 'partitions and their segments',
  settings: 'ACLs, users, quotas and settings',
} as const;

export type StateKind = keyof typeof stateKinds;

/** The coordinators hold these kinds too. */
export function isMetadata(kind: StateKind): boolean {
  return kind === 'partitions' || kind === 'settings';
}

/** Running applications create and end these kinds all the time, and cannot work without them. */
export function isTransient(kind: StateKind): boolean {
  return kind === 'transactions' || kind === 'fetch-sessions';
}

/** The heap that each item occupies, without the names and texts that clients choose. */
export const itemBytes = {
  /** In one replica. */
  producer: 350,
  transactionalId: 140,
  group: 1_700,
  /** A consumer, share or streams group, for which the coordinator assigns the partitions. */
  assigningGroup: 4_500,
  offset: 150,
  /** What an offset takes in addition until its transaction ends. */
  pendingOffset: 200,
  /** The offsets of a group have one table, and one more for each topic. */
  offsetTable: 250,
  /** The count of the records that a group has missed in one partition. */
  loss: 40,
  member: 1_000,
  /** The id of a member that has not joined yet, or has left. */
  memberId: 300,
  /** A topic in the subscriptions of a share group. */
  topic: 200,
  /** A partition or a task in the assignment of a group. */
  assignment: 800,
  /** A partition of a share group on its coordinator. */
  shareProgress: 1_400,
  /** A partition of a share group on its leader. */
  sharePartition: 5_000,
  /** Consecutive unfinished jobs with the same history, on their leader. */
  jobRange: 150,
  /** With `share.key.concurrency`: a job that has a turn, with its key, and a job that waits for one. */
  jobTurn: 350,
  queuedJob: 14,
  /** A bitmap of up to 256 such jobs. */
  jobBitmap: 280,
  /** Outside the heap. */
  deadJob: 4,
  /** A partition in a share session, or in a fetch that is waiting. */
  sessionPartition: 450,
  /** A partition that a fetch session of Kafka's protocol remembers between its requests. */
  cachedPartition: 200,
  /** On its coordinator, outside the heap. */
  scheduledRecord: 110,
  scheduleRule: 250,
  /** A partition for which records are scheduled. */
  scheduleQueue: 5_000,
  /** The last request of a client for the scheduled records of one topic. */
  scheduleReceipt: 400,
  /** In the metadata, which every broker has. */
  partition: 1_000,
  /** A partition of the cluster during a round of the backup, which any broker may run. */
  backedUpPartition: 600,
  replica: 11_000,
  /** The part of `replica` and `segment` that a log takes only with its first records. */
  firstRecords: 3_200,
  segment: 3_400,
  setting: 200,
  /** A resource with ACLs, and one ACL. Both include the index of the authorizer. */
  aclResource: 600,
  acl: 280,
} as const;

export function sumOf<Item>(items: Iterable<Item>, bytesOfItem: (item: Item) => number): number {
  let bytes = 0;
  for (const item of items) bytes += bytesOfItem(item);
  return bytes;
}

/** A single character beyond Latin-1 doubles the size of a string. */
export function textBytes(text: string): number {
  return /[\u0100-\uffff]/.test(text) ? 2 * text.length : text.length;
}

export function topicSettingsBytes(settings: Iterable<readonly [key: string, value: string]> = []): number {
  return sumOf(settings, bytesOf);
}

/** Estimates the memory of plain data, such as a decoded record or request. */
export function bytesOf(value: unknown): number {
  if (typeof value === 'string') return value === '' ? 0 : 24 + textBytes(value);
  if (typeof value !== 'object' || value === null) return 0;
  if (value instanceof Uint8Array) return 100 + value.length;
  if (value instanceof Map) return 150 + sumOf(value, bytesOf);
  let bytes = 32;
  for (const field of Array.isArray(value) ? value : Object.values(value)) bytes += 8 + bytesOf(field);
  return bytes;
}
