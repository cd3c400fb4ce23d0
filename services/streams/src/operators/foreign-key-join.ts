// The two tables have different keys, so matching rows are in different tasks. A left row subscribes to its right row
// through one topic, and receives each value of that row through another. Responses from different partitions can
// arrive out of order. Each response therefore carries the hash of the left value that subscribed, and is valid only
// while the left row has that value.

import { type Change, withValue } from '../record.ts';
import { toBytes } from '../serialization/bytes.ts';
import { murmur3 } from '../serialization/murmur3.ts';
import type { SerdeOf } from '../serialization/serde-of.ts';
import {
  type Instruction,
  type Subscription,
  type SubscriptionResponse,
  subscriptionKey,
} from '../serialization/subscription-serdes.ts';
import type { KeyValueStore } from '../stores/key-value-store.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import type { ProcessorContext, ProcessorSupplier } from '../topology/processor.ts';
import { resultOf } from '../topology/result.ts';
import { because } from './drop-reasons.ts';
import type { Joiner } from './joins.ts';
import type { KeyValue } from './stateless.ts';
import type { TableReader } from './table.ts';

/** A table with its serdes. */
interface JoinedSide<K, V> {
  readonly reader: TableReader<K, V>;
  readonly key: SerdeOf<K>;
  readonly value: SerdeOf<V>;
}

export interface ForeignKeyJoin<K, L, F, R, Result> {
  readonly left: JoinedSide<K, L>;
  readonly right: JoinedSide<F, R>;
  readonly foreignKey: (row: KeyValue<K, L>) => F | null;
  readonly joiner: Joiner<K, L, R | null, Result>;
  readonly isLeft: boolean;
  /** The subscription topic, without the application id. */
  readonly topic: string;
  readonly subscriptions: StoreDefinition<string, KeyValueStore<Buffer, Subscription>>;
}

/** Runs in the left task. Turns the update of a row into subscriptions. */
export function subscribe<K, L, F, R, Result>(
  join: ForeignKeyJoin<K, L, F, R, Result>,
): ProcessorSupplier<K, Change<L>, F | null, Subscription> {
  return (context) => {
    const rows = new RowCodec(join, context);
    return {
      process: ({ key, value: { newValue, oldValue, isLatest }, timestamp, headers }) => {
        if (isLatest === false) return context.drop(because.olderVersion);
        if (newValue === null && oldValue === null) return;
        const subscriber = rows.subscriber(key, newValue);
        const send = (foreignKey: F | null, instruction: Instruction): void =>
          context.forward({ key: foreignKey, value: { ...subscriber, instruction }, timestamp, headers });
        const [from, to] = [rows.foreignKey(key, oldValue), rows.foreignKey(key, newValue)];
        if (to === null && !join.isLeft) {
          if (newValue !== null) context.drop(because.nullForeignKey);
          if (from !== null) send(from, 'unsubscribe-and-respond');
          return;
        }
        const hasMoved = from !== null && (to === null || !rows.storeKey(from).equals(rows.storeKey(to)));
        if (hasMoved) send(from, 'unsubscribe');
        send(to, hasMoved || join.isLeft ? 'respond' : 'respond-if-present');
      },
    };
  };
}

/** Runs in the right task. Stores subscriptions for later updates of the right row. */
export function keepSubscriptions<K, L, F, R, Result>(
  join: ForeignKeyJoin<K, L, F, R, Result>,
): ProcessorSupplier<F | null, Subscription, F | null, Subscription> {
  return (context) => {
    const rows = new RowCodec(join, context);
    const store = context.store(join.subscriptions);
    return {
      process: (record) => {
        const { key, value, timestamp } = record;
        const ends = value.instruction === 'unsubscribe' || value.instruction === 'unsubscribe-and-respond';
        if (key !== null) store.put(rows.storeKey(key, value.leftKey), ends ? null : value, timestamp);
        context.forward(record);
      },
    };
  };
}

/** Runs in the right task. Responds to a subscription with the current row. */
export function respondToSubscription<F, R>(
  right: TableReader<F, R>,
): ProcessorSupplier<F | null, Subscription, Buffer, SubscriptionResponse<R>> {
  return (context) => {
    const read = right.open(context, 'forwarded');
    return {
      process: ({ key, value: { instruction, hash, leftKey, partition }, timestamp, headers }) => {
        if (instruction === 'unsubscribe') return;
        const row = key === null ? undefined : read(key);
        if (row === undefined && instruction === 'respond-if-present') return;
        const value = {
          hash,
          partition,
          right: instruction === 'unsubscribe-and-respond' ? null : (row?.value ?? null),
        };
        context.forward({ key: leftKey, value, timestamp: Math.max(timestamp, row?.timestamp ?? 0), headers });
      },
    };
  };
}

