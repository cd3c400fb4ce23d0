import { partitionForKey } from '@naru/client';
import { Decimal, type Schema, source } from '@naru/connect';
import { startCluster } from '@naru/testing';
import { expect, test } from 'vitest';
import { struct } from '../../../services/connect/src/converters/testing/samples.ts';
import { logicalSchemas } from '../../../services/connect/src/data/schema.ts';
import { schemaOf } from '../../../services/connect/src/data/types.ts';
import { startTestWorker } from '../../../services/connect/src/testing/test-worker.ts';

const ids = Array.from({ length: 20 }, (_, id) => id);
const versions: [Schema, (id: number) => unknown][] = [
  [{ type: 'int32' }, Number],
  [logicalSchemas.decimal(2), (id) => Decimal.parse(`${id}.00`)],
  [schemaOf('enum', { allowed: ids.join() }), String],
];

test('with partition.by=key.values, a row keeps its partition when its key is renamed and altered', async () => {
  const written: [id: number, partition: number | undefined][] = [];
  const Rows = source({
    config: {},
    async *read() {
      for (const [index, [type, keyOf]] of versions.entries()) {
        const keySchema = struct({ [`id${index}`]: type });
        for (const id of ids) {
          const key = { [`id${index}`]: keyOf(id) };
          yield { key, keySchema, value: null, onWritten: (at) => void written.push([id, at?.partition]) };
        }
      }
    },
  });
  await using cluster = await startCluster({ brokers: 1 });
  const properties = { 'bootstrap.servers': cluster.bootstrapServers, 'key.converter': 'JsonConverter' };
  await using worker = await startTestWorker({ properties, connectors: { Rows } });
  await worker.start({
    name: 'rows',
    'connector.class': 'Rows',
    topic: 'rows',
    'partition.by': 'key.values',
    'topic.creation.default.partitions': '3',
  });
  await expect.poll(() => written.length, { timeout: 50_000 }).toBe(ids.length * versions.length);
  expect(written).toEqual(written.map(([id]) => [id, partitionForKey(Buffer.from(String(id)), 3)]));
});
