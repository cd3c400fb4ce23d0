/** The module of a multithreaded application. It records which thread processed each key. */
import { BroadcastChannel, threadId } from 'node:worker_threads';
import { type Failure, StreamsBuilder, serdes, type Topology } from '@naru/streams';

export default function build(): Topology {
  const builder = new StreamsBuilder();
  builder
    .stream('visits', { key: serdes.string(), value: serdes.string() })
    .peek(({ value }) => value === 'blocking' && block())
    .mapValues((value) => `${JSON.parse(value)} in thread ${threadId}`, { name: 'parse' })
    .toTable({ store: 'last', value: serdes.string() });
  return builder.build();
}

export function onProcessingError({ record }: Failure): 'skip' | 'fail' {
  return record?.value === 'fatal' ? 'fail' : 'skip';
}

/** Blocks the thread until the test releases it, so that it receives no message in the meantime. */
function block(): void {
  const [channel, released] = [new BroadcastChannel('blocked'), new Int32Array(new SharedArrayBuffer(4))];
  channel.postMessage(released);
  Atomics.wait(released, 0, 0, 30_000);
  channel.close();
}
