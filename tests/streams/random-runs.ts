import fc from 'fast-check';
import type { Topology } from '../../services/streams/src/index.ts';

/**
 * Few keys, values and timestamps, so that they collide. Values are also valid keys, for operators that rekey by value.
 */
const key = fc.constantFrom('1', '2', '3', '∅');
const value = fc.constantFrom('1', '2', '3', '7', '9', '∅');
const time = fc.nat({ max: 50 });

/** Draws inputs for the topics that a topology reads. */
export function randomRuns(name: string, topology: Topology, count: number, seed: number): string {
  const topics = [...topology.nodes, ...topology.globals.flatMap(({ nodes }) => nodes)].flatMap((node) =>
    node.kind === 'source' && Array.isArray(node.topics) ? node.topics : [],
  );
  const topic = fc.constantFrom(...topics.filter((one) => !topology.internalTopics.has(one)));
  const input = fc.tuple(topic, key, value, time).map((parts) => `> ${parts[0]} ${parts[1]}=${parts[2]}@${parts[3]}`);
  const runs = fc.sample(fc.array(input, { minLength: 16, maxLength: 16 }), { numRuns: count, seed });
  return runs.map((inputs) => `topology ${name}\n${inputs.join('\n')}\n`).join('');
}
