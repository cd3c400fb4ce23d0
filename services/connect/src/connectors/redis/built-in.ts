import type { Connector } from '../../api/connector.ts';
import type { BuiltIn } from '../../api/plugin.ts';

export const redisConnectors: readonly BuiltIn<Connector>[] = [
  {
    name: 'RedisSink',
    aliases: ['com.redis.kafka.connect.RedisSinkConnector'],
    load: async () => (await import('./redis-sink.ts')).RedisSink,
  },
  {
    name: 'RedisStreamSource',
    aliases: ['com.redis.kafka.connect.RedisStreamSourceConnector'],
    load: async () => (await import('./stream-source.ts')).RedisStreamSource,
  },
];
