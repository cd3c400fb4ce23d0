/**
 * An instance that counts the values of a topic in windows, for tests that kill it. Its argument is an `InstanceSetup`
 * as JSON. It prints its warnings, and `processing` after each 1,000 records of its input.
 */

import { Streams, StreamsBuilder, type StreamsOptions, serdes, windows } from '@naru/streams';
import { silentLogger } from '../../services/client/src/logger.ts';

export interface InstanceSetup {
  readonly size: number;
  readonly grace: number;
  readonly options: StreamsOptions;
}

const { size, grace, options }: InstanceSetup = JSON.parse(process.argv[2] as string);
const text = { key: serdes.string(), value: serdes.string() };
const builder = new StreamsBuilder();
let count = 0;
builder
  .stream(`${options.applicationId}.in`, text)
  .peek(() => (++count % 1_000 === 0 ? console.log('processing') : undefined))
  .groupBy(({ value }) => value, text)
  .windowedBy(windows.tumbling({ size, grace }))
  .count()
  .suppress({ until: 'window-closes' })
  .toStream()
  .map(({ key, value }) => ({ key: `${key.key}@${key.window.start}`, value: String(value) }))
  .to(`${options.applicationId}.out`, text);

const logger = { ...silentLogger, warn: (_: object, message: string) => console.log(message) };
const app = new Streams(builder.build(), { ...options, logger });
app.on('tasks', ({ active, isRebalancing }) =>
  console.log(`tasks: ${isRebalancing ? 0 : active.length} ${app.health().status}`),
);
process.on('SIGTERM', () => void app.close());
await app.start();
await app.ended();
