import type { PartitionLog } from '../partition-log.ts';
import { batch, LogWorld, smallConfig } from './log-world.ts';

/** Appends in the latest epoch, and returns a copy of the stored bytes. */
export function append(log: PartitionLog, records: Uint8Array = batch(1), awaitsCommit = false): Buffer {
  log.appendAsLeader(records, log.latestEpoch, 1_000, awaitsCommit);
  return Buffer.from(records);
}

/** Makes all records durable in the way that a replica does. */
export async function commit(log: PartitionLog): Promise<void> {
  const { logEndOffset } = log;
  while (log.flushedOffset < logEndOffset) await log.commit();
}

/** A machine whose logs use the journal. */
export class JournalWorld extends LogWorld {
  constructor(seed: number | string = 1) {
    super(seed, { ...smallConfig, 'segment.bytes': 100_000_000 });
  }

  /** Returns a log with one synced batch. The commit of that batch begins the lease. */
  async leasedLog(topic = 'topic', id = topic.padEnd(22, topic)): Promise<PartitionLog> {
    const log = await this.log(topic, id);
    await this.complete(log.betweenSyncs(async () => {}));
    await this.complete(log.assignEpoch(1, 0));
    await this.write(log);
    return log;
  }

  async write(log: PartitionLog, records?: Uint8Array): Promise<void> {
    append(log, records);
    await this.complete(commit(log));
  }

  /** Loses all unsynced writes, applies `damage`, and returns the recovered log. */
  async afterPowerLoss({ topicId }: PartitionLog, damage = (): void => {}): Promise<PartitionLog> {
    this.node.losePower({ unsynced: 'lost' });
    damage();
    return (await this.start()).get(topicId, 0) as PartitionLog;
  }

  pathsWith(suffix: string): string[] {
    return [...this.node.disk.files().keys()].filter((path) => path.endsWith(suffix)).sort();
  }

  /** Copies the files with this suffix, and returns the function that puts the copies back. */
  backUp(suffix: string): () => void {
    const { disk } = this.node;
    const copies = this.pathsWith(suffix).map((path) => [path, disk.contentOf(path)] as const);
    return () => {
      for (const [path, bytes] of copies) disk.writeAtRest(path, bytes);
    };
  }
}
