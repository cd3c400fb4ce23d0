import { clientSettings } from '@naru/client/internal';
import { expect, test } from 'vitest';
import { settingsOf } from './settings.ts';

test("Java's names and text mean the same as ours", () => {
  const java = {
    'application.id': 'app',
    'processing.guarantee': 'exactly_once_v2',
    'commit.interval.ms': '2000',
    'num.stream.threads': '4',
    'consumer.session.timeout.ms': 9_000,
    'linger.ms': 5,
  };
  const ours = { applicationId: 'app', processingGuarantee: 'exactly_once_v2', commitInterval: '2s', threads: 4 };
  expect(settingsOf(java)).toEqual(
    settingsOf({ ...ours, consumer: { sessionTimeoutMs: 9_000 }, producer: { lingerMs: 5 } }),
  );
  expect(settingsOf(java)).toMatchObject({ isExactlyOnce: true, commitInterval: 2_000, client: {} });
});

test('all problems are reported together', () => {
  const wrong = {
    processingGuarantee: 'exactly_once',
    thread: 2,
    consumer: { groupId: 'g' },
    'default.timestamp.extractor': 'x.Y',
  };
  expect(() => settingsOf({ applicationId: 'app', ...wrong })).toThrow(
    /option of the operators.* at_least_once or exactly_once_v2; .* did you mean 'threads'\?; .* Streams sets groupId itself/,
  );
});

test.each([undefined, '', '..', 'a/b'])('%j is not a valid application id', (applicationId) => {
  expect(() => settingsOf({ applicationId })).toThrow("needs an 'applicationId'");
});

test('no setting of the SDK is mistaken for a typo', () => {
  const names = [...Object.keys(clientSettings.common), 'logger', 'runtime', 'ssl', 'sasl'];
  const client = Object.fromEntries(names.map((name) => [name, 1]));
  expect(settingsOf({ applicationId: 'app', ...client }).client).toEqual(client);
});

test('a file that other clients share is accepted, and cannot weaken or replace what Streams sets itself', () => {
  const settings = settingsOf({
    'application.id': 'app ',
    'metadata.broker.list': 'a:1',
    'group.id': 'billing',
    'group.protocol': 'consumer',
    'enable.auto.commit': 'true',
    'value.serializer': 'org.apache.kafka.common.serialization.StringSerializer',
    acks: '1',
    'session.timeout.ms': '9000',
    'default.key.serde': 'org.apache.kafka.common.serialization.Serdes$StringSerde',
    'default.deserialization.exception.handler': 'org.apache.kafka.streams.errors.LogAndContinueExceptionHandler',
    'schema.registry.url': 'https://registry.invalid',
  });
  expect(settings).toEqual({
    ...settingsOf({ applicationId: 'app', 'bootstrap.servers': 'a:1', consumer: { sessionTimeoutMs: '9000' } }),
    onDeserializationError: 'skip',
    withoutEffect: ['acks', 'default.key.serde', 'schema.registry.url'],
  });
  expect(() => settingsOf({ 'application.id': 'app', 'topic.min.insync.replicas': '2' })).toThrow('on the brokers');
  expect(() => settingsOf({ 'application.id': 'app', 'num.standby.replica': '1' })).toThrow('did you mean');
});
