import { inspect } from 'node:util';
import { type Serde, StreamsBuilder, serdes, TopologyTestDriver } from '@naru/streams';

/** Every serde receives every input, so that its refusals are compared too. */
export interface SerdeInputs {
  readonly values: readonly unknown[];
  readonly bytes: readonly Buffer[];
}

const plain = ['string', 'short', 'integer', 'long', 'float', 'double', 'boolean', 'uuid', 'bytes', 'nothing'] as const;
const compared = {
  ...Object.fromEntries(plain.map((name) => [name, serdes[name]()])),
  utf16le: serdes.string('utf16le'),
  json: serdes.json(),
  'inexact json': serdes.json({ exact: false }),
  'json with bigints': serdes.json({ bigints: ['id'] }),
  timeWindowed: serdes.timeWindowed(serdes.string(), 10),
  sessionWindowed: serdes.sessionWindowed(serdes.string()),
} as Record<string, Serde<unknown>>;

export default function observe({ values, bytes }: SerdeInputs): Record<string, unknown> {
  const observed: Record<string, unknown> = {};
  const note = (action: string, input: unknown, get: () => unknown): void => {
    const key = `${action} ${inspect(input, { depth: null, compact: true, breakLength: Infinity })}`;
    try {
      observed[key] = [get()];
    } catch (error) {
      observed[key] = (error as Error).name;
    }
  };
  const context = { topic: 't', part: 'value' as const, headers: [] };
  for (const [name, serde] of Object.entries(compared)) {
    const write = (value: unknown): Buffer => Buffer.from(serde.serialize(value, context) ?? []);
    for (const value of values) {
      note(`${name} writes`, value, () => write(value));
      note(`${name} reads back`, value, () => serde.deserialize(write(value), context));
    }
    for (const each of bytes) note(`${name} reads`, each, () => serde.deserialize(each, context));
  }
  for (const value of values) {
    note('internal topics with the key', value, () => internalRecords(value, 1));
    note('internal topics with the value', value, () => internalRecords(1, value));
  }
  return observed;
}

/** In its own topics, Streams marks the types that JSON lacks. */
function internalRecords(key: unknown, value: unknown): unknown {
  const json = { key: serdes.json<object>(), value: serdes.json<object>() };
  const builder = new StreamsBuilder();
  builder
    .stream('in', json)
    .map(() => ({ key: key as object, value: value as object }))
    .toTable({ store: 'rows', ...json });
  const driver = new TopologyTestDriver(builder.build(), { applicationId: 'app' });
  try {
    driver.createInputTopic('in', json).pipeInput({ key: {}, value: {}, timestamp: 0 });
    const read = (topic: string): string[] =>
      Array.from(driver.createOutputTopic(topic).readRecords(), (record) => `${topic} ${record.key}=${record.value}`);
    return driver.producedTopicNames.toSorted().flatMap(read);
  } finally {
    driver.close();
  }
}
