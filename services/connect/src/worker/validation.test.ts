// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references to config providers have this notation
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createNodeRuntime } from '@naru/runtime/node';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { sink } from '../api/connector.ts';
import type { Properties } from '../api/plugin.ts';
import { loadDriver } from '../connectors/driver.ts';
import { javaPattern } from '../data/java-regex.ts';
import { Secrets } from '../plugins/secrets.ts';
import { readConnectorFiles } from '../process/connector-files.ts';
import { startTestWorker, type TestWorker } from '../testing/test-worker.ts';

const Target = sink({
  config: {
    hosts: { type: 'list', required: true },
    'batch.size': { type: 'int', default: 1, min: 1 },
    pin: { type: 'int', isSecret: true },
    'lossy.conversions': { type: 'string', oneOf: ['fail', 'allow'] },
  },
  unsupported: { 'kerberos.': 'use a pin' },
  tasks: ({ hosts }) => hosts.map((host) => ({ hosts: [host] })),
  leftBehind: (config) => config['lossy.conversions'],
  start: () => ({ put() {} }),
});
const valid = { name: 'a', 'connector.class': 'Target', topics: 't', hosts: 'h' };
let test: TestWorker;

beforeAll(async () => {
  const properties = {
    'config.providers': 'file',
    'config.providers.file.class': 'org.apache.kafka.common.config.provider.FileConfigProvider',
    'value.converter.colour': 'red',
  };
  test = await startTestWorker({ properties, connectors: { Target } });
});
afterAll(() => test[Symbol.asyncDispose]());

async function errorsOf(config: Properties): Promise<Properties> {
  const { settings } = await test.worker.validate(config);
  return Object.fromEntries(settings.flatMap(({ name, errors }) => errors.map((error) => [name, error])));
}

it('reports all errors of a configuration at once, by field', async () => {
  const faults: Record<string, [value: string, message: string]> = {
    hosts: ['', 'Missing required'],
    topics: ['a b', 'not a topic name'],
    'tasks.max': ['0', 'from 1 to'],
    'batch.sise': ['5', "did you mean 'batch.size'"],
    'kerberos.keytab': ['k', 'use a pin'],
    'errors.tolerance': ['some', 'none'],
    'key.converter': ['JsonConvertor', "did you mean 'JsonConverter'"],
    'transforms.a.type': ['com.example.Anonymize', 'Java classes cannot be loaded'],
    'transforms.a.predicate': ['p', "not listed in 'predicates'"],
    'consumer.override.max.poll.records': ['many', 'many'],
    pin: ['${env:PIN}', "add it to the worker's 'config.providers'"],
  };
  const entries = Object.entries(faults);
  const config = { ...valid, transforms: 'a', ...Object.fromEntries(entries.map(([key, [value]]) => [key, value])) };
  expect(await errorsOf(valid)).toEqual({});
  expect(await errorsOf(config)).toEqual(
    Object.fromEntries(entries.map(([key, [, message]]) => [key, expect.stringContaining(message)])),
  );
});

it('loads a stored connector that has deleted settings and values', async () => {
  const deleted = { 'auto.repair': 'false', 'flush.keeps.records': 'true', 'snapshot.on.schema.change': 'true' };
  const stored = { ...valid, ...deleted, 'lossy.conversions': 'warn', 'value.converter.lossy.conversions': 'warn' };
  expect(await errorsOf(stored)).toEqual({});
  expect(await test.worker.describe(stored)).toMatchObject({ leftBehind: 'fail' });
  expect(Object.keys(await errorsOf({ ...valid, 'lossy.conversions': 'tell' }))).toEqual(['lossy.conversions']);
});

it('refuses a masking transform that is not listed', async () => {
  const errors = await errorsOf({ ...valid, 'transforms.a.type': 'MaskField$Value', 'transforms.b.type': 'Flatten' });
  expect(errors).toEqual({ 'transforms.a.type': expect.stringContaining("add 'a' to 'transforms'") });
});

it('refuses what a source cannot provide', async () => {
  const faults = { topic: 'a b', 'exactly.once.support': 'required', 'transaction.boundary': 'connector' };
  const errors = await errorsOf({ name: 'a', 'connector.class': 'FileStreamSource', ...faults });
  expect(Object.keys(errors)).toEqual(Object.keys(faults));
});

