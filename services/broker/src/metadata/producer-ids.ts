import type { CoordinatorSession } from '@naru/coordinator-client';
import type { Clock } from '@naru/runtime';
import { isCoordinatorError } from './coordinator-errors.ts';
import { decodeProducerIdBlock, encodeProducerIdBlock, type ProducerIdBlock } from './producer-id-block.ts';
import { paths } from './znode-paths.ts';

/** Ids per block, as in Kafka (ProducerIdsBlock). */
export const producerIdBlockSize = 1_000;
/**
 * The maximum number of read and compare-and-set attempts. An attempt fails if another broker reserved a block or the
 * connection was lost.
 */
const attemptsMax = 20;
/** The largest id that is derived from the clock (in the year 2112). Larger ids are allocated sequentially. */
const idByClockMax = Math.floor(Number.MAX_SAFE_INTEGER / 2);

/** No block could be allocated. The call can be retried. */
export class ProducerIdsUnavailableError extends Error {
  override readonly name = 'ProducerIdsUnavailableError';
}

/**
 * Allocates producer ids that are unique for the lifetime of the cluster. A broker reserves a block of ids with a
 * compare-and-set on one znode and issues them from memory. The rest of a block is lost when the broker stops, as is a
 * block whose write received no response.
 *
 * The first id of a block is at least the current time in milliseconds multiplied by the block size, because
 * coordinators that were restored to an older state do not know the latest blocks. If a new producer received a used
 * id, its records would be treated as duplicates, which are acknowledged but dropped.
 */
export class ProducerIds {
  readonly #brokerId: number;
  readonly #session: () => CoordinatorSession | undefined;
  readonly #clock: Pick<Clock, 'wallMs'>;
  #next = 0;
  #end = 0;
  #taking: Promise<void> | undefined;

  /** `session` returns the current session, undefined while there is none. */
  constructor(brokerId: number, session: () => CoordinatorSession | undefined, clock: Pick<Clock, 'wallMs'>) {
    this.#brokerId = brokerId;
    this.#session = session;
    this.#clock = clock;
  }

  /** Fails with `ProducerIdsUnavailableError`. Errors in the content of the znode are thrown unchanged. */
  async next(): Promise<number> {
    while (this.#next === this.#end) {
      this.#taking ??= this.#takeBlock().finally(() => {
        this.#taking = undefined;
      });
      await this.#taking;
    }
    return this.#next++;
  }

  async #takeBlock(): Promise<void> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const session = this.#session();
      if (session === undefined) break;
      try {
        const block = await this.#tryBlock(session);
        this.#next = block.first;
        this.#end = block.last + 1;
        return;
      } catch (error) {
        // After a lost connection, the write may still succeed. The version then changes, and no broker uses this
        // block.
        if (isCoordinatorError(error, 'bad-version', 'node-exists', 'connection-loss')) continue;
        if (isCoordinatorError(error, 'session-expired')) break;
        throw error;
      }
    }
    throw new ProducerIdsUnavailableError('could not allocate a block of producer ids from the coordinator');
  }

  async #tryBlock(session: CoordinatorSession): Promise<ProducerIdBlock> {
    const path = paths.producerIdBlock;
    const current = await session.getData(path);
    const next = current === undefined ? 0 : decodeProducerIdBlock(path, current.data).last + 1;
    const byClock = Math.min(Math.floor(this.#clock.wallMs()) * producerIdBlockSize, idByClockMax);
    const first = Math.max(next, this.#end, byClock);
    const block = { brokerId: this.#brokerId, first, last: first + producerIdBlockSize - 1 };
    const data = encodeProducerIdBlock(block);
    await session.write([
      current === undefined
        ? { kind: 'create', path, data }
        : { kind: 'set-data', path, data, version: current.stat.version },
    ]);
    return block;
  }
}
