import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { shareState } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import type { ShardConfirmation } from '../../state-topics/shard-confirmation.ts';
import type { ShareGroupRecord } from '../records/share-group-records.ts';
import type { ShareRefusal } from '../share/share-group.ts';
import type { ShardLookup } from './shard-lookup.ts';
import type { FoundShareGroup } from './share-groups.ts';

type Key = shareState.SharePartitionKey;

/** What a load or a write does to one share partition. */
export type Step<Result> = ShareRefusal | Change<Result>;

interface Change<Result> {
  readonly ok: true;
  readonly records: readonly ShareGroupRecord[];
  /** Called right after the append. Later, the state could contain further records that are not replicated. */
  readonly result: () => Result;
}

interface Coordinator {
  readonly shardFor: (groupId: string) => ShardLookup;
  readonly confirmation: () => ShardConfirmation;
}

/**
 * Runs the loads or the writes of one call. Those of a group share their batches and the confirmation of the
 * coordinator's leadership. Resolves when all that the results depend on is replicated.
 */
export async function runSteps<Item extends { readonly key: Key | undefined }, Result>(
  { shardFor, confirmation }: Coordinator,
  items: readonly Item[],
  stepOf: (found: FoundShareGroup, key: Key, item: Item) => Step<Result>,
  refused: (error: KafkaErrorName) => Result,
): Promise<Result[]> {
  const results = new Array<Result>(items.length);

  const append = async ({ shard, group }: FoundShareGroup, changes: [number, Change<Result>][]): Promise<void> => {
    if (changes.length === 0) return;
    const written = shard.writeShareChanges(
      group,
      changes.map(([, { records }]) => records),
    );
    for (const [i, { result }] of changes) results[i] = result();
    const errors = await written;
    for (const [at, [i]] of changes.entries())
      if (errors[at] !== 'NONE') results[i] = refused(errors[at] as KafkaErrorName);
  };

  const run = async (groupId: string, own: readonly [number, Item][]): Promise<KafkaErrorName> => {
    const lookup = shardFor(groupId);
    if (!lookup.ok) return lookup.error;
    const found = { ...lookup, group: lookup.shard.shareGroups.get(groupId) ?? lookup.shard.newShareGroup(groupId) };
    const appended: Promise<void>[] = [];
    const changes = new Map<string, [number, Change<Result>]>();
    for (const [i, item] of own) {
      const { topicId, partition } = item.key as Key;
      const place = `${topicId}/${partition}`;
      // A step must see the records of an earlier step in its partition.
      if (changes.has(place)) {
        appended.push(append(found, [...changes.values()]));
        changes.clear();
      }
      const step = stepOf(found, item.key as Key, item);
      if (step.ok) changes.set(place, [i, step]);
      else results[i] = refused(step.error);
    }
    await Promise.all([...appended, append(found, [...changes.values()])]);
    return 'NONE';
  };

  const groups = Array.from(
    groupBy([...items.entries()], ([, { key }]) => key?.groupId),
    async ([groupId, own]) => {
      const error =
        groupId === undefined
          ? 'INVALID_REQUEST'
          : await confirmation().runOrRefuse(groupId, () => run(groupId, own), 'NOT_COORDINATOR');
      if (error !== 'NONE') for (const [i] of own) results[i] = refused(error);
    },
  );
  await Promise.all(groups);
  return results;
}
