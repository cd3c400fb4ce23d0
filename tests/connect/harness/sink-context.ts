import { setTimeout } from 'node:timers/promises';
import { defineConfig, type Settings } from '@naru/config';
import type { Connector, Properties } from '@naru/connect';
import { silentLogger } from '@naru/observability';

/** The context of a sink's task that runs without a worker. It discards logs, warnings and refused records. */
export function contextOf(connector: Connector, properties: Properties, signal: AbortSignal): never {
  const sleep = (ms: number): Promise<void> => setTimeout(ms, undefined, { signal });
  return {
    ...{ properties, signal, connector: 'probe', task: 0, taskCount: 1, gauge() {}, requestCommit() {} },
    config: defineConfig(connector.config as Settings).parse(properties),
    log: silentLogger,
    clock: { wallMs: Date.now, monotonicMs: Date.now, sleep, yield() {} },
    warnings: { async raise() {}, async clear() {}, reportGap() {}, clearGap() {}, list: async () => [] },
    errors: { report() {}, async flush() {} },
  } as never;
}
