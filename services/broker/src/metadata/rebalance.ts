import { encodeJson, ZnodeFields } from './znode-fields.ts';

const states = ['running', 'cancelling', 'completed', 'cancelled'] as const;

/**
 * `/admin/rebalance`: the current or most recent rebalance. The progress of a move is not stored, because the
 * assignment of its partition shows it.
 */
export interface Rebalance {
  readonly id: string;
  readonly description: string;
  readonly state: (typeof states)[number];
  readonly startedAt: number;
  /** Bytes per second for each receiving broker, or 0 for no limit. */
  readonly throttle: number;
  /** By topic id and partition. Empty once the rebalance has ended. */
  readonly moves: ReadonlyMap<string, ReadonlyMap<number, Move>>;
  /** The counts of the moves that are no longer in `moves`. */
  readonly settled: MoveCounts;
  /** The brokers that receive no new replicas. The next rebalance inherits them. */
  readonly drained: readonly number[];
  /** The members of `drained` that this rebalance has added, and that a cancellation removes. */
  readonly draining: readonly number[];
}

export interface Move {
  readonly from: readonly number[];
  readonly to: readonly number[];
  readonly sizeBytes: number;
}

export interface MoveCounts {
  readonly movesTotal: number;
  readonly movesDone: number;
  readonly movesSkipped: number;
  readonly bytesTotal: number;
  readonly bytesDone: number;
}

export function isInProgress({ state }: Rebalance): boolean {
  return state === 'running' || state === 'cancelling';
}

/** A move is stored as `[size, number of old replicas, ...old replicas, ...new replicas]`, so that many fit. */
export function encodeRebalance(rebalance: Rebalance): Uint8Array {
  const { id, description, state, throttle, settled, drained, draining } = rebalance;
  const moves = [...rebalance.moves].map(([topicId, own]) => {
    const lists = [...own].map(([index, { from, to, sizeBytes }]) => [index, [sizeBytes, from.length, ...from, ...to]]);
    return [topicId, Object.fromEntries(lists)];
  });
  return encodeJson({
    version: 1,
    id,
    description,
    state,
    started_at: rebalance.startedAt,
    throttle,
    moves: Object.fromEntries(moves),
    moves_total: settled.movesTotal,
    moves_done: settled.movesDone,
    moves_skipped: settled.movesSkipped,
    bytes_total: settled.bytesTotal,
    bytes_done: settled.bytesDone,
    drained,
    draining,
  });
}

export function decodeRebalance(path: string, data: Uint8Array): Rebalance {
  const fields = ZnodeFields.parse(path, data);
  fields.version(1);
  const long = (name: string): number => fields.integer(name, 0, Number.MAX_SAFE_INTEGER);
  const topics = fields.object('moves');
  return {
    id: fields.text('id'),
    description: fields.text('description'),
    state: states.find((state) => state === fields.text('state')) ?? fields.fail('the state is unknown'),
    startedAt: long('started_at'),
    throttle: long('throttle'),
    moves: new Map(topics.names().map((topicId) => [topicId, decodeMoves(topics.object(topicId))])),
    settled: {
      movesTotal: fields.integer('moves_total'),
      movesDone: fields.integer('moves_done'),
      movesSkipped: fields.integer('moves_skipped'),
      bytesTotal: long('bytes_total'),
      bytesDone: long('bytes_done'),
    },
    drained: fields.integers('drained'),
    draining: fields.integers('draining'),
  };
}

function decodeMoves(fields: ZnodeFields): ReadonlyMap<number, Move> {
  return new Map(
    fields.names().map((name) => {
      const [sizeBytes = 0, count = 0, ...ids] = fields.integers(name, 0, Number.MAX_SAFE_INTEGER);
      if (!/^\d{1,9}$/.test(name) || count === 0 || count >= ids.length) fields.fail(`the move ${name} is invalid`);
      return [Number(name), { from: ids.slice(0, count), to: ids.slice(count), sizeBytes }];
    }),
  );
}
