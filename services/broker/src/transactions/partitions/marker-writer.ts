import { errorCodes } from '@naru/kafka-protocol';
import type { replication } from '@naru/rpc';
import { groupBy, type Steps, type TurnScheduler } from '@naru/runtime';
import type { AckOutcome } from '../../replication/ack-queue.ts';
import { codeOf } from '../../replication/error-codes.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { Marker } from '../../state-topics/transactional-writes.ts';

type SentMarker = replication.TransactionMarker;

/** The group coordinator, which reads the markers in `__consumer_offsets`. */
export interface OffsetMarkers {
  /** Returns false while the offsets of the partition are being loaded, because the load could miss the markers. */
  accepts(partition: Partition): boolean;
  appended(partition: Partition, markers: readonly Marker[], endOffset: number): void;
}

/** The sequence number of a marker that an operator writes. Coordinators number their markers from 1. */
export const unnumbered = 0;

/** The last marker of a producer in one partition, with the number that its coordinator assigned. */
interface LastEnd {
  readonly coordinatorEpoch: number;
  readonly number: number;
  readonly endOffset: number;
}

/** The map is not pruned below this size. */
const endsMin = 1_000;

/**
 * Writes the markers from coordinators to the partitions that this broker leads.
 *
 * A delayed or retried request can arrive after the next transaction has begun, and must not end that transaction. In
 * Kafka's first transaction protocol, the epochs do not distinguish the two transactions. A marker is therefore valid
 * only in the leader epoch for which it was sent, and within that epoch each marker of a producer is written only once.
 */
export class MarkerWriter {
  readonly #replicas: ReplicaManager;
  readonly #offsets: OffsetMarkers;
  readonly #scheduler: TurnScheduler;
  /** By producer id. The entries are valid for one leader epoch. */
  readonly #lastEnds = new WeakMap<Partition, { readonly leaderEpoch: number; readonly ends: Map<number, LastEnd> }>();

  constructor(replicas: ReplicaManager, offsets: OffsetMarkers, scheduler: TurnScheduler) {
    this.#scheduler = scheduler;
    this.#replicas = replicas;
    this.#offsets = offsets;
  }

  readonly write = async ({
    markers,
  }: replication.WriteTransactionMarkersRequest): Promise<replication.WriteTransactionMarkersResponse> => {
    const codes = new Map<SentMarker, number>();
    const byPartition = groupBy(markers, ({ topicId, topic, partition }) => `${topicId} ${topic} ${partition}`);
    await this.#scheduler.map([...byPartition.values()], async (group) => {
      for (const [i, code] of (await this.#writeTo(group)).entries()) codes.set(group[i] as SentMarker, code);
    });
    return { errorCodes: markers.map((marker) => codes.get(marker) ?? errorCodes.UNKNOWN_SERVER_ERROR) };
  };

  /** All markers are for the same partition. */
  async #writeTo(markers: readonly SentMarker[]): Promise<readonly number[]> {
    const [{ topic, topicId, partition: index }] = markers as readonly [SentMarker];
    const found = this.#replicas.find(topic, topicId, index);
    if (found.kind !== 'partition') return markers.map(() => codeOf[found.kind]);
    const { partition } = found;
    if (!this.#offsets.accepts(partition)) return markers.map(() => errorCodes.COORDINATOR_LOAD_IN_PROGRESS);
    const isCurrent = ({ leaderEpoch }: SentMarker): boolean =>
      partition.isLeader && partition.leaderEpoch === leaderEpoch;
    const ends = this.#endsIn(partition);
    const missing = markers.filter((marker) => isCurrent(marker) && isNext(marker, ends.get(marker.producerId)));
    const { added, refused } = oneOfEachProducer(missing);
    const requests = added.map(({ committed, ...marker }) => {
      return { ...marker, outcome: committed ? ('commit' as const) : ('abort' as const) };
    });
    const outcome = partition.appendMarkers(requests);
    if (outcome.kind !== 'appended') return markers.map(() => codeOf[outcome.kind]);
    for (const [i, marker] of added.entries()) {
      const verdict = outcome.verdicts[i] ?? 'written';
      if (verdict !== 'written') refused.set(marker, codeOf[verdict]);
      else if (marker.number !== unnumbered) {
        const { producerId, coordinatorEpoch, number } = marker;
        ends.set(producerId, { coordinatorEpoch, number, endOffset: outcome.endOffset });
      }
    }
    const written = requests.filter((_, i) => outcome.verdicts[i] === 'written');
    if (written.length > 0) this.#offsets.appended(partition, written, outcome.endOffset);
    const endOffsets = markers.map((marker) => endOf(marker, ends));
    const code = await replicated(partition, Math.max(outcome.endOffset, ...endOffsets));
    return markers.map((marker) => refused.get(marker) ?? (isCurrent(marker) ? code : codeOf['not-leader']));
  }

  /** A partition without further transactions would otherwise keep the ends of its evicted producers. */
  *releaseForgotten(): Steps {
    for (const { partition } of this.#replicas.hosted) {
      const ends = partition && this.#lastEnds.get(partition)?.ends;
      if (partition && ends) yield removeForgotten(ends, partition, 0);
    }
  }

  #endsIn(partition: Partition): Map<number, LastEnd> {
    const { leaderEpoch } = partition;
    const known = this.#lastEnds.get(partition);
    if (known?.leaderEpoch === leaderEpoch) {
      removeForgotten(known.ends, partition);
      return known.ends;
    }
    const ends = new Map<number, LastEnd>();
    this.#lastEnds.set(partition, { leaderEpoch, ends });
    return ends;
  }
}

/** The markers of one append are checked against the same state, so a producer's second marker must be resent. */
function oneOfEachProducer(markers: readonly SentMarker[]): { added: SentMarker[]; refused: Map<SentMarker, number> } {
  const first = new Map<number, SentMarker>();
  const refused = new Map<SentMarker, number>();
  for (const marker of markers) {
    if (first.has(marker.producerId)) refused.set(marker, errorCodes.CONCURRENT_TRANSACTIONS);
    else first.set(marker.producerId, marker);
  }
  return { added: [...first.values()], refused };
}

/** The log expires idle producers. If the log has no records of a producer, a delayed marker has no effect. */
function removeForgotten(ends: Map<number, LastEnd>, { log: { producers } }: Partition, sizeMin = endsMin): void {
  if (ends.size <= 2 * producers.size + sizeMin) return;
  for (const producerId of ends.keys()) if (!producers.knows(producerId)) ends.delete(producerId);
}

function isNext({ coordinatorEpoch, number }: SentMarker, last: LastEnd | undefined): boolean {
  if (number === unnumbered || last === undefined || coordinatorEpoch > last.coordinatorEpoch) return true;
  return coordinatorEpoch === last.coordinatorEpoch && number > last.number;
}

function endOf({ producerId }: SentMarker, ends: ReadonlyMap<number, LastEnd>): number {
  return ends.get(producerId)?.endOffset ?? 0;
}

function replicated(partition: Partition, endOffset: number): Promise<number> {
  return new Promise((resolve) => {
    const acknowledged = (outcome: AckOutcome): void => {
      resolve(outcome === 'replicated' ? errorCodes.NONE : errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND);
    };
    partition.awaitReplication(endOffset, { acknowledged });
  });
}
