import type { CoordinatorError, CoordinatorSession, WriteOperation, Zxid } from '@naru/coordinator-client';
import { isCoordinatorError } from './coordinator-errors.ts';
import type { TopicImage } from './metadata-image.ts';
import type { Member, PartitionState } from './partition-state.ts';
import { encodePartitionState } from './partition-state-codec.ts';
import { paths } from './znode-paths.ts';

export interface IsrChange {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /** `PartitionImage.stateVersion` of the state on which the decision was based. */
  readonly expectedVersion: number;
  readonly state: PartitionState;
  /** The writer's own incarnation. Without its registration, a broker cannot write (R7). */
  readonly self: Member;
  /** New members of the ISR. Each must still be registered as this incarnation (rows 9, 10; KIP-903). */
  readonly added: readonly Member[];
}

/**
 * - `conflict`: the state was written in the meantime, usually by the controller. The leader must wait for the new
 *   state and decide again (row 24).
 * - `added-member-gone`: `member` is no longer registered with this epoch.
 * - `not-registered`: the leader's own incarnation has ended. It must stop leading.
 * - `topic-gone`: the topic was deleted, even if there is a new one with the same name (row 18).
 * - `unknown-outcome`: the session ended before the response. The change stays proposed until the metadata shows the
 *   result (row 6).
 */
export type IsrChangeResult =
  | { readonly ok: true; readonly version: number; readonly zxid: Zxid }
  | { readonly ok: false; readonly reason: 'conflict' | 'not-registered' | 'topic-gone' | 'unknown-outcome' }
  | { readonly ok: false; readonly reason: 'added-member-gone'; readonly member: Member };

/** The interface between `replication/` and the cluster metadata, implemented by `PartitionStateWriter`. */
export interface IsrWriter {
  changeIsr(change: IsrChange): Promise<IsrChangeResult>;
}

/** Changes per multi. Thousands of partitions need only a few commits, and a rejected multi is still cheap. */
const changesPerWriteMax = 200;

interface QueuedChange {
  readonly change: IsrChange;
  readonly operations: readonly WriteOperation[];
  readonly resolve: (result: IsrChangeResult | Promise<IsrChangeResult>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Writes ISR changes as a compare-and-set on the version of the state. After a lost connection, the outcome is unknown,
 * and a read cannot determine it because the write may still be in flight to the same coordinator. The same
 * compare-and-set is therefore retried. If the retry succeeds, the first attempt can no longer succeed. If the version
 * has changed, the current state shows which write changed it.
 *
 * Changes that one event causes, such as the first fetch of a restarted broker, share a multi. If that multi fails or
 * its response is lost, each change is written separately and gets its own result.
 */
export class PartitionStateWriter implements IsrWriter {
  readonly #session: () => CoordinatorSession | undefined;
  readonly #topic: (name: string) => Pick<TopicImage, 'id' | 'czxid'> | undefined;
  readonly #queues = new Map<CoordinatorSession, QueuedChange[]>();

  /**
   * `session` returns the current session, undefined while there is none. `topic` returns a topic of the current
   * metadata.
   */
  constructor(
    session: () => CoordinatorSession | undefined,
    topic: (name: string) => Pick<TopicImage, 'id' | 'czxid'> | undefined,
  ) {
    this.#session = session;
    this.#topic = topic;
  }

  async changeIsr(change: IsrChange): Promise<IsrChangeResult> {
    const session = this.#session();
    if (session === undefined) return { ok: false, reason: 'not-registered' };
    const topic = this.#topic(change.topic);
    if (topic?.id !== change.topicId) return { ok: false, reason: 'topic-gone' };
    const operations = operationsOf(change, topic.czxid);
    return new Promise((resolve, reject) => {
      this.#queueOf(session).push({ change, operations, resolve, reject });
    });
  }

  #queueOf(session: CoordinatorSession): QueuedChange[] {
    const existing = this.#queues.get(session);
    if (existing !== undefined) return existing;
    const queue: QueuedChange[] = [];
    this.#queues.set(session, queue);
    void Promise.resolve().then(async () => {
      this.#queues.delete(session);
      // Brokers would apply multis that arrive together in one turn of their event loop.
      while (queue.length > 0) await this.#writeTogether(session, queue.splice(0, changesPerWriteMax));
    });
    return queue;
  }

  async #writeTogether(session: CoordinatorSession, batch: readonly QueuedChange[]): Promise<void> {
    let wasLost = false;
    if (batch.length > 1) {
      try {
        const { zxid } = await session.write(withoutRepeatedChecks(batch.flatMap(({ operations }) => operations)));
        for (const { change, resolve } of batch) resolve({ ok: true, version: change.expectedVersion + 1, zxid });
        return;
      } catch (error) {
        if (!isCoordinatorError(error)) {
          for (const { reject } of batch) reject(error);
          return;
        }
        wasLost = error.code === 'connection-loss';
      }
    }
    for (const queued of batch) queued.resolve(this.#writeAlone(session, queued, wasLost));
  }

  async #writeAlone(
    session: CoordinatorSession,
    { change, operations }: QueuedChange,
    isRepeat: boolean,
  ): Promise<IsrChangeResult> {
    let wasLost = isRepeat;
    for (;;) {
      try {
        const { zxid } = await session.write(operations);
        return { ok: true, version: change.expectedVersion + 1, zxid };
      } catch (error) {
        if (!isCoordinatorError(error)) throw error;
        if (error.code !== 'connection-loss') return this.#refused(session, change, operations, error, wasLost);
        wasLost = true;
      }
    }
  }

