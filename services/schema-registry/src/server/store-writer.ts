import { AuthenticationError, AuthorizationError, KafkaError, type Producer, RecordTooLargeError } from '@naru/client';
import type { Meter } from '@naru/observability';
import { sleep } from '@naru/runtime';
import type { Change } from './changes.ts';
import { fail } from './errors.ts';
import { noopRecord } from './records.ts';
import type { State } from './state.ts';
import type { StoreContext, StoreReader } from './store-reader.ts';
import { within } from './time-limit.ts';

type Decision<T> = (state: State) => Change<T>;

const waitingMax = 1_000;

/**
 * Writes changes to the topic. The instances of a registry share one transactional id, so the brokers run their
 * transactions one after another, and abort that of an instance when another one takes the id. A change is decided
 * inside its transaction, after all earlier records were read. It therefore commits only if the state has not changed
 * since the decision, however long the instance pauses. No leader, lease or clock is involved.
 */
export class StoreWriter {
  readonly #context: StoreContext;
  readonly #reader: StoreReader;
  readonly #writes: Meter;
  #producer: Producer | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  /** How long it last took to obtain the transactional id and to commit a change. */
  #takeoverMs = 50;
  #isClosed = false;

  constructor(context: StoreContext, reader: StoreReader) {
    this.#context = context;
    this.#reader = reader;
    this.#writes = context.metrics.counter('naru_schema_registry_writes_total', 'Changes that this instance committed');
  }

  /** Resolves when the change is visible on all instances. `decide` may be called several times. */
  async change<T>(decide: Decision<T>, onCommit: () => void): Promise<T> {
    const { values, runtime } = this.#context;
    // Most requests repeat a registration, and need no transaction.
    const { records, result } = await this.#reader.read(decide);
    if (records.length === 0) return result;
    if (!values['leader.eligibility'])
      fail('notPermitted', 'This instance is read-only: it has leader.eligibility=false');
    if (this.#reader.outage !== undefined) fail('storeFailed', this.#reader.outage.text);
    if (this.#waiting >= waitingMax) fail('storeFailed', `${waitingMax} changes are waiting already; try again later`);
    return within(runtime.timers, values['kafkastore.timeout.ms'], (signal) => {
      const writing = this.#queue.then(() => this.#write(decide, onCommit, signal));
      this.#waiting++;
      this.#queue = writing.catch(() => {}).then(() => this.#waiting--);
      return writing;
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  async #write<T>(decide: Decision<T>, onCommit: () => void, signal: AbortSignal): Promise<T> {
    const { result, end } = await this.#withRetries(() => this.#commit(decide, signal), signal);
    if (end === undefined) return result;
    this.#writes.add();
    onCommit();
    // The brokers acknowledge a commit before consumers can see its records.
    await this.#reader.readTo(end, signal);
    return result;
  }

  #commit<T>(decide: Decision<T>, signal: AbortSignal): Promise<{ result: T; end: bigint | undefined }> {
    const { client, values } = this.#context;
    const topic = values['kafkastore.topic'];
    const where = { topic, partition: 0 };
    this.#producer ??= client.producer({ transactionalId: `schema-registry-${topic}`, lingerMs: 0 });
    return this.#producer.transaction(async (transaction) => {
      // Unlike a query for the end offset, this offset cannot come from a broker that is no longer the leader.
      const { offset } = await transaction.send({ ...where, key: JSON.stringify(noopRecord.key), value: null });
      await this.#reader.readTo(offset, signal);
      signal.throwIfAborted();
      const { state } = this.#reader;
      const { records, result } = decide(state);
      const sends = state.spellings.encode(records).map((record) => transaction.send({ ...where, ...record }));
      const last = (await Promise.all(sends)).at(-1);
      return { result, end: last && last.offset + 1n };
    });
  }

  async #withRetries<T>(commit: () => Promise<T>, signal: AbortSignal): Promise<T> {
    const { runtime, logger } = this.#context;
    for (let attempt = 0; ; attempt++) {
      signal.throwIfAborted();
      try {
        const [isTakeover, startMs] = [this.#producer === undefined, runtime.clock.monotonicMs()];
        const result = await commit();
        if (isTakeover) this.#takeoverMs = runtime.clock.monotonicMs() - startMs;
        return result;
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        await this.#producer?.close({ timeoutMs: 0 });
        this.#producer = undefined;
        if (error instanceof RecordTooLargeError) fail('schemaTooLarge', `The schema is too large: ${error.message}`);
        if (error instanceof AuthorizationError || error instanceof AuthenticationError || this.#isClosed) throw error;
        // If the commit has succeeded, a second deletion of the latest version would delete another version.
        if (error.outcome === 'indefinite') throw error;
        logger[attempt < 5 ? 'debug' : 'warn']({ reason: error.message, attempt }, 'repeating a change');
      }
      // Usually, another instance has taken the transactional id. It would starve if this one took it back at once.
      const pauseMs = Math.min(1_000, this.#takeoverMs * (attempt + 1));
      await sleep(runtime.timers, pauseMs * (1 + 2 * runtime.random.nextFloat()));
    }
  }
}
