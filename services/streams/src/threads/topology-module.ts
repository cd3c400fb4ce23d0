import type { ClientOptions } from '@naru/client';
import type { Settings } from '../application/settings.ts';
import { TopologyError } from '../errors.ts';
import type { ErrorHandlers } from '../tasks/failures.ts';
import { Topology } from '../topology/topology.ts';

/** A module that each thread loads. Functions cannot be sent to a thread, so options with functions are exports. */
export interface TopologyModule extends ErrorHandlers, Pick<ClientOptions, 'sasl'> {
  readonly default?: unknown;
}

const handlers = ['onDeserializationError', 'onProcessingError', 'onProductionError'] as const;

export async function topologyOf(url: string, { default: exported }: TopologyModule): Promise<Topology> {
  const topology = typeof exported === 'function' ? await exported() : exported;
  if (topology instanceof Topology) return topology;
  throw new TopologyError(
    `${url} must export a topology, or a function that builds it: export default () => builder.build()`,
  );
}

/** Merges the options that the module exports into the settings. */
export function withExports(settings: Settings, module: TopologyModule): Settings {
  const exported = handlers.flatMap((name) => (module[name] === undefined ? [] : [[name, module[name]]]));
  const client = module.sasl === undefined ? settings.client : { ...settings.client, sasl: module.sasl };
  return { ...settings, ...Object.fromEntries(exported), client };
}
