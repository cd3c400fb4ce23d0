import { readFileSync } from 'node:fs';
import { ConfigError } from '@naru/config';
import {
  ConnectError,
  type ConnectRecord,
  type Converter,
  type Predicate,
  type SchemaAndValue,
  type Transform,
} from '@naru/connect';
import { expect, test } from 'vitest';
import { configured } from './configured.ts';
import { blocksOf, dataFile, dataText, goldenFiles } from './golden-file.ts';

const json = await configured('JsonConverter');
const envelopes = new Map(
  Array.from(readFileSync(dataFile, 'utf8').matchAll(/(\S+) (.*)/g), ([, name, text]) => [name, text]),
);

test.each(goldenFiles.flatMap(blocksOf))('$plugin $settings', async ({ plugin: name, settings, cases }) => {
  const plugin = await configured<Converter | Transform | Predicate>(name, settings).catch(
    only(ConfigError, undefined),
  );
  for (const { input, java, naru } of cases) {
    const result = plugin === undefined ? 'invalid' : await resultOf(plugin, input).catch(only(ConnectError, 'error'));
    expect.soft(result, input).toBe(naru ?? java);
    expect(naru, `the deviation of ${input} no longer exists`).not.toBe(java);
  }
});

function only<T>(expected: new (...parts: never[]) => Error, result: T): (error: unknown) => T {
  return (error) => {
    if (error instanceof expected) return result;
    throw error;
  };
}

async function resultOf(plugin: Converter | Transform | Predicate, input: string): Promise<string> {
  if (typeof plugin !== 'function' && input.startsWith('<')) {
    const { schema, value } = await plugin.toConnect('t', Buffer.from(input.slice(1)));
    return dataText(schema, value);
  }
  const data = await json.toConnect('t', Buffer.from(envelopes.get(input) ?? `{"schema":null,"payload":${input}}`));
  if (typeof plugin === 'function') return applied(plugin, data);
  const bytes = await plugin.fromConnect('t', data);
  return bytes === null ? 'tombstone' : `'${bytes}'`;
}

function applied(plugin: Transform | Predicate, { schema, value }: SchemaAndValue): string {
  const place = { topic: 'shop.Orders-12', partition: 3 };
  const record = {
    ...place,
    origin: { ...place, offset: 7n },
    timestamp: 1735603506078,
    key: value,
    keySchema: schema,
    value,
    valueSchema: schema,
    headers: ['a', 'b', 'a'].map((key, at) => ({ key, value: String(at + 1), schema: { type: 'string' } as const })),
  };
  const before = partsOf(record);
  const result = plugin(record);
  expect(partsOf(record), 'a transform must not modify its argument').toEqual(before);
  if (result === null || typeof result === 'boolean') return String(result ?? 'dropped');
  const changed = partsOf(result as ConnectRecord).filter((part) => !before.includes(part));
  return changed.join('; ') || 'same';
}

function partsOf(record: ConnectRecord): string[] {
  return [
    `topic ${record.topic}`,
    `partition ${record.partition}`,
    `time ${record.timestamp}`,
    `key ${dataText(record.keySchema, record.key)}`,
    dataText(record.valueSchema, record.value),
    `headers [${record.headers.map(({ key, schema, value }) => `${key}=${dataText(schema, value)}`)}]`,
  ];
}
