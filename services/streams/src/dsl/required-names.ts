import { TopologyError } from '../errors.ts';
import type { Topology } from '../topology/topology.ts';

/** Throws if a store or internal topic has a generated name. The first lines of the message are the same as in Java. */
export function rejectGeneratedNames(topology: Topology): void {
  const isGenerated = (name: string): boolean => topology.isGenerated(name);
  const stores = [...topology.stores.keys()].filter(isGenerated);
  const logged = stores.filter((store) => topology.changelogOf(store, '')?.isSource === false);
  const lines = Object.entries({
    'changelog topic': logged.map((store) => `${store}-changelog`),
    'state store': stores,
    'repartition topic': [...topology.internalTopics].filter(isGenerated),
  })
    .filter(([, names]) => names.length > 0)
    .map(([kind, names]) => `Following ${kind}(s) has not been named: ${names.join(', ')}\n`);
  if (lines.length > 0)
    throw new TopologyError(
      `${lines.join('')}Give their operators the options 'store' and 'name'; describe() shows them.`,
    );
}
