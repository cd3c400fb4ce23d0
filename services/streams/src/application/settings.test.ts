import { clientSettings } from '@naru/client';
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
  const wrong = { processingGuarantee: 'exactly_once', thread: 2, consumer: { groupId: 'g' }, 'default.key.serde': '' };
  expect(() => settingsOf({ applicationId: 'app', ...wrong })).toThrow(
    /at_least_once or exactly_once_v2; .* did you mean 'threads'\?; .* Streams sets groupId itself.* option of the operators/,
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
