// Every setting in Kafka's own tables is accepted with its default and with each of its enumerated values.
import { readFileSync } from 'node:fs';
import { parseBrokerConfig } from '@naru/broker';
import { clientKeysWithoutEffect, librdkafkaNames, refusedClientKeys, streamsKeys } from '@naru/config';
import { expect, test } from 'vitest';
import { logConfigDefinition } from '../services/broker/src/log/log-config.ts';
import { parseAdminConfig, parseConsumerConfig, parseProducerConfig, readerOf } from '../services/client/src/config.ts';
import { settingsOf } from '../services/streams/src/application/settings.ts';

const rows = readFileSync(new URL('settings/kafka-settings.tsv', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => {
    const [release = '', table = '', name = '', , byDefault = '', choices = ''] = line.split('\t');
    const values = [...(byDefault === '-' ? [] : [byDefault]), ...choices.split(',').filter(Boolean)];
    return { release, table, name, values };
  });

const clientTables = ['producer', 'consumer', 'admin', 'streams', 'all'];

/** Returns the settings of these tables that `parse` rejects, as name=value. */
function rejected(tables: readonly string[], parse: (settings: Record<string, string>) => unknown): readonly string[] {
  const ofTables = rows.filter(({ table }) => tables.includes(table));
  const cases = new Map(
    ofTables.flatMap(({ name, values }) => values.map((value) => [`${name}=${value}`, { [name]: value }])),
  );
  expect(cases.size).toBeGreaterThan(40);
  const isRejected = (settings: Record<string, string>): boolean => {
    try {
      parse(settings);
      return false;
    } catch {
      return true;
    }
  };
  return [...cases]
    .filter(([, settings]) => isRejected(settings))
    .map(([text]) => text)
    .sort();
}

/** SASL needs credentials, in Kafka as well. */
const withoutCredentials = ['SASL_PLAINTEXT', 'SASL_SSL', 'sasl_plaintext', 'sasl_ssl'].map(
  (name) => `security.protocol=${name}`,
);

test('every key of a client is known, so that none is taken for a typing error or for a key of an application', () => {
  const lists = [clientKeysWithoutEffect, librdkafkaNames, refusedClientKeys, streamsKeys];
  const names = rows.filter(({ table }) => clientTables.includes(table)).map(({ name }) => name);
  const unknown = names.filter((name) => !(name in readerOf(undefined).all) && !lists.some((list) => list.has(name)));
  expect([...new Set(unknown)]).toEqual(['config.providers']);
});

test('an admin client accepts the settings of all clients', () => {
  expect(rejected(clientTables, (settings) => parseAdminConfig(settings, {}))).toEqual(withoutCredentials);
});

test("a producer accepts the settings of all clients, except librdkafka's limit of requests, as in Kafka 4", () => {
  const limit = 'max.in.flight.requests.per.connection=1000000';
  expect(rejected(clientTables, (settings) => parseProducerConfig({}, settings))).toEqual([
    limit,
    ...withoutCredentials,
  ]);
});

test('a consumer accepts the settings of all clients, except the group protocol of Streams, as in Kafka', () => {
  const ofStreams = 'group.protocol=STREAMS';
  expect(rejected(clientTables, (settings) => parseConsumerConfig({}, settings))).toEqual([
    ofStreams,
    ...withoutCredentials,
  ]);
});

test('Streams accepts the settings of all clients, except the guarantees that Kafka 4 has removed', () => {
  expect(rejected(clientTables, (settings) => settingsOf({ 'application.id': 'app', ...settings }))).toEqual([
    'processing.guarantee=exactly_once',
    'processing.guarantee=exactly_once_beta',
  ]);
});

test('a broker accepts its settings, except those that need other settings in Kafka as well', () => {
  const idOf = (settings: object): object => ('broker.id' in settings ? { 'node.id': 1 } : { 'broker.id': 1 });
  expect(rejected(['broker'], (settings) => parseBrokerConfig({ ...idOf(settings), ...settings }))).toEqual([
    'process.roles=controller',
    ...['SASL_PLAINTEXT', 'SASL_SSL', 'SSL'].map((name) => `security.inter.broker.protocol=${name}`),
  ]);
});

test('a topic accepts its settings', () => {
  expect(rejected(['topic'], (settings) => logConfigDefinition.parse(settings))).toEqual([]);
});
