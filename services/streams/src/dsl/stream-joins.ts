import { TopologyError } from '../errors.ts';
import { joinStreams, type StreamJoin, storeInJoinWindow } from '../operators/join-streams.ts';
import type { Joiner } from '../operators/joins.ts';
import { joinWithItself } from '../operators/self-join.ts';
import { passThrough } from '../operators/stateless.ts';
import { joinLifetimeOf, retentionOf } from '../operators/window-lifetime.ts';
import type { JoinWindows } from '../operators/windows.ts';
import { checked } from '../option-checks.ts';
import type { SerdeOf } from '../serialization/serde-of.ts';
import { type JoinWindowStore, joinWindowStore, type OuterJoinStore, outerJoinStore } from '../stores/join-stores.ts';
import type { StoreSerdes } from '../stores/store-codec.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import { withRole } from '../topology/merged-updates.ts';
import type { Topology } from '../topology/topology.ts';
import type { Graph } from './graph.ts';
import { withLogging } from './materialization.ts';
import { type Build, type Operator, parentsOf } from './operator.ts';
import { completeSerdes, lazy } from './operators.ts';
import { grouped } from './option-names.ts';
import type { Logged, Named, TopicSerdes } from './options.ts';
import type { KnownSerdes, StreamOrigin } from './origins.ts';
import { partitionedForJoin } from './repartitioning.ts';

/** Options of a stream-stream join. */
export interface StreamJoined<K, L, R> extends Named, Logged, TopicSerdes<K, L> {
  /** The maximum time difference between joined records, from `windows.join(…)`. */
  readonly windows: JoinWindows;
  /** The serde of the right side's values. `value` applies to the left side. */
  readonly otherValue?: SerdeOf<NonNullable<R>> | undefined;
  /** The prefix of the names of both stores. Default: a generated name. */
  readonly store?: string | undefined;
}

/** The sides whose unmatched records are joined with null. */
export type OuterSides = 'none' | 'left' | 'both';

/** Joins two streams. A stream whose key may have changed is repartitioned first. */
export function joinedStreams<K, L, R, Result>(
  given: readonly [StreamOrigin<K, L>, StreamOrigin<K, R>],
  joiner: Joiner<K, L | null, R | null, Result>,
  outer: OuterSides,
  options: StreamJoined<K, L, R>,
): StreamOrigin<K, Result> {
  const { name, windows } = checked('a join of two streams', options, [
    ...grouped,
    'windows',
    'otherValue',
    'store',
    'logging',
  ]);
  if (windows === undefined) throw new TopologyError("a join of two streams needs the option 'windows'");
  const [{ graph }] = given;
  const key = (options.key ?? given[0].key ?? given[1].key) as KnownSerdes<K, L>['key'];
  const [leftValue, rightValue] = [options.value ?? given[0].value, options.otherValue ?? given[1].value];
  const left = partitionedForJoin({ ...given[0], key, value: leftValue } as StreamOrigin<K, L>, name && `${name}-left`);
  const right = partitionedForJoin(
    { ...given[1], key, value: rightValue } as StreamOrigin<K, R>,
    name && `${name}-right`,
  );
  const names = namesOf(graph, outer, options);
  const stores = lazy(() => storesOf(left, right, names, options));
  const needsOneStore = ({ optimize, edges }: Build): boolean =>
    optimize && outer === 'none' && parentsOf(edges, operator).length === 1;
  const keeper = (keep: string, side: 'left' | 'right'): Operator => ({
    name: keep,
    addTo: (topology, parents, build) => {
      if (side === 'right' && needsOneStore(build)) return;
      const store = stores()[side];
      topology.addProcessor(keep, { parents, stores: [store] }, withRole('interleaves', storeInJoinWindow(store)));
    },
  });
  const operator: Operator = {
    name: names.merger,
    joinsNullKeys: outer !== 'none',
    addTo: (topology, _, build) => {
      if (!needsOneStore(build)) return addSides(topology, names, stores(), { windows, joiner }, outer);
      const processor = joinWithItself(stores().left, windows, joiner as Joiner<K, L | R, L | R, Result>);
      topology.addProcessor(names.merger, { parents: [names.keepLeft], stores: [stores().left] }, processor);
    },
  };
  graph.add(keeper(names.keepLeft, 'left'), left.operator);
  graph.add(keeper(names.keepRight, 'right'), right.operator);
  graph.add(operator, left.operator, right.operator);
  graph.copartition(operator);
  return { graph, operator, key, value: undefined, isRekeyed: false };
}

