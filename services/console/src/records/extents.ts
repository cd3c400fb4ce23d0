import type { Admin, OffsetSpec } from '@naru/client';
import type { BlockingTransaction } from '../api/records.ts';

/** The readable offsets of a partition. */
export interface Extent {
  readonly partition: number;
  readonly firstOffset: number;
  /** The first offset of the earliest open transaction, or else `endOffset`. */
  readonly stableOffset: number;
  readonly endOffset: number;
  readonly open: readonly BlockingTransaction[];
}

export async function extentsOf(admin: Admin, topic: string, partitions: readonly number[]): Promise<Extent[]> {
  // In this order, a stable offset below the end proves that a transaction is open.
  const [first, end] = await Promise.all([
    lookUp(admin, topic, partitions, 'earliest'),
    lookUp(admin, topic, partitions, 'latest'),
  ]);
  const stable = await lookUp(admin, topic, partitions, 'latest', 'read_committed');
  const blocked = partitions.filter((partition) => (stable.get(partition) ?? 0) < (end.get(partition) ?? 0));
  const open = blocked.length === 0 ? [] : await openTransactions(admin, topic, blocked);
  return partitions.map((partition) => ({
    partition,
    firstOffset: first.get(partition) ?? 0,
    stableOffset: Math.min(stable.get(partition) ?? 0, end.get(partition) ?? 0),
    endOffset: end.get(partition) ?? 0,
    open: open.filter((one) => one.partition === partition),
  }));
}

async function openTransactions(admin: Admin, topic: string, partitions: number[]): Promise<BlockingTransaction[]> {
  const described = await admin.describeProducers(partitions.map((partition) => ({ topic, partition }))).orThrow();
  const open = described.flatMap(({ partition, producers }) =>
    producers
      .filter(({ transactionStart }) => transactionStart !== undefined)
      .map(({ producerId, transactionStart }) => ({ partition, producerId, firstOffset: Number(transactionStart) })),
  );
  if (open.length === 0) return [];
  // The messages remain readable while a transaction coordinator is unavailable.
  const producerIds = open.map(({ producerId }) => producerId);
  const listed = await admin.listTransactions({ producerIds, timeoutMs: 2_000 }).catch(() => []);
  const names = new Map(listed.map(({ producerId, transactionalId }) => [producerId, transactionalId]));
  return open.map((one) => ({ ...one, transactionalId: names.get(one.producerId) ?? null }));
}

export async function lookUp(
  admin: Admin,
  topic: string,
  partitions: readonly number[],
  spec: OffsetSpec,
  isolationLevel: 'read_committed' | 'read_uncommitted' = 'read_uncommitted',
): Promise<ReadonlyMap<number, number | undefined>> {
  if (partitions.length === 0) return new Map();
  const queries = partitions.map((partition) => ({ topic, partition, spec }));
  const found = await admin.listOffsets(queries, { isolationLevel });
  return new Map(found.map(({ partition, offset }) => [partition, offset === undefined ? undefined : Number(offset)]));
}
