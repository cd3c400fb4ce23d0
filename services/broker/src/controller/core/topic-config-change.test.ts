import { expect, test } from 'vitest';
import { logConfigDefinition } from '../../log/log-config.ts';
import { configValueLengthMax, decodeConfig, encodeConfig } from '../../metadata/znode-codecs.ts';
import { configProblem } from './topic-config-change.ts';

const throttled = 'leader.replication.throttled.replicas';
const replicas = (partitions: number) =>
  Array.from({ length: partitions * 3 }, (_, i) => `${Math.floor(i / 3)}:${i % 3}`).join(',');
const problemOf = (config: Record<string, string>) =>
  configProblem(logConfigDefinition, new Map(Object.entries(config)));

test('the throttled replicas of a large topic are stored in full; earlier versions ignore them', () => {
  const config = new Map([
    ['retention.ms', '7'],
    [throttled, replicas(2_000)],
  ]);
  expect(problemOf(Object.fromEntries(config))).toBeUndefined();
  const data = encodeConfig(config);
  expect(JSON.parse(Buffer.from(data).toString())).toMatchObject({ version: 1, config: { 'retention.ms': '7' } });
  expect(decodeConfig('/config/topics/t', data)).toEqual(config);
  expect(problemOf({ [throttled]: 'x'.repeat(configValueLengthMax + 1) })).toContain('has more than 262144 characters');
});

test('the error names all invalid settings', () => {
  expect(problemOf({ 'retention.ms': '-2', [throttled]: '0:1,one', 'flush.ms': '1', nope: '1' })).toMatch(
    /^3 settings cannot be used:\n\(1\).*retention.ms.*\n\(2\).*list of partition:broker.*\n\(3\) unknown.*'nope'/,
  );
});

test('row 75: of thousands of invalid settings, only the first are examined', () => {
  const config = Object.fromEntries(Array.from({ length: 20_000 }, (_, i) => [`unknown.setting.${i}`, '1']));
  expect(problemOf(config)).toMatch(/^20 settings cannot be used/);
});

test('every topic setting of Kafka 4.4 is accepted with its default', () => {
  // A list of names and defaults that Kafka's own tools write back.
  const ofKafka = {
    'cleanup.policy': 'delete',
    'compression.gzip.level': '-1',
    'compression.lz4.level': '9',
    'compression.type': 'producer',
    'compression.zstd.level': '3',
    'delete.retention.ms': '86400000',
    'errors.deadletterqueue.group.enable': 'false',
    'file.delete.delay.ms': '60000',
    'flush.messages': '9223372036854775807',
    'flush.ms': '9223372036854775807',
    'follower.replication.throttled.replicas': '',
    'index.interval.bytes': '4096',
    'leader.replication.throttled.replicas': '',
    'local.retention.bytes': '-2',
    'local.retention.ms': '-2',
    'max.compaction.lag.ms': '9223372036854775807',
    'max.decompressed.message.bytes': '2147483639',
    'max.message.bytes': '1048588',
    'message.timestamp.after.max.ms': '3600000',
    'message.timestamp.before.max.ms': '9223372036854775807',
    'message.timestamp.type': 'CreateTime',
    'min.cleanable.dirty.ratio': '0.5',
    'min.compaction.lag.ms': '0',
    'min.insync.replicas': '1',
    preallocate: 'false',
    'remote.copy.lag.bytes': '-1',
    'remote.copy.lag.ms': '0',
    'remote.log.copy.disable': 'false',
    'remote.log.delete.on.disable': 'false',
    'remote.storage.enable': 'false',
    'retention.bytes': '-1',
    'retention.ms': '604800000',
    'segment.bytes': '1073741824',
    'segment.index.bytes': '10485760',
    'segment.jitter.ms': '0',
    'segment.ms': '604800000',
    'unclean.leader.election.enable': 'false',
  };
  expect(problemOf(ofKafka)).toBeUndefined();
  expect(problemOf({ 'message.format.version': '2.8-IV1', 'message.downconversion.enable': 'true' })).toBeUndefined();
});
