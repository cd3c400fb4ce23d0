/** The module of a multithreaded application. It records which thread processed each key. */
import { threadId } from 'node:worker_threads';
import { type Failure, StreamsBuilder, serdes, type Topology } from '@naru/streams';

export default function build(): Topology {
  const builder = new StreamsBuilder();
  builder
    .stream('visits', { key: serdes.string(), value: serdes.string() })
    .mapValues((value) => `${JSON.parse(value)} in thread ${threadId}`, { name: 'parse' })
    .toTable({ store: 'last', value: serdes.string() });
  return builder.build();
}

export function onProcessingError({ record }: Failure): 'skip' | 'fail' {
  return record?.value === 'harmless' ? 'skip' : 'fail';
}
