import type { Connector } from '../../api/connector.ts';
import type { BuiltIn } from '../../api/plugin.ts';

export const bulkConnectors: readonly BuiltIn<Connector>[] = [
  {
    name: 'S3Sink',
    aliases: ['io.confluent.connect.s3.S3SinkConnector'],
    load: async () => (await import('./s3.ts')).S3Sink,
  },
  {
    name: 'HdfsSink',
    aliases: ['io.confluent.connect.hdfs.HdfsSinkConnector', 'io.confluent.connect.hdfs3.Hdfs3SinkConnector'],
    load: async () => (await import('./hdfs.ts')).HdfsSink,
  },
];
