import { joinStreams, keepForPartners } from '../operators/join-streams.ts';
import type { Joiner } from '../operators/joins.ts';
import { passThrough } from '../operators/stateless.ts';
import type { JoinWindows } from '../operators/windows.ts';
import type { SerdeOf } from '../serialization/serde-of.ts';
import { lonely, type PartnerStore, partners } from '../state/join-stores.ts';
import type { StoreDefinition } from '../state/store-definition.ts';
import type { Graph, Operator } from './graph.ts';
import { completeSerdes, lazy, repartition } from './operators.ts';
import type { Named, Serdes } from './options.ts';
import type { KnownSerdes, Origin, StreamOrigin } from './origins.ts';

/** Options of joins of two streams. */
export interface StreamJoined<K, L, R> extends Named, Serdes<K, L> {
  /** How far the records may be apart: `windows.join(…)`. */
  readonly windows: JoinWindows;
  /** Serde of the values on the right side; `value` is that of the left side. */
  readonly otherValue?: SerdeOf<NonNullable<R>> | undefined;
  /** The names of both stores begin with it; default: a number. */
  readonly store?: string | undefined;
}

/** Which records without a partner are joined with null. */
export type OuterSides = 'none' | 'left' | 'both';

/** Joins two streams. Both are partitioned by their key first, if it may have changed. */
export function joinedStreams<K, L, R, Result>(
  given: readonly [StreamOrigin<K, L>, StreamOrigin<K, R>],
  joiner: Joiner<K, L | null, R | null, Result>,
  outer: OuterSides,
  options: StreamJoined<K, L, R>,
): StreamOrigin<K, Result> {
  const { name, windows } = options;
  const [{ graph }] = given;
  const key = (options.key ?? given[0].key ?? given[1].key) as KnownSerdes<K, L>['key'];
  const [leftValue, rightValue] = [options.value ?? given[0].value, options.otherValue ?? given[1].value];
  const left = partitioned({ ...given[0], key, value: leftValue as KnownSerdes<K, L>['value'] }, name, '-left');
  const right = partitioned({ ...given[1], key, value: rightValue as KnownSerdes<K, R>['value'] }, name, '-right');
  const names = namesOf(graph, outer, options);
  const retention = windows.before + windows.after + windows.grace;
  const leftStore = lazy(() => partners(names.leftStore, completeSerdes(`Store ${names.leftStore}`, left), retention));
  const rightStore = lazy(() =>
    partners(names.rightStore, completeSerdes(`Store ${names.rightStore}`, right), retention),
  );
  const lonelyStore = lazy(() => {
    const { key: keys, value } = completeSerdes(`Store ${names.lonelyStore}`, left);
    const { value: other } = completeSerdes(`Store ${names.lonelyStore}`, right);
    return lonely(names.lonelyStore, { key: keys, left: value, right: other });
  });
  const keep = <V>(
    side: Origin<K, V>,
    keeper: string,
    store: () => StoreDefinition<string, PartnerStore<K, V>>,
  ): void =>
    graph.add(
      {
        name: keeper,
        addTo: (topology, parents) =>
          topology.addProcessor(keeper, { parents, stores: [store()] }, keepForPartners(store())),
      },
      side.operator,
    );
  keep(left, names.keepLeft, leftStore);
  keep(right, names.keepRight, rightStore);
  const operator: Operator = {
    name: names.merger,
    joinsNullKeys: outer !== 'none',
    addTo: (topology) => {
      const shared = outer === 'none' ? undefined : lonelyStore();
      const join = { windows, joiner, lonely: shared };
      const stores = shared === undefined ? [] : [shared];
      const ofLeft = joinStreams({ ...join, side: 'left', partners: rightStore() as never, isOuter: outer !== 'none' });
      const ofRight = joinStreams({
        ...join,
        side: 'right',
        partners: leftStore() as never,
        isOuter: outer === 'both',
      });
      topology
        .addProcessor(names.left, { parents: [names.keepLeft], stores: [rightStore(), ...stores] }, ofLeft)
        .addProcessor(names.right, { parents: [names.keepRight], stores: [leftStore(), ...stores] }, ofRight)
        .addProcessor(names.merger, { parents: [names.left, names.right] }, passThrough);
    },
  };
  graph.add(operator, left.operator, right.operator);
  graph.copartition(left.operator, right.operator);
  return { graph, operator, key, value: undefined, isRekeyed: false };
}

/** The names of operators and stores. The stores are called after the numbers, even if the operators have names. */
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
    lonelyStore: `${store === undefined ? `KSTREAM-OUTERSHARED-${left.slice(-10)}` : store + shared}-store`,
  };
}

function partitioned<K, V>(side: StreamOrigin<K, V>, name: string | undefined, suffix: string): StreamOrigin<K, V> {
  const { graph, operator: parent, isRekeyed, key, value } = side;
  if (!isRekeyed) return side;
  const operator = repartition(graph, { topic: name === undefined ? parent.name : name + suffix, key, value });
  graph.add(operator, parent);
  return { ...side, operator };
}
