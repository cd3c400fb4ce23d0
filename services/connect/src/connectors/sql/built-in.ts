import type { Connector } from '../../api/connector.ts';
import type { BuiltIn } from '../../api/plugin.ts';

export const sqlConnectors: readonly BuiltIn<Connector>[] = [
  {
    name: 'SqlSink',
    aliases: ['io.confluent.connect.jdbc.JdbcSinkConnector', 'io.debezium.connector.jdbc.JdbcSinkConnector'],
    load: async () => (await import('./sink/sink.ts')).SqlSink,
  },
  {
    name: 'SqlSource',
    aliases: ['io.confluent.connect.jdbc.JdbcSourceConnector'],
    load: async () => (await import('./source/source.ts')).SqlSource,
  },
];
