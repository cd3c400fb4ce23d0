/** One instance of the application, as a process that is controlled over the IPC channel. */

import { Streams, StreamsBuilder, type StreamsOptions, serdes, type Topology, windows } from '@naru/streams';
import { serveRequests } from '../../../harness/faults/agent.ts';
import { decodeValue } from '../value.ts';
import { amountOf, keysOf, streamsTopics, windowKey, windowMs } from './streams-history.ts';

export type InstanceRequest =
  /** Responds when the application has closed. Fails with the error that stopped the application. */
  | { readonly id: number; readonly command: 'run'; readonly topic: string; readonly options: StreamsOptions }
  | { readonly id: number; readonly command: 'close' };

/** `started` means that the instance has joined the group. `working` means that it is updating its stores. */
export interface InstanceMessage {
  readonly event: 'started' | 'working';
}

const reportEveryMs = 50;
let reportedMs = 0;
let application: Streams | undefined;

function report(event: InstanceMessage['event']): void {
  if (event === 'working' && performance.now() - reportedMs < reportEveryMs) return;
  reportedMs = performance.now();
  process.send?.({ event } satisfies InstanceMessage);
}

function topologyOf(topic: string): Topology {
  const numbers = { key: serdes.string(), value: serdes.long() };
  const builder = new StreamsBuilder();
  const grouped = builder
    .stream(topic, { key: serdes.nullable(serdes.string()), value: serdes.string() })
    .flatMap(({ value }) => {
      const sequence = decodeValue(Buffer.from(value))?.sequence;
      if (sequence === undefined) throw new Error(`a torn record: ${value}`);
      return keysOf(sequence).map((key) => ({ key, value: BigInt(amountOf(sequence)) }));
    })
    .repartition({ ...numbers, name: 'by-key' })
    .peek(() => report('working'))
    .groupByKey();
  grouped.count({ store: 'counts' }).toStream().to(streamsTopics.counts, numbers);
  grouped
    // No record is late, so the sums do not depend on the order in which partitions are read.
    .windowedBy(windows.tumbling({ size: windowMs, grace: '1h' }))
    .aggregate(
      () => 0n,
      (sum, { value }) => sum + value,
      { ...numbers, store: 'sums' },
    )
    .toStream()
    .selectKey(({ key }) => windowKey(key.key, key.window.start))
    .to(streamsTopics.sums, numbers);
  return builder.build();
}

function log(...parts: readonly unknown[]): void {
  console.error(new Date().toISOString(), process.pid, ...parts);
}

async function handle(request: InstanceRequest): Promise<void> {
  if (request.command === 'close') return application?.close();
  application = new Streams(topologyOf(request.topic), request.options);
  application.on('state', (state) => log(state));
  application.on('tasks', (tasks) => log(JSON.stringify(tasks)));
  await application.start();
  report('started');
  await application.ended();
}

serveRequests((request: InstanceRequest) =>
  handle(request).catch((error: Error) => {
    log(error);
    throw error;
  }),
);
