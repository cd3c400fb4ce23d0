import { ProtocolError } from '@naru/kafka-protocol';
import { batchesOf, decodeRecords } from '@naru/record';
import type { OpenTransaction } from '../../backup-core/footer.ts';
import type { Manifest } from '../../backup-core/manifest.ts';
import { objectsOf } from '../../backup-core/pages.ts';
import type { SavedPartition } from '../../backup-core/point.ts';
import { forEachConcurrently } from '../../log/concurrently.ts';
import { transactionsTopic } from '../../transactions/coordinator/transactions-topic.ts';
import type { Transaction } from '../../transactions/core/transaction.ts';
import { type TransactionRecord, transactionRecords } from '../../transactions/records/transaction-record.ts';
import { objectsOfEach, readAhead } from './read-ahead.ts';
import type { SelectedPoint } from './selection.ts';

/** Decides the transactions that have no marker in a point. They commit only if their coordinator had decided so. */
export class Outcomes {
  readonly #selected: SelectedPoint;
  readonly #areStatesBehind: boolean;
  #commits: Promise<ReadonlyMap<number, Transaction>> | undefined;

  constructor(selected: SelectedPoint) {
    this.#selected = selected;
    this.#areStatesBehind = selected.point.partitions.some((each) => each.isBehind && each.topic === transactionsTopic);
  }

  async of({ topic, partition, isBehind }: SavedPartition, open: OpenTransaction): Promise<'commit' | 'abort'> {
    this.#commits ??= readCommits(this.#selected);
    const commit = (await this.#commits).get(open.producerId);
    if (!commit?.topics.some(({ name, partitions }) => name === topic && partitions.includes(partition))) {
      return 'abort';
    }
    // In protocol 1, transactions share an epoch, so the decision in a partial point may be that of another one.
    if (commit.protocol === 1 && (isBehind || this.#areStatesBehind)) return 'abort';
    // In protocol 2, the decision raises the epoch, and batches with the raised epoch belong to the next transaction.
    const committedEpoch = commit.producer.epoch - (commit.protocol === 2 ? 1 : 0);
    return open.producerEpoch === committedEpoch ? 'commit' : 'abort';
  }
}

/** Returns the committed transactions whose markers may be incomplete, by producer id. */
async function readCommits({ backup, point }: SelectedPoint): Promise<ReadonlyMap<number, Transaction>> {
  const manifests: Manifest[] = [];
  await forEachConcurrently(point.partitions, async (saved) => {
    if (saved.topic !== transactionsTopic || saved.manifest === undefined) return;
    manifests.push(await backup.loadOutline(saved, saved.manifest));
  });
  const objects = objectsOfEach(manifests, (manifest) => objectsOf(backup, manifest));
  const commits = new Map<string, Transaction>();
  for await (const [, { batches }] of readAhead(objects, ({ owner, object }) => backup.loadObject(owner, object))) {
    for (const { transactionalId, value } of statesIn(batches)) {
      const decided = value?.ending ?? value;
      if (decided?.status === 'prepare-commit') commits.set(transactionalId, decided);
      else commits.delete(transactionalId);
    }
  }
  return new Map([...commits.values()].map((commit) => [commit.producer.id, commit]));
}

/** Skips records in other formats, as the transaction coordinator does. */
function* statesIn(batches: Uint8Array): Generator<TransactionRecord> {
  for (const { header, bytes } of batchesOf(batches)) {
    if (header.isControl) continue;
    for (const { key, value } of decodeRecords(bytes)) {
      try {
        const record = key && transactionRecords.decode(key, value);
        if (record) yield record;
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error;
      }
    }
  }
}
