import type { ConsumerConfig } from '../config.ts';
import type { Acknowledgements } from './acknowledgements.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import type { OpenRecords } from './open-records.ts';
import type { Mark } from './partition-progress.ts';
import type { PartitionState } from './partition-state.ts';
import type { PollLoop, PollRequest } from './poll-loop.ts';

/** One loop over records or batches, or one run. */
export class Loop {
  readonly kind: 'records' | 'batches' | 'run';
  readonly repeatUnfinished: boolean | undefined;
  isLeft = false;
  /** The first record that the loop has polled from each partition since its last seek. */
  readonly starts = new WeakMap<object, Mark & { readonly generation: number }>();

  constructor(kind: Loop['kind'], repeatUnfinished?: boolean) {
    this.kind = kind;
    this.repeatUnfinished = repeatUnfinished;
  }
}

interface HeldParts<K, V> {
  readonly config: ConsumerConfig;
  readonly polling: PollLoop<K, V>;
  readonly partitions: AssignedPartitions<K, V>;
  readonly acknowledgements: Acknowledgements | undefined;
  /** The default for all loops. */
  readonly repeatUnfinished: boolean | undefined;
  readonly isClosed: () => boolean;
}

/** The records of the last poll or of the current loop. The application's next read decides what becomes of them. */
export class HeldRecords<K, V> {
  readonly open: OpenRecords<K, V>[] = [];
  /** Undefined after `poll`. */
  loop: Loop | undefined;
  readonly #parts: HeldParts<K, V>;
  readonly #mayCommitInTransactions: boolean;

  constructor(parts: HeldParts<K, V>) {
    this.#parts = parts;
    this.#mayCommitInTransactions = parts.config['group.id'] !== '' && !parts.config['enable.auto.commit'];
  }

  /** Returns false if the read is going to fail, in which case it must not displace the loop that is running. */
  beginRead(loop?: Loop): boolean {
    const { polling, partitions, acknowledgements, repeatUnfinished, isClosed } = this.#parts;
    if (polling.isPolling || isClosed()) return false;
    const left = this.loop === loop ? undefined : this.loop;
    const repeats =
      left && (loop?.repeatUnfinished || (left.repeatUnfinished ?? repeatUnfinished ?? loop?.repeatUnfinished));
    this.loop = loop;
    for (const open of this.open.splice(0)) {
      const { state } = open;
      state.putBack();
      if (left !== undefined && open.stage === 'returned' && acknowledgements === undefined) {
        if (repeats) state.repeatFrom(open, this.#mayCommitInTransactions);
        else if (repeats === undefined) state.progress.passed ??= open.offset;
      }
      open.finish();
    }
    if (left === undefined || acknowledgements === undefined) return true;
    left.isLeft = true;
    if (repeats ?? true) for (const state of partitions.values()) this.#repeatUnacknowledged(state);
    return true;
  }

  #repeatUnacknowledged(state: PartitionState<K, V>): void {
    const first = state.committable;
    if (!state.hasPosition || first.offset >= state.next.offset) return;
    state.progress.unacknowledged?.removeBetween(0);
    state.repeatFrom(first, this.#mayCommitInTransactions);
  }

  /**
   * RxJS does not tell a loop that its subscriber has gone until another record arrives. With acknowledgements, nothing
   * is lost if the next loop ends that wait.
   */
  displaceFor(loop: Loop): Promise<unknown> | undefined {
    const { polling, acknowledgements } = this.#parts;
    const waiting = polling.isPolling && this.loop !== loop ? this.loop : undefined;
    if (acknowledgements === undefined || waiting === undefined || waiting.kind === 'run') return undefined;
    this.leave(waiting);
    return polling.ended();
  }

  async poll(loop: Loop, request: PollRequest): Promise<OpenRecords<K, V>[]> {
    const polled = await this.#parts.polling.poll(request, this.open);
    for (const { state, stage, offset, leaderEpoch } of polled) {
      const { generation } = state;
      if (stage !== 'closed' && loop.starts.get(state)?.generation !== generation)
        loop.starts.set(state, { offset, leaderEpoch, generation });
    }
    return polled;
  }

  /** A poll of the loop that is still waiting ends without a record, because nobody would process that record. */
  leave(loop: Loop): void {
    loop.isLeft = true;
    this.#parts.polling.wake();
    if (loop === this.loop) this.#parts.acknowledgements?.endWait();
  }

  /**
   * Called when the iterator receives `throw`. Its reader, such as a Node stream, has requested records that it never
   * processed, so the automatic commits return to the last one that was made.
   */
  fail(loop: Loop): void {
    const { config, partitions, acknowledgements } = this.#parts;
    this.leave(loop);
    if (loop !== this.loop || acknowledgements || config['group.id'] === '' || !config['enable.auto.commit']) return;
    for (const state of partitions.values()) {
      const start = loop.starts.get(state);
      if (start?.generation !== state.generation) continue;
      const isCommitted = state.committed > start.offset && state.committed <= state.position;
      state.repeatFrom(isCommitted ? { offset: BigInt(state.committed), leaderEpoch: -1 } : start);
    }
  }
}
