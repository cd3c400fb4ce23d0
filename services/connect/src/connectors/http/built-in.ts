import type { Connector } from '../../api/connector.ts';
import type { BuiltIn } from '../../api/plugin.ts';

export const httpConnectors: readonly BuiltIn<Connector>[] = [
  { name: 'HttpSink', aliases: [], load: async () => (await import('./http-sink.ts')).HttpSink },
  { name: 'HttpSource', aliases: [], load: async () => (await import('./http-source.ts')).HttpSource },
  { name: 'WebhookSource', aliases: [], load: async () => (await import('./webhook-source.ts')).WebhookSource },
];
