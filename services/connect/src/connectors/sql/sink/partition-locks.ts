import type { TopicPartition } from '@naru/client';
import { RetriableError } from '../../../api/errors.ts';
import type { KeyedHost } from '../../../api/keyed-sink.ts';
import { idOf } from './internal-table.ts';
import type { Session } from './session.ts';

/**
 * Rejects late writes without a table. A transaction locks its partitions in the database, and then lets the group
 * confirm that the task still has them. A successor is assigned after that answer and needs the same locks, so its
 * writes come later. No lock outlasts its transaction, so a new session or a pooler changes nothing.
 */
export class PartitionLocks {
  readonly #session: Session;
  readonly #host: KeyedHost;

  constructor(session: Session, host: KeyedHost) {
    this.#session = session;
    this.#host = host;
  }

  /** Waits for the open transactions of earlier owners. Returns the error if the database refuses such locks. */
  async drain(partitions: readonly TopicPartition[]): Promise<Error | undefined> {
    try {
      for (const one of partitions) await this.#session.transaction(async () => {}, [this.#idOf(one)]);
      return undefined;
    } catch (error) {
      if (error instanceof RetriableError) throw error;
      return error as Error;
    }
  }

  async transaction<T>(partitions: readonly TopicPartition[], work: () => Promise<T>): Promise<T> {
    // Where the lock stops all writers, the group is asked before it. Its answer holds until another session writes.
    const version = await this.#dataVersion();
    if (version !== undefined) await this.#host.confirm(partitions);
    const ids = partitions.map((one) => this.#idOf(one)).sort();
    return this.#session.transaction(async () => {
      if (version === undefined || version !== (await this.#dataVersion())) await this.#host.confirm(partitions);
      return work();
    }, ids);
  }

  async #dataVersion(): Promise<string | undefined> {
    const { dialect, select } = this.#session.database;
    return dialect.dataVersion && String(await select(dialect.dataVersion));
  }

  #idOf({ topic, partition }: TopicPartition): string {
    return idOf(this.#host.group, topic, partition);
  }
}
