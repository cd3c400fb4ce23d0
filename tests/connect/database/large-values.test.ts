// What sinks receive for a large value that an update has not changed.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { defineConfig } from '@naru/config';
import { expect, it, onTestFinished } from 'vitest';
import { loadFormat } from '../../../services/connect/src/connectors/bulk/formats.ts';
import { rollingSettings } from '../../../services/connect/src/connectors/bulk/settings.ts';
import { placeholderGuard } from '../../../services/connect/src/connectors/unavailable-values.ts';
import { struct } from '../../../services/connect/src/converters/testing/samples.ts';
import { createTopic } from '../../harness/topics.ts';
import { recordOf } from '../oracle/values-route.ts';
import { captureStage } from './capture-stage.ts';
import { json } from './stage.ts';

const { stage, query, captureAndStop } = captureStage();
const [placeholder, large] = ['__debezium_unavailable_value', 'x'.repeat(3_000)];

/** Returns the configuration of an HTTP sink, and the bodies that its server has received. */
async function httpSink(topic: string) {
  const bodies: string[] = [];
  const server = createServer(async (request, response) => {
    bodies.push(await text(request));
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  return { bodies, sink: { name: `to-${topic}`, 'connector.class': 'HttpSink', topics: topic, 'http.url': url } };
}

/** Updates two rows and deletes the second while their connector is stopped. */
async function updateAndDelete(name: string, settings: Record<string, string>): Promise<void> {
  await query(`CREATE TABLE ${name} (id int PRIMARY KEY, n int, v text NOT NULL);
    ALTER TABLE ${name} ALTER v SET STORAGE EXTERNAL; INSERT INTO ${name} VALUES (1, 0, '${large}'), (2, 0, '${large}')`);
  await captureAndStop(name, settings);
  await query(`UPDATE ${name} SET n = 1; DELETE FROM ${name} WHERE id = 2`);
  await captureAndStop(name, settings);
}

it.for(['false', 'true'])('reads the value, or leaves it out before a delete; schemas: %s', async (hasSchemas) => {
  const name = `gone_${hasSchemas}`;
  const converter = { 'value.converter.schemas.enable': hasSchemas };
  await updateAndDelete(name, { format: 'row', ...converter });
  const { sink, bodies } = await httpSink(`db.public.${name}`);
  await stage.start({ ...sink, ...converter });
  await stage.until(() => bodies.length === 5);
  expect(bodies.slice(2).map(json)).toEqual([{ id: 1, n: 1, v: large }, { id: 2, n: 1 }, null]);
});

it.for(['Parquet', 'Avro', 'Json'])(
  'lets a file of %s have such an event, although its column is required',
  async (name) => {
    const format = await loadFormat(defineConfig(rollingSettings).parse({ 'format.class': `${name}Format` }), false);
    const valueSchema = struct({ after: struct({ n: { type: 'int32' }, v: { type: 'string' } }) });
    const record = { ...recordOf('t', { value: { after: { n: 1, v: placeholder } } }), valueSchema };
    const headers = [{ key: '__naru.deleted', value: placeholder }];
    const [row] = await format([placeholderGuard(placeholder)({ ...record, headers })]);
    if (row === undefined || row instanceof Error) throw row;
    expect(String(await row.encoder.file([row.data], { yield: () => undefined }))).not.toContain(placeholder);
  },
);

it('stops a sink if the delete does not follow', async () => {
  await updateAndDelete('kept', { format: 'row', 'skipped.operations': 'd', 'unavailable.value.placeholder': '?' });
  const { sink, bodies } = await httpSink('db.public.kept');
  expect(await stage.failureOf(await stage.start(sink))).toContain('v has a placeholder');
  expect(bodies.join()).not.toContain('?');
});

it.for([
  ['JsonConverter', 'after.v'],
  ['StringConverter', 'the record'],
  ['ByteArrayConverter', 'the record'],
] as const)('stops a sink with %s at the placeholder of another producer', async ([converter, field]) => {
  const topic = converter.toLowerCase();
  await createTopic(stage.cluster.client, { name: topic, partitions: 1 });
  const values = [`What is "${placeholder}"?`, placeholder].map((v) => JSON.stringify({ after: { v } }));
  await using producer = stage.cluster.client.producer();
  await producer.sendMany(values.map((value) => ({ topic, value })));
  const { sink, bodies } = await httpSink(topic);
  const own = converter === 'JsonConverter' ? {} : { 'value.converter': converter };
  expect(await stage.failureOf(await stage.start({ ...sink, ...own }))).toContain(`${field} has a placeholder`);
  expect(bodies).not.toContain(values[1]);
  await stage.start({ ...sink, ...own, 'unavailable.value.placeholder': '' });
  await stage.until(() => bodies.at(-1) === values[1]);
  await stage.stopTasks();
  await stage.start({ ...sink, ...own, name: `skipping-${topic}`, 'errors.tolerance': 'all' });
  await stage.until(() => bodies.at(-1) === values[0]);
});
