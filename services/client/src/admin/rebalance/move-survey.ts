import { KafkaError } from '../../errors.ts';
import type { CallRunner, TimeLimit } from '../call-runner.ts';
import { reads } from '../declared-call.ts';
import type { LogDirDescription } from '../log-results.ts';
import { replicaSizes, type SnapshotSources } from './cluster-snapshot.ts';
import { nameOf } from './plan-summary.ts';
import type { CurrentMoves, PlannedMove, ReplicaCopy } from './rebalance-results.ts';

/** A broker that does not respond must not delay the report of the progress. */
const timeoutMs = 2_000;

/** Asks brokers how far their copies are, and what delays them. */
export class MoveSurvey {
  readonly #calls: CallRunner;
  readonly #sources: SnapshotSources;

  constructor(calls: CallRunner, sources: SnapshotSources) {
    this.#calls = calls;
    this.#sources = sources;
  }

  /** A move keeps its planned size if none of its sources is among the brokers that respond. */
  async measure(brokerIds: readonly number[], planned: readonly PlannedMove[]): Promise<CurrentMoves> {
    const described = await this.#askEach(brokerIds, (id, limit) => this.#sources.logs.describeDirs([id], limit));
    const directories = new Map(described.flatMap((each) => [...each]));
    const sizes = new Map([...directories].map(([id, own]) => [id, replicaSizes(own)]));
    const moves = planned.map((move) => {
      const known = move.from.flatMap((id) => sizes.get(id)?.get(nameOf(move)) ?? []);
      return known.length === 0 ? move : { ...move, sizeBytes: Math.max(...known) };
    });
    const copies = moves.flatMap((move) =>
      receiversOf(move).map((brokerId): ReplicaCopy => {
        const { topic, partition, sizeBytes: totalBytes } = move;
        const copiedBytes = Math.min(totalBytes, sizes.get(brokerId)?.get(nameOf(move)) ?? 0);
        return { topic, partition, brokerId, copiedBytes, totalBytes };
      }),
    );
    return {
      moves,
      copies: [...copies, ...[...directories].flatMap(([id, own]) => directoryCopies(id, own))],
      obstacles: brokerIds.filter((id) => !directories.has(id)).map((id) => `Broker ${id} does not respond.`),
    };
  }

  /** Returns the conditions that can delay moves, as sentences. */
  async conditions(brokerIds: readonly number[], except?: string): Promise<string[]> {
    const described = await this.#askEach(brokerIds, (broker, limit) =>
      this.#sources.brokers.describeConditions({ broker, movesOnly: true }, limit),
    );
    return described
      .flatMap(({ nodes }) => nodes)
      .flatMap(({ id, conditions }) =>
        conditions.flatMap(({ name, text }) => (name === except ? [] : `Broker ${id} reports: ${text}.`)),
      );
  }

  async #askEach<Result>(
    ids: readonly number[],
    ask: (id: number, limit: TimeLimit) => Promise<Result>,
  ): Promise<Result[]> {
    const results = ids.map(async (id) => {
      try {
        return [await this.#calls.run(reads('rebalancer.progress'), { timeoutMs }, (limit) => ask(id, limit))];
      } catch (error) {
        if (error instanceof KafkaError) return [];
        throw error;
      }
    });
    return (await Promise.all(results)).flat() as Result[];
  }
}

export function receiversOf({ from, to }: PlannedMove): number[] {
  return to.filter((id) => !from.includes(id));
}

function directoryCopies(brokerId: number, directories: readonly LogDirDescription[]): ReplicaCopy[] {
  const all = directories.flatMap(({ path, replicas }) => replicas.map((replica) => ({ ...replica, path })));
  const sources = new Map(all.filter(({ isFuture }) => !isFuture).map((replica) => [nameOf(replica), replica]));
  return all.flatMap(({ topic, partition, sizeBytes, path, isFuture }) => {
    const source = isFuture ? sources.get(nameOf({ topic, partition })) : undefined;
    if (source === undefined) return [];
    const bytes = { copiedBytes: Math.min(sizeBytes, source.sizeBytes), totalBytes: source.sizeBytes };
    return { topic, partition, brokerId, directories: { from: source.path, to: path }, ...bytes };
  });
}
