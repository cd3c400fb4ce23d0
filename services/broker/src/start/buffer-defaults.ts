import { bufferBytes, type Heap } from '@naru/runtime';
import type { BrokerConfig } from '../config/broker-config.ts';

const buffers = [
  ['queued.max.request.bytes', 'requests'],
  ['queued.max.response.bytes', 'responses'],
  ['log.memory.bytes', 'recentBatches'],
  ['log.cleaner.dedupe.buffer.size', 'cleaner'],
] as const;

/** Lowers the defaults of the buffers to what the container or host has room for. They change with its limit. */
export function withFittingBuffers(config: BrokerConfig, heap: Heap | undefined): BrokerConfig {
  const fitted = buffers
    .filter(([name]) => !config.givenSettings.has(name))
    .map(([name, buffer]) => [name, { get: () => bufferBytes(heap, buffer, config[name]) }]);
  return Object.defineProperties({ ...config }, Object.fromEntries(fitted));
}

/**
 * The memory for deferred appends. They keep whole fetch responses, of which the default of `log.memory.bytes` holds
 * only three, so they get twice that default where the process has room.
 */
export function deferredBytesMaxOf(config: BrokerConfig, heap: Heap | undefined): number {
  const bytes = config['log.memory.bytes'];
  return config.givenSettings.has('log.memory.bytes') ? bytes : bufferBytes(heap, 'recentBatches', 2 * bytes);
}
