/**
 * Limits for the lists in decoded requests. They work on the structure of a message, so they cover every API of both
 * protocols, including future ones.
 */
type Struct = Record<string, unknown>;

/** The replicas of a partition are part of its entry. */
const replicaLists: ReadonlySet<string> = new Set(['brokerIds', 'replicas', 'target']);

/** No message has more fields. Further keys belong to a map, and count as entries. */
const fieldsMax = 32;

/** Counts the entries of all lists in a message. */
export function entriesOf(message: unknown): number {
  if (typeof message !== 'object' || message === null || ArrayBuffer.isView(message)) return 0;
  if (Array.isArray(message)) {
    let count = message.length;
    if (typeof message[0] === 'object') for (const entry of message) count += entriesOf(entry);
    return count;
  }
  let count = 0;
  let keys = 0;
  for (const name in message) {
    const value = (message as Struct)[name];
    if (++keys > fieldsMax) count++;
    if (typeof value === 'object' && !replicaLists.has(name)) count += entriesOf(value);
  }
  return count;
}

/** The maximum number of results that a read-only request returns for the same item. */
export const repeatsMax = 3;

/** The lists that name items, and the fields that identify an entry in those lists. */
const namingLists = ['resources', 'groups', 'groupIds', 'transactionalIds', 'topics', 'partitions', 'partitionIndexes'];
const namingFields = ['resourceType', 'type', 'resourceName', 'groupId', 'name', 'topic', 'topicId', 'partition'];

/** Removes the entries that name an item more than `repeatsMax` times. Returns the number of removed entries. */
export function removeRepeats(request: object): number {
  return removeFrom(request as Struct, { count: 0, children: undefined });
}

/** How often an item was named, and the counts of its nested items. */
interface Named {
  count: number;
  children: Map<unknown, Named> | undefined;
}

function removeFrom(struct: Struct, parent: Named): number {
  let removed = 0;
  for (const name of namingLists) {
    const entries = struct[name];
    if (!Array.isArray(entries)) continue;
    const kept = entries.filter((entry: unknown) => {
      const named = namedBy(entry, parent);
      // A topic may occur once for each of its partitions.
      if (!hasEntries(entry)) return ++named.count <= repeatsMax;
      removed += removeFrom(entry, named);
      // An item that has lost all of its entries is removed, because an empty list could mean "everything".
      return hasEntries(entry);
    });
    removed += entries.length - kept.length;
    if (kept.length < entries.length) struct[name] = kept;
  }
  return removed;
}

function hasEntries(entry: unknown): entry is Struct {
  return typeof entry === 'object' && namingLists.some((name) => ((entry as Struct)[name] as unknown[])?.length > 0);
}

function namedBy(entry: unknown, parent: Named): Named {
  if (typeof entry !== 'object') return childOf(parent, entry);
  let named = parent;
  for (const field of namingFields) {
    const value = (entry as Struct)[field];
    if (value !== undefined) named = childOf(named, value);
  }
  return named;
}

function childOf(parent: Named, key: unknown): Named {
  parent.children ??= new Map();
  let child = parent.children.get(key);
  if (child === undefined) {
    child = { count: 0, children: undefined };
    parent.children.set(key, child);
  }
  return child;
}