  async #refused(
    session: CoordinatorSession,
    change: IsrChange,
    operations: readonly WriteOperation[],
    error: CoordinatorError,
    wasLost: boolean,
  ): Promise<IsrChangeResult> {
    if (error.code === 'session-expired') {
      return { ok: false, reason: wasLost ? 'unknown-outcome' : 'not-registered' };
    }
    if (error.code !== 'bad-version' && error.code !== 'no-node') throw error;
    if (wasLost) {
      const earlier = await this.#earlierAttempt(session, change);
      if (earlier !== undefined) return earlier;
    }
    if (error.failedIndex === 0) return { ok: false, reason: 'not-registered' };
    const member = change.added[error.failedIndex - 1];
    if (member !== undefined) return { ok: false, reason: 'added-member-gone', member };
    const isTopicGone = error.code === 'no-node' || error.failedIndex < operations.length - 1;
    return { ok: false, reason: isTopicGone ? 'topic-gone' : 'conflict' };
  }

  /**
   * Determines the result of an attempt whose response was lost, after a later attempt was rejected. At this point, no
   * write from this broker is in flight.
   */
  async #earlierAttempt(session: CoordinatorSession, change: IsrChange): Promise<IsrChangeResult | undefined> {
    try {
      const node = await session.getData(paths.partitionState(change.topic, change.partition));
      if (node === undefined || node.stat.version === change.expectedVersion) return undefined;
      const ours = Buffer.compare(node.data, encodePartitionState(change.state)) === 0;
      if (node.stat.version === change.expectedVersion + 1 && ours) {
        return { ok: true, version: node.stat.version, zxid: node.stat.mzxid };
      }
      // Later writes may be based on this write. The watch delivers all of them, and the leader decides again.
      return { ok: false, reason: 'conflict' };
    } catch (error) {
      if (isCoordinatorError(error, 'session-expired')) return { ok: false, reason: 'unknown-outcome' };
      throw error;
    }
  }
}

function withoutRepeatedChecks(operations: readonly WriteOperation[]): readonly WriteOperation[] {
  const seen = new Set<string>();
  return operations.filter((operation) => {
    if (operation.kind !== 'check') return true;
    const key = `${operation.czxid} ${operation.path}`;
    if (seen.has(key)) return false;
    seen.add(key);
    return true;
  });
}

/**
 * Also checks the topic's czxid, because the version alone is not enough (R5):
 *   1. A leader proposes a change to version 0 and loses its connection.
 *   2. The topic is deleted and created again, and its new state has version 0, too.
 *   3. The proposal arrives. It would make the old topic's leader the leader of the new topic, in the same epoch.
 */
function operationsOf(change: IsrChange, topicCzxid: Zxid): readonly WriteOperation[] {
  return [
    ...[change.self, ...change.added].map(
      (member): WriteOperation => ({ kind: 'check', path: paths.broker(member.brokerId), czxid: member.brokerEpoch }),
    ),
    { kind: 'check', path: paths.topic(change.topic), czxid: topicCzxid },
    {
      kind: 'set-data',
      path: paths.partitionState(change.topic, change.partition),
      data: encodePartitionState(change.state),
      version: change.expectedVersion,
    },
  ];
}
