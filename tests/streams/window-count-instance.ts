/**
 * An instance that counts the values of a topic in windows, for tests that kill it. Its argument is an `InstanceSetup`
 * as JSON. It prints its warnings, and `processing` after each 1,000 records of its input.
 */
import { pathToFileURL } from 'node:url';
import { silentLogger } from '../../services/client/src/logger.ts';
import type * as Library from '@naru/streams';

export interface InstanceSetup {
  /** The checkout whose Streams runs. */
  readonly root: string;
  readonly size: number;
  readonly grace: number;
  readonly options: Library.StreamsOptions;
}

const { root, size, grace, options }: InstanceSetup = JSON.parse(process.argv[2] as string);
const library: typeof Library = await import(pathToFileURL(`${root}/services/streams/src/index.ts`).href);
const text = { key: library.serdes.string(), value: library.serdes.string() };
const builder = new library.StreamsBuilder();
let count = 0;
builder
  .stream(`${options.applicationId}.in`, text)
  .peek(() => (++count % 1_000 === 0 ? console.log('processing') : undefined))
  .groupBy(({ value }) => value, text)
  .windowedBy(library.windows.tumbling({ size, grace }))
  .count()
  .suppress({ until: 'window-closes' })
  .toStream()
  .map(({ key, value }) => ({ key: `${key.key}@${key.window.start}`, value: String(value) }))
  .to(`${options.applicationId}.out`, text);

const logger = { ...silentLogger, warn: (_: object, message: string) => console.log(message) };
const app = new library.Streams(builder.build(), { ...options, logger });
app.on('tasks', ({ active, isRebalancing }) =>
  console.log(`tasks: ${isRebalancing ? 0 : active.length} ${app.health?.().status}`),
);
process.on('SIGTERM', () => void app.close());
await app.start();
await app.ended();
