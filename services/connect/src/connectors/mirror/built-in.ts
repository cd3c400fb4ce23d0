import type { Connector } from '../../api/connector.ts';
import type { BuiltIn } from '../../api/plugin.ts';

export const mirrorConnectors: readonly BuiltIn<Connector>[] = [
  {
    name: 'MirrorSource',
    aliases: ['org.apache.kafka.connect.mirror.MirrorSourceConnector'],
    load: async () => (await import('./mirror-source.ts')).MirrorSource,
  },
  {
    name: 'MirrorCheckpoint',
    aliases: ['org.apache.kafka.connect.mirror.MirrorCheckpointConnector'],
    load: async () => (await import('./mirror-checkpoint.ts')).MirrorCheckpoint,
  },
  {
    name: 'MirrorHeartbeat',
    aliases: ['org.apache.kafka.connect.mirror.MirrorHeartbeatConnector'],
    load: async () => (await import('./mirror-heartbeat.ts')).MirrorHeartbeat,
  },
];