/** Runs in the right task. Sends the update of a row to all of its subscribers. */
export function notifySubscribers<K, L, F, R, Result>(
  join: ForeignKeyJoin<K, L, F, R, Result>,
): ProcessorSupplier<F, Change<R>, Buffer, SubscriptionResponse<R>> {
  return (context) => {
    const rows = new RowCodec(join, context);
    const store = context.store(join.subscriptions);
    return {
      process: ({ key, value: { newValue, isLatest }, timestamp, headers }) => {
        if (isLatest === false) return context.drop(because.olderVersion);
        const from = rows.storeKey(key);
        const to = afterPrefix(from);
        for (const { key: stored, value } of store.range({ from, to })) {
          // A range includes its end, which belongs to the next foreign key.
          if (stored.equals(to)) return;
          const { hash, partition, leftKey } = value;
          context.forward({ key: leftKey, value: { hash, partition, right: newValue }, timestamp, headers });
        }
      },
    };
  };
}

/**
 * Runs in the left task. Joins a response with its row. `children` names the nodes that receive results and
 * subscriptions.
 *
 * An inner join receives no response for a missing right row, unless the foreign key has just changed. A stale response
 * may therefore be the only sign that a result must be deleted. Java drops such a response and keeps the old result.
 * Here, the row subscribes again.
 */
export function resolveResponses<K, L, F, R, Result>(
  join: ForeignKeyJoin<K, L, F, R, Result>,
  children: { readonly result: string; readonly retry: string },
): ProcessorSupplier<K, SubscriptionResponse<R>, K | F, Result | Subscription | null> {
  return (context) => {
    const rows = new RowCodec(join, context);
    const read = join.left.reader.open(context, 'forwarded');
    return {
      process: (record) => {
        const { key, value: response } = record;
        const row = read(key);
        const left = row?.value ?? null;
        if (left === null ? response.hash === null : response.hash?.equals(rows.hash(left))) {
          const isMissing = left === null || (response.right === null && !join.isLeft);
          const result = isMissing ? null : resultOf(join.joiner(left, response.right, key));
          return context.forward(withValue(record, result), children.result);
        }
        context.drop(because.staleResponse);
        if (join.isLeft || response.right !== null) return;
        const foreignKey = rows.foreignKey(key, left);
        if (row === undefined || foreignKey === null) return context.forward(withValue(record, null), children.result);
        const value: Subscription = { ...rows.subscriber(key, row.value), instruction: 'respond' };
        // A value whose bytes differ each time it is serialized would resubscribe forever.
        if (!value.hash?.equals(rows.hash((read(key) ?? row).value)))
          throw new TypeError(
            'the left value of a foreign-key join must serialize to the same bytes each time it is read',
          );
        const timestamp = Math.max(record.timestamp, row.timestamp);
        context.forward({ key: foreignKey, value, timestamp, headers: record.headers }, children.retry);
      },
    };
  };
}

/** Computes keys and hashes from rows. */
class RowCodec<K, L, F, R, Result> {
  readonly #join: ForeignKeyJoin<K, L, F, R, Result>;
  readonly #topic: string;
  readonly #partition: number;

  constructor(join: ForeignKeyJoin<K, L, F, R, Result>, { applicationId, taskId }: ProcessorContext) {
    this.#join = join;
    this.#topic = `${applicationId}-${join.topic}`;
    this.#partition = Number(taskId.split('_')[1]);
  }

  foreignKey(key: K, value: L | null): F | null {
    return value === null ? null : resultOf(this.#join.foreignKey({ key, value }));
  }

  subscriber(key: K, value: L | null): Omit<Subscription, 'instruction'> {
    const leftKey = this.#bytes(this.#join.left.key, key, 'pk');
    return { hash: value === null ? null : this.hash(value), leftKey, partition: this.#partition };
  }

  hash(value: L): Buffer {
    return murmur3(this.#bytes(this.#join.left.value, value, 'vh'));
  }

  storeKey(foreignKey: F, leftKey?: Buffer): Buffer {
    return subscriptionKey(this.#bytes(this.#join.right.key, foreignKey, 'fk'), leftKey);
  }

  /**
   * Serdes that use a schema registry need a separate topic name for each type. The suffixes are the same as in Java.
   */
  #bytes<T>(serde: SerdeOf<T>, content: T, suffix: 'pk' | 'fk' | 'vh'): Buffer {
    const part = suffix === 'vh' ? 'value' : 'key';
    return (
      toBytes(serde, content as never, { topic: `${this.#topic}-${suffix}`, part, headers: [] }) ?? Buffer.alloc(0)
    );
  }
}

/** Returns the first key after all keys with this prefix. The prefix starts with a length, so not all bytes are 255. */
function afterPrefix(prefix: Buffer): Buffer {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  return Buffer.concat([prefix.subarray(0, last), Buffer.of(prefix.readUInt8(last) + 1)]);
}
