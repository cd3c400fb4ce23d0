import { Topology } from '../topology/topology.ts';

/** An operator as it was declared. `build()` makes one or more nodes of the topology from it. */
export interface Operator {
  /** Name of the node that its children follow. */
  readonly name: string;
  /** Adds the nodes. `parents`: names of the nodes that they follow. */
  readonly addTo: (topology: Topology, parents: readonly string[]) => void;
  /** Also joins records without a key: the operators before it have to pass them on. */
  readonly joinsNullKeys?: boolean;
}

/** What streams and tables of one builder have declared so far. */
export class Graph {
  /** Operator → its parents, in the order in which they are added to the topology. */
  readonly #parents = new Map<Operator, Set<Operator>>();
  readonly #copartitioned: (readonly Operator[])[] = [];
  #namesGiven = 0;

  /**
   * Returns the given name with the suffix, or else a new one. Every call uses up a number, as in Java: the other
   * names, and with them those of internal topics, are the same for the same program.
   */
  nameOf(prefix: string, given?: string, suffix = ''): string {
    const generated = prefix + String(this.#namesGiven++).padStart(10, '0');
    return given === undefined ? generated : given + suffix;
  }

  /** The name of a store. Only a generated one uses up a number. */
  storeNameOf(prefix: string, given: string | undefined): string {
    return given ?? this.nameOf(`${prefix}STATE-STORE-`);
  }

  /** Adds an operator. One that is added again moves behind all others. */
  add(operator: Operator, ...parents: readonly Operator[]): void {
    const all = new Set([...(this.#parents.get(operator) ?? []), ...parents]);
    this.#parents.delete(operator);
    this.#parents.set(operator, all);
  }

  /** The records of these operators meet by key. */
  copartition(...operators: readonly Operator[]): void {
    this.#copartitioned.push(operators);
  }

  /** Whether an operator that follows this one joins records without a key. */
  needsNullKeys(operator: Operator): boolean {
    return [...this.#parents].some(
      ([child, parents]) => parents.has(operator) && (child.joinsNullKeys === true || this.needsNullKeys(child)),
    );
  }

  build(): Topology {
    const topology = new Topology();
    const waiting = new Map(this.#parents);
    while (waiting.size > 0) {
      for (const [operator, parents] of waiting) {
        if ([...parents].some((parent) => waiting.has(parent))) continue;
        operator.addTo(
          topology,
          Array.from(parents, ({ name }) => name),
        );
        waiting.delete(operator);
        break;
      }
    }
    for (const group of this.#copartitioned) topology.copartition(...group.map(({ name }) => name));
    return topology;
  }
}
