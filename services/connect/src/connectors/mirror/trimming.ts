import type { TopicPartition } from '@naru/client';
import type { Copy, MirrorContext } from './copies.ts';
import type { Flow } from './flow.ts';
import { isLocal, manual, type Problem } from './problems.ts';
import { sizeLimitOf } from './retention.ts';
import { matcher } from './settings.ts';
import { settingsOf } from './topic-sync.ts';

/** Stored connectors may have this setting. Its value `false` has asked for copies without any limit of their size. */
export const formerLimitSetting = 'sync.retention.bytes.enabled';

/**
 * Stands in for `retention.bytes`, which a copy does not have, by deleting the records that a full source has deleted.
 * Returns the partitions for which the target refuses that.
 */
export async function trim(
  flow: Flow,
  { config, properties }: MirrorContext,
  copies: readonly Copy[],
  startOf: (partition: TopicPartition) => bigint,
): Promise<Problem[]> {
  const isUnlimited = properties[formerLimitSetting]?.trim().toLowerCase() === 'false';
  if (isUnlimited || matcher(config['config.properties.exclude'])('retention.bytes')) return [];
  const due = copies.filter(({ from, sync }) => startOf(from) > (sync.map.runs[0]?.[0] ?? Number.POSITIVE_INFINITY));
  const originals = await settingsOf(flow.source, [...new Set(due.map(({ pair }) => pair.source))]);
  const copied = await settingsOf(flow.target, [...new Set(due.map(({ pair }) => pair.target))]);
  const problems: Problem[] = [];
  const trimOne = async ({ from, pair, sync, next = 0n, recordBytes }: Copy): Promise<void> => {
    const start = Number(startOf(from));
    // Retention leaves at least retention.bytes. A source with much less was emptied, and its copy may be all there is.
    const isFull = (Number(next) - start) * recordBytes > (sizeLimitOf(originals.get(pair.source)) ?? Infinity) / 2;
    if (!isFull || sizeLimitOf(copied.get(pair.target)) !== Infinity) return;
    const copy = { topic: pair.target, partition: from.partition };
    try {
      await flow.target.deleteRecords([{ ...copy, beforeOffset: BigInt(sync.map.firstNeeded(start)) }]).orThrow();
      sync.map.forgetBefore(start);
      sync.isChanged = true;
    } catch (error) {
      if (!isLocal(error)) throw error;
      problems.push({
        kind: 'untrimmed',
        headline: 'copies grow without a limit, because the records that their sources have deleted cannot be deleted',
        place: `${copy.topic}-${copy.partition} (${error.name})`,
        steps: [manual("allow the worker's user the operation Delete on these topics")],
      });
    }
  };
  await Promise.all(due.map(trimOne));
  return problems;
}
