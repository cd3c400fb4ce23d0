import type { broker } from '@naru/rpc';
import type { LeaderConfirmation } from '../../replication/leader-confirmation.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';

/** A position can wait for this broker to be elected leader, or to confirm that it is still the leader. */
export type Wait = 'election' | 'confirmation';

export interface WaitingPositionsOptions {
  readonly replicas: ReplicaManager;
  readonly leaders: Pick<LeaderConfirmation, 'confirm'>;
}

interface WaitingPosition {
  readonly requested: broker.PartitionFetch;
  readonly waitsFor: Wait;
  readonly cancel?: () => void;
}

/** The positions that wait before they are added to a fetch session, at most one per partition. */
export class WaitingPositions {
  readonly #options: WaitingPositionsOptions;
  readonly #waiting = new Map<string, WaitingPosition>();

  constructor(options: WaitingPositionsOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  get isConfirming(): boolean {
    return !this.isEmpty && [...this.#waiting.values()].some(({ waitsFor }) => waitsFor === 'confirmation');
  }

  awaitElection(requested: broker.PartitionFetch, done: () => void): void {
    const cancel = this.#options.replicas.leadership.add(requested.topic, requested.partition, () => {
      this.remove(requested);
      done();
    });
    this.#waiting.set(keyOf(requested), { requested, waitsFor: 'election', cancel });
  }

  awaitConfirmation(requested: broker.PartitionFetch, partition: Partition, done: (isLeader: boolean) => void): void {
    const position: WaitingPosition = { requested, waitsFor: 'confirmation' };
    this.#waiting.set(keyOf(requested), position);
    void this.#options.leaders.confirm(partition).then((isLeader) => {
      if (this.#waiting.get(keyOf(requested)) !== position) return;
      this.remove(requested);
      done(isLeader);
    });
  }

  /** Ends the wait of a partition without calling its `done`. */
  remove(partition: NamedPartition): void {
    if (this.isEmpty) return;
    this.#waiting.get(keyOf(partition))?.cancel?.();
    this.#waiting.delete(keyOf(partition));
  }

  /** Ends all waits, and returns their positions. */
  removeAll(): readonly broker.PartitionFetch[] {
    const positions = [...this.#waiting.values()].map(({ requested }) => requested);
    for (const requested of positions) this.remove(requested);
    return positions;
  }
}

type NamedPartition = Pick<broker.PartitionFetch, 'topic' | 'partition'>;

function keyOf({ topic, partition }: NamedPartition): string {
  return `${topic}/${partition}`;
}
