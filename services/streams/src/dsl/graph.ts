import { TopologyError } from '../errors.ts';
import { checkFixedPartitions } from '../topology/copartitioning.ts';
import { hasRole } from '../topology/merged-updates.ts';
import type { ReadOptions } from '../topology/options.ts';
import { Topology } from '../topology/topology.ts';
import { mergeRepartitions } from './merge-repartitions.ts';
import type { Operator } from './operator.ts';
import type { BuildOptions } from './options.ts';
import { rejectGeneratedNames } from './required-names.ts';

/** The operators that the streams and tables of one builder have declared so far. */
export class Graph {
  /** Topics → the operator that reads them as a stream. */
  readonly sources = new Map<string, ReadOptions<never, never> & { readonly operator: Operator }>();
  /** Operator → the repartitioning that the joins of its records share. */
  readonly joinRepartitions = new Map<Operator, Operator>();
  /** Operator → its parents, in the order in which they are added to the topology. */
  readonly #parents = new Map<Operator, Set<Operator>>();
  readonly #copartitioned: (readonly Operator[])[] = [];
  readonly #generatedNames: string[] = [];
  #namesGiven = 0;

  /**
   * Returns the given name with the suffix, or generates a name. As in Java, every call consumes an index, so the same
   * program has the same operator and internal topic names in both languages.
   */
  nameOf(prefix: string, given?: string, suffix = ''): string {
    const generated = prefix + String(this.#namesGiven++).padStart(10, '0');
    if (given !== undefined) return given + suffix;
    this.#generatedNames.push(generated);
    return generated;
  }

  /** Returns the name of a store. Only a generated name consumes an index. */
  storeNameOf(prefix: string, given: string | undefined): string {
    return given ?? this.nameOf(`${prefix}STATE-STORE-`);
  }

  /** Adds an operator. An operator that is added again moves to the end. */
  add(operator: Operator, ...parents: readonly Operator[]): void {
    this.#checkSameBuilder(parents);
    const all = new Set([...(this.#parents.get(operator) ?? []), ...parents]);
    this.#parents.delete(operator);
    this.#parents.set(operator, all);
  }

  /** Declares that the inputs of these operators must be co-partitioned. */
  copartition(...operators: readonly Operator[]): void {
    this.#checkSameBuilder(operators);
    this.#copartitioned.push(operators);
  }

  /** Does not modify the graph, so it can be built again. */
  build({ optimize = false, requireNames = false }: BuildOptions): Topology {
    const topology = new Topology().addGeneratedNames(this.#generatedNames);
    const edges = optimize ? mergeRepartitions(this.#parents) : this.#parents;
    const waiting = new Map(edges);
    while (waiting.size > 0) {
      for (const [operator, parents] of waiting) {
        if ([...parents].some((parent) => waiting.has(parent))) continue;
        operator.addTo(
          topology,
          Array.from(parents, ({ name }) => name),
          { edges, optimize },
        );
        waiting.delete(operator);
        break;
      }
    }
    for (const group of this.#copartitioned) topology.copartition(...group.map(({ name }) => name));
    checkFixedPartitions(topology);
    if (requireNames) rejectGeneratedNames(topology);
    for (const node of topology.nodes) if (node.kind === 'processor') node.isBuiltIn = !hasRole(node, 'custom');
    return topology;
  }

  #checkSameBuilder(operators: readonly Operator[]): void {
    const foreign = operators.find((operator) => !this.#parents.has(operator));
    if (foreign !== undefined)
      throw new TopologyError(
        `${foreign.name} belongs to another StreamsBuilder: declare both sides with the same one`,
      );
  }
}