it('keeps secrets and resolved values out of validations and stored task settings', async () => {
  const path = join(test.directory, 'secrets');
  writeFileSync(path, 'hosts=sesame1,sesame2');
  const reference = `\${file:${path}:hosts}`;
  const invalid = { ...valid, pin: 'sesame3', 'batch.size': reference };
  expect(Object.keys(await errorsOf(invalid))).toEqual(['batch.size', 'pin']);
  const tasks = await test.worker.taskConfigs({ ...valid, hosts: reference, 'tasks.max': '2' });
  expect(tasks).toHaveLength(2);
  expect(JSON.stringify([tasks, await test.worker.validate(invalid)])).not.toContain('sesame');
});

it.each([
  ['connection.url', 'postgres://ann:ses%40me@db/shop'],
  ['connection.url', 'jdbc:mysql://db/shop?password=ses@me&user=ann'],
  ['sasl.jaas.config', 'PlainLoginModule required username="ann" password="ses@me";'],
  ['database.password', 'ses@me'],
])('recognizes the password in %s=%s', (key, value) => {
  const secrets = new Secrets();
  secrets.addSetting(key, value);
  expect(secrets.redact('ann: ses@me, ses%40me')).toBe('ann: [hidden], [hidden]');
});

it("names the worker's invalid and ignored settings", async () => {
  const properties = { 'key.converter': 'Nothing', 'producer.acks': '7', 'exactly.once.source.support': 'enabled' };
  await expect(startTestWorker({ properties })).rejects.toThrow(/key.converter.*producer.acks.*distributed/s);
  expect(test.logs()).toContain('value.converter.colour');
});

it.each([
  [Buffer.from('[[["a",{}],{"posi'), 'is damaged'],
  [Buffer.from('aced0005', 'hex'), 'written by a Java worker'],
])('does not start with an unreadable offsets file (%#)', async (bytes, message) => {
  const path = join(test.directory, 'damaged');
  writeFileSync(path, bytes);
  await expect(startTestWorker({ properties: { 'offset.storage.file.filename': path } })).rejects.toThrow(message);
});

it.each(['postgres', 'mysql'])('does not reveal the password %s by hiding it in a fixed text', async (password) => {
  const sql = { name: 'a', 'connector.class': 'JdbcSinkConnector', topics: 't', 'connection.password': password };
  const { 'connection.url': message } = await errorsOf({ ...sql, 'connection.url': 'jdbc:oracle:thin:@db' });
  expect(message).toMatch(/jdbc:postgresql:.*mysql/);
  const secrets = new Secrets();
  secrets.add(password);
  const frame = `\n    at async connect (file:///naru/${password}/client.ts:1:2)`;
  expect(secrets.error(Object.assign(new Error(password), { stack: frame })).stack).toBe(`Error: [hidden]${frame}`);
});

it('suggests no plugin that has only its suffix in common', async () => {
  const errors = await errorsOf({ ...valid, transforms: 'a', 'transforms.a.type': 'com.example.Splitter$Value' });
  expect(errors['transforms.a.type']).toContain('Java classes cannot be loaded');
});

it('accepts the other name of a setting, unless the two disagree', async () => {
  const search = { name: 'a', 'connector.class': 'SearchSink', topics: 't', 'connection.url': 'http://search' };
  const renamed = { ...search, 'index.write.method': 'upsert' };
  expect(await errorsOf(renamed)).toEqual({});
  expect(Object.keys(await errorsOf({ ...renamed, 'write.method': 'insert' }))).toEqual(['index.write.method']);
  expect(Object.keys(await errorsOf({ ...search, 'topic.index.map': 't' }))).toEqual(['topic.index.map']);
});

it("reports one error of a connector's file as one", async () => {
  const path = join(test.directory, 'one.json');
  writeFileSync(path, JSON.stringify({ ...valid, 'batch.size': '0' }));
  await expect(readConnectorFiles([path], createNodeRuntime().disk, test.worker)).rejects.toThrow(
    /^\S+one.json: .*batch.size.*$/,
  );
});

it('keeps the pattern of topics readable', () => {
  expect(javaPattern('late-orders\\.v[1-9-].*').first.source).toBe('late-orders\\.v[[[1-9]\\u{2d}]].*');
});

it('finds a driver that is installed after it was missed', async () => {
  using _cwd = vi.spyOn(process, 'cwd').mockReturnValue(test.directory);
  const directory = join(test.directory, 'node_modules/late-driver');
  mkdirSync(directory, { recursive: true });
  await expect(loadDriver('late-driver')).rejects.toThrow('npm install late-driver');
  writeFileSync(join(directory, 'package.json'), '{"main":"driver.mjs"}');
  writeFileSync(join(directory, 'driver.mjs'), 'export const version = 1;');
  expect(await loadDriver('late-driver')).toMatchObject({ version: 1 });
});