type Names = ReturnType<typeof namesOf>;

interface JoinStores<K, L, R> {
  readonly left: StoreDefinition<string, JoinWindowStore<K, L | R>>;
  readonly right: StoreDefinition<string, JoinWindowStore<K, L | R>>;
  readonly unmatched: StoreDefinition<string, OuterJoinStore<K, L, R>>;
}

function storesOf<K, L, R>(
  left: KnownSerdes<K, L>,
  right: KnownSerdes<K, R>,
  names: Names,
  options: StreamJoined<K, L, R>,
): JoinStores<K, L, R> {
  const { grace } = options.windows;
  const ofLeft = completeSerdes(`Store ${names.leftStore}`, left);
  const ofRight = completeSerdes(`Store ${names.rightStore}`, right);
  const retention = retentionOf(joinLifetimeOf(options.windows));
  const storeOf = <V>(name: string, serdes: StoreSerdes<K, V>): StoreDefinition<string, JoinWindowStore<K, V>> =>
    withLogging(joinWindowStore(name, serdes, retention), options);
  return {
    left: { ...storeOf(names.leftStore, ofLeft), timing: { grace } },
    right: storeOf(names.rightStore, ofRight),
    unmatched: withLogging(
      outerJoinStore(names.outerJoinStore, { key: ofLeft.key, left: ofLeft.value, right: ofRight.value }),
      options,
    ),
  };
}

/** Adds a processor for each side that reads the store of the other side, and merges their results. */
function addSides<K, L, R, Result>(
  topology: Topology,
  names: Names,
  stores: JoinStores<K, L, R>,
  rules: Pick<StreamJoin<K, L, R, Result>, 'windows' | 'joiner'>,
  outer: OuterSides,
): void {
  const shared = outer === 'none' ? [] : [stores.unmatched];
  const join = { ...rules, unmatched: shared[0] };
  const ofLeft = joinStreams({ ...join, side: 'left', otherStore: stores.right, isOuter: outer !== 'none' });
  const ofRight = joinStreams({ ...join, side: 'right', otherStore: stores.left, isOuter: outer === 'both' });
  topology
    .addProcessor(names.left, { parents: [names.keepLeft], stores: [stores.right, ...shared] }, ofLeft)
    .addProcessor(names.right, { parents: [names.keepRight], stores: [stores.left, ...shared] }, ofRight)
    .addProcessor(names.merger, { parents: [names.left, names.right] }, passThrough);
}

/** Returns the names of operators and stores. Store names use the generated indexes even if the operators are named. */
function namesOf<K, L, R>(graph: Graph, outer: OuterSides, { name, store }: StreamJoined<K, L, R>) {
  const [ofLeft, ofRight] = [
    outer === 'both' ? '-outer-this-join' : '-this-join',
    outer === 'none' ? '-other-join' : '-outer-other-join',
  ];
  const keepLeft = graph.nameOf('KSTREAM-WINDOWED-', name, '-this-windowed');
  const keepRight = graph.nameOf('KSTREAM-WINDOWED-', name, '-other-windowed');
  const left = graph.nameOf(outer === 'both' ? 'KSTREAM-OUTERTHIS-' : 'KSTREAM-JOINTHIS-');
  const right = graph.nameOf(outer === 'none' ? 'KSTREAM-JOINOTHER-' : 'KSTREAM-OUTEROTHER-');
  const shared = outer === 'both' ? '-outer-shared-join' : '-left-shared-join';
  return {
    keepLeft,
    keepRight,
    left: name === undefined ? left : name + ofLeft,
    right: name === undefined ? right : name + ofRight,
    merger: graph.nameOf('KSTREAM-MERGE-', name, '-merge'),
    leftStore: `${store === undefined ? left : store + ofLeft}-store`,
    rightStore: `${store === undefined ? right : store + ofRight}-store`,
    outerJoinStore: `${store === undefined ? `KSTREAM-OUTERSHARED-${left.slice(-10)}` : store + shared}-store`,
  };
}
