import { type Serde, serdes } from '@naru/client';
import { TopologyError } from '../errors.ts';
import {
  type ForeignKeyJoin,
  keepSubscriptions,
  notifySubscribers,
  resolveResponses,
  respondToSubscription,
  subscribe,
} from '../operators/foreign-key-join.ts';
import type { Joiner } from '../operators/joins.ts';
import type { KeyValue } from '../operators/stateless.ts';
import { tableSource } from '../operators/table.ts';
import { responseSerde, type SubscriptionResponse, subscriptionSerde } from '../serialization/subscription-serdes.ts';
import { keyValue } from '../stores/key-value-store.ts';
import type { SinkTopic, StreamPartitioner } from '../topology/node.ts';
import type { Topology } from '../topology/topology.ts';
import type { Graph } from './graph.ts';
import { isVersioned, storedTable } from './materialization.ts';
import type { Operator } from './operator.ts';
import { completeSerdes } from './operators.ts';
import type { Stored } from './options.ts';
import type { KnownSerdes, TableOrigin } from './origins.ts';
import { joinWindowings } from './windowing.ts';

/** Options of a foreign-key join of tables. The serdes and the store apply to the result. */
export interface ForeignKeyJoined<K, V, F, Result> extends Stored<K, Result> {
  /** Returns the key of the row in the other table, or null or undefined if there is none. */
  foreignKey(row: KeyValue<K, V>): NoInfer<F> | null | undefined;
  /** Returns the partition of a key in the other table. Required if its topic does not use the default partitioner. */
  readonly otherPartitioner?: ((key: F, sink: SinkTopic) => number | undefined) | undefined;
}

export function joinedByForeignKey<K, L, F, R, Result>(
  left: TableOrigin<K, L>,
  right: TableOrigin<F, R>,
  joiner: Joiner<K, L, R | null, Result>,
  isLeft: boolean,
  options: ForeignKeyJoined<K, L, F, Result>,
): TableOrigin<K, Result> {
  const { graph } = left;
  const { foreignKey, otherPartitioner } = options;
  const names = namesOf(graph, options.name);
  if (typeof foreignKey !== 'function')
    throw new TopologyError(`The foreignKey of ${names.result} must be a function, such as ({ value }) => value.id`);
  left.table.sendOldValues(true);
  right.table.sendOldValues(true);
  // The sides are in different tasks, so neither knows the progress of the other.
  for (const side of [left, right]) joinWindowings(side.windowing, undefined);
  const [leftReader, rightReader] = [left.table.reader(), right.table.reader()];
  const known = { key: options.key ?? left.key, value: options.value } as KnownSerdes<K, Result>;
  const store = graph.storeNameOf('KTABLE-FK-JOIN-OUTPUT-', options.store);
  const table = storedTable(store, known, options, options.store !== undefined);
  const partitioner: StreamPartitioner<F, unknown> | undefined =
    otherPartitioner && (({ key }, sink) => (key === null ? undefined : otherPartitioner(key, sink)));
  const operator: Operator = {
    name: names.result,
    addTo: (topology) => {
      const join = {
        left: { reader: leftReader, ...completeSerdes(left.operator.name, left) },
        right: { reader: rightReader, ...completeSerdes(right.operator.name, right) },
        foreignKey: (row: KeyValue<K, L>) => foreignKey(row) ?? null,
        joiner,
        isLeft,
        topic: names.subscriptionTopic,
        subscriptions: keyValue(names.store, { key: serdes.bytes(), value: subscriptionSerde }),
      };
      addNodes(topology, join, { ...names, left: left.operator.name, right: right.operator.name }, partitioner);
      topology.addProcessor(names.result, { parents: [names.resolve], stores: table.stores() }, tableSource(table));
    },
  };
  graph.add(operator, left.operator, right.operator);
  return { graph, operator, ...known, table, isVersioned: isVersioned(options) };
}

/** Adds the nodes that send subscriptions from the left table to the right table, and responses back. */
function addNodes<K, L, F, R, Result>(
  topology: Topology,
  join: ForeignKeyJoin<K, L, F, R, Result>,
  names: ReturnType<typeof namesOf> & { readonly left: string; readonly right: string },
  partitioner: StreamPartitioner<F, unknown> | undefined,
): void {
  const { left, right } = join;
  const { subscriptionTopic, responseTopic } = names;
  const stores = [join.subscriptions];
  const subscriptions = { key: right.key, value: subscriptionSerde };
  const toRight = { topic: subscriptionTopic, ...subscriptions, partitioner };
  const responses: Serde<SubscriptionResponse<R>> = responseSerde(right.value);
  const children = { result: names.result, retry: `${names.resolve}-retry` };
  topology
    .addInternalTopic(subscriptionTopic)
    .addInternalTopic(responseTopic)
    .addProcessor(names.subscribe, { parents: [names.left] }, subscribe(join))
    .addSink(names.subscriptionSink, { ...toRight, parents: [names.subscribe] })
    .addSource(names.subscriptionSource, { topics: [subscriptionTopic], ...subscriptions })
    .addProcessor(names.keep, { parents: [names.subscriptionSource], stores }, keepSubscriptions(join))
    .addProcessor(
      names.respond,
      { parents: [names.keep], stores: right.reader.stores() },
      respondToSubscription(right.reader),
    )
    .addProcessor(names.notify, { parents: [names.right], stores }, notifySubscribers(join))
    .addSink(names.responseSink, {
      topic: responseTopic,
      parents: [names.respond, names.notify],
      key: serdes.bytes(),
      value: responses,
      partitioner: ({ value }) => value.partition,
    })
    .addSource(names.responseSource, { topics: [responseTopic], key: left.key, value: responses })
    .addProcessor(
      names.resolve,
      { parents: [names.responseSource], stores: left.reader.stores() },
      resolveResponses(join, children),
    )
    .copartition(names.right, names.subscriptionSource)
    .copartition(names.left, names.responseSource);
  if (!join.isLeft) topology.addSink(children.retry, { ...toRight, parents: [names.resolve], isDescribed: false });
}

/** Generates the names in the order in which Java assigns their indexes. */
function namesOf(graph: Graph, name: string | undefined) {
  const own = (kind: string, suffix: string): string => graph.nameOf(`KTABLE-FK-JOIN-${kind}-`, name, suffix);
  return {
    subscriptionTopic: `${own('SUBSCRIPTION-REGISTRATION', '-subscription-registration')}-topic`,
    subscribe: own('SUBSCRIPTION-REGISTRATION', '-subscription-registration-processor'),
    subscriptionSink: graph.nameOf('KTABLE-SINK-', name, '-subscription-registration-sink'),
    subscriptionSource: graph.nameOf('KTABLE-SOURCE-', name, '-subscription-registration-source'),
    store: own('SUBSCRIPTION-STATE-STORE', '-subscription-store'),
    keep: own('SUBSCRIPTION-PROCESSOR', '-subscription-receive'),
    respond: own('SUBSCRIPTION-PROCESSOR', '-subscription-join-foreign'),
    notify: own('SUBSCRIPTION-PROCESSOR', '-foreign-join-subscription'),
    responseTopic: `${own('SUBSCRIPTION-RESPONSE', '-subscription-response')}-topic`,
    responseSink: graph.nameOf('KTABLE-SINK-', name, '-subscription-response-sink'),
    responseSource: graph.nameOf('KTABLE-SOURCE-', name, '-subscription-response-source'),
    resolve: own('SUBSCRIPTION-RESPONSE-RESOLVER-PROCESSOR', '-subscription-response-resolver'),
    result: own('OUTPUT', '-result'),
  };
}
