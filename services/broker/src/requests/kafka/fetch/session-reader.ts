import type { broker } from '@naru/rpc';
import type { Expiring } from '@naru/runtime';
import type { Caller } from '../../../security/caller.ts';
import type { FetchHandler } from '../../fetch/fetch.ts';
import type { FetchStreamSession } from '../../fetch/fetch-stream-session.ts';
import type { ResponseShare } from '../../limits/response-memory.ts';
import type { KafkaFetchSession, SessionPartition } from './fetch-sessions.ts';

/**
 * After this time, a session gets a new reader, which checks all partitions again. That reports the changes that wake
 * no reader, such as a new log start offset or a nearer replica, and frees the reader of a client that has left.
 */
const lifetimeMs = 1_000;

/**
 * Reads the partitions of one fetch, and of the following fetches of its session for a while. The partitions without
 * news stay in its `FetchStreamSession`, so that an incremental fetch costs only as much as its changes.
 */
export class SessionReader implements Expiring {
  /** The partitions that the last response has removed from the stream, which the next fetch adds again. */
  served: SessionPartition[] = [];
  readonly #stream: FetchStreamSession;
  readonly #session: KafkaFetchSession | undefined;
  readonly #conditions: readonly unknown[];
  readonly #byName = new Map<string, Map<number, SessionPartition>>();
  #done: ((results: broker.PartitionFetched[]) => void) | undefined;
  /** The session epoch of the only request that may continue. After any other, the reader has missed changes. */
  #nextEpoch: number | undefined;
  #isExpired: boolean;

  /** Without a session, the reader serves one fetch. `conditions` are the values that all its fetches share. */
  constructor(
    handler: FetchHandler,
    { caller, share }: { readonly caller: Caller; readonly share?: ResponseShare | undefined },
    session: KafkaFetchSession | undefined,
    conditions: readonly unknown[],
  ) {
    this.#stream = handler.open(caller, (results) => this.#respond(results), share);
    this.#session = session;
    this.#conditions = conditions;
    this.#isExpired = session === undefined;
    if (session === undefined) return;
    readers.get(session)?.expired();
    readers.set(session, this);
    handler.deadlines.set(this, lifetimeMs);
  }

  /** Returns the reader of the previous fetch, if it can serve the fetch with this epoch. */
  static of(session: KafkaFetchSession, epoch: number, conditions: readonly unknown[]): SessionReader | undefined {
    const reader = readers.get(session);
    if (reader === undefined || reader.#done !== undefined || reader.#nextEpoch !== epoch) return undefined;
    return conditions.every((each, i) => each === reader.#conditions[i]) ? reader : undefined;
  }

  /** Results identify a topic by its name, and the request may have used its id. */
  name(topic: string, partition: SessionPartition): void {
    const partitions = this.#byName.get(topic) ?? new Map<number, SessionPartition>();
    this.#byName.set(topic, partitions.set(partition.partition, partition));
  }

  find(topic: string, partition: number): SessionPartition | undefined {
    return this.#byName.get(topic)?.get(partition);
  }

  /** Calls `done` once. The returned function cancels the fetch. */
  fetch(request: broker.FetchRequest, done: (results: broker.PartitionFetched[]) => void): () => void {
    this.#done = done;
    this.#nextEpoch = this.#session?.epoch;
    this.served = [];
    this.#stream.handle(request);
    return () => {
      if (this.#done !== done) return;
      this.#done = undefined;
      this.expired();
    };
  }

  expired(): void {
    this.#isExpired = true;
    if (this.#session !== undefined && readers.get(this.#session) === this) readers.delete(this.#session);
    if (this.#done !== undefined) return;
    this.#stream.close();
    this.#byName.clear();
  }

  #respond(results: broker.PartitionFetched[]): void {
    const done = this.#done;
    this.#done = undefined;
    done?.(results);
    if (this.#isExpired) this.expired();
  }
}

const readers = new WeakMap<KafkaFetchSession, SessionReader>();
