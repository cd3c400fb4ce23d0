import type { Connector } from '../../api/connector.ts';
import type { BuiltIn } from '../../api/plugin.ts';

export const postgresConnectors: readonly BuiltIn<Connector>[] = [
  {
    name: 'PostgresSource',
    aliases: ['io.debezium.connector.postgresql.PostgresConnector'],
    load: async () => (await import('./source.ts')).PostgresSource,
  },
];
