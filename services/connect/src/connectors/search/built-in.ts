import type { Connector } from '../../api/connector.ts';
import type { BuiltIn } from '../../api/plugin.ts';

export const searchConnectors: readonly BuiltIn<Connector>[] = [
  {
    name: 'SearchSink',
    aliases: [
      'io.confluent.connect.elasticsearch.ElasticsearchSinkConnector',
      'io.aiven.kafka.connect.opensearch.OpensearchSinkConnector',
    ],
    load: async () => (await import('./search-sink.ts')).SearchSink,
  },
];
