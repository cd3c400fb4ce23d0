import { type SourceConnector, source } from '../../api/connector.ts';
import { encodeKey, encodeValue, ensureInternalTopic } from './internal-topics.ts';
import { aliasSettings, byteConverters, replicas, seconds } from './settings.ts';

const topic = 'heartbeats';

/** Writes the heartbeats of MirrorMaker 2 to the worker's cluster. */
export const MirrorHeartbeat: SourceConnector = source({
  config: {
    ...aliasSettings,
    topics: {
      type: 'list',
      doc: 'Has no effect. It is accepted so that the connectors of a mirror can share settings.',
    },
    'emit.heartbeats.enabled': { type: 'boolean', default: true, doc: 'Whether heartbeats are written.' },
    'emit.heartbeats.interval.seconds': { ...seconds, default: 1, doc: 'The time between two heartbeats.' },
    'heartbeats.topic.replication.factor': { ...replicas, doc: 'The replication factor of the topic heartbeats.' },
  },
  defaults: byteConverters,
  async *read({ config, client, clock }) {
    if (!config['emit.heartbeats.enabled']) return;
    await ensureInternalTopic(client.admin(), topic, config['heartbeats.topic.replication.factor']);
    const key = encodeKey(config['source.cluster.alias'], config['target.cluster.alias']);
    for (; ; await clock.sleep(config['emit.heartbeats.interval.seconds'] * 1_000)) {
      yield { topic, key, value: encodeValue(BigInt(clock.wallMs())) };
    }
  },
});
