/** The kinds of state that the budget distinguishes, with their names in messages. */
export const stateKinds = {
  producers: 'producers',
  'transactional-ids': 'transactional ids',
  groups: 'groups and their offsets',
  members: 'members of groups',
  'scheduled-records': 'scheduled records',
  partitions: 'partitions and their segments',
  settings: 'ACLs, users, quotas and settings',
} as const;

export type StateKind = keyof typeof stateKinds;

/** The coordinators hold these kinds too. */
export function isMetadata(kind: StateKind): boolean {
  return kind === 'partitions' || kind === 'settings';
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
  /** The offsets of a group have one table, and one more for each topic. */
  offsetTable: 250,
  /** The count of the records that a group has missed in one partition. */
  loss: 40,
  member: 1_000,
  /** A partition in the assignment of a group, or in the progress of a share group. */
  assignment: 600,
  /** A partition of a share group on its leader. */
  sharePartition: 6_000,
  /** On its coordinator, outside the heap. */
  scheduledRecord: 110,
  scheduleRule: 200,
  /** A partition for which records are scheduled. */
  scheduleQueue: 5_000,
  /** The last request of a client for the scheduled records of one topic. */
  scheduleReceipt: 400,
  /** In the metadata, which every broker has. */
  partition: 1_000,
  replica: 11_000,
  segment: 3_400,
  setting: 1_000,
} as const;

/** Estimates the memory of plain data, such as a decoded record or request. */
export function bytesOf(value: unknown): number {
  if (typeof value === 'string') return value === '' ? 0 : 24 + value.length;
  if (typeof value !== 'object' || value === null) return 0;
  if (value instanceof Uint8Array) return 100 + value.length;
  let bytes = 32;
  for (const field of Array.isArray(value) ? value : Object.values(value)) bytes += 8 + bytesOf(field);
  return bytes;
}
