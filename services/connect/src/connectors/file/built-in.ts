import type { Connector } from '../../api/connector.ts';
import type { BuiltIn } from '../../api/plugin.ts';

export const fileConnectors: readonly BuiltIn<Connector>[] = [
  {
    name: 'FileStreamSource',
    aliases: ['org.apache.kafka.connect.file.FileStreamSourceConnector'],
    load: async () => (await import('./file-source.ts')).FileStreamSource,
  },
  {
    name: 'FileStreamSink',
    aliases: ['org.apache.kafka.connect.file.FileStreamSinkConnector'],
    load: async () => (await import('./file-sink.ts')).FileStreamSink,
  },
  { name: 'DirectorySource', aliases: [], load: async () => (await import('./directory-source.ts')).DirectorySource },
];
