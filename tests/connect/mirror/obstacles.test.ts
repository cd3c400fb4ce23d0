import { randomBytes } from 'node:crypto';
import type { Client } from '@naru/client';
import { encodeBatch, updateBatchCrc } from '@naru/record';
import { describe, expect, it } from 'vitest';
import { readValues } from '../read-topic.ts';
import { SimulatedMirror } from './simulated-mirror.ts';

const set = (client: Client, name: string, values: Record<string, string | number>) =>
  client
    .admin()
    .incrementalAlterConfigs([{ resource: { type: 'topic', name }, set: values }])
    .orThrow();
const write = ({ source }: SimulatedMirror, topic: string, values: string) =>
  source.producer().sendMany([...values].map((value) => ({ topic, key: value, value })));

/** Returns the first characters of the values in both copies, and the warnings. The task must never have failed. */
async function state(mirror: SimulatedMirror): Promise<string[]> {
  await mirror.sleep(8_000);
  expect(mirror.tasks.get('records')?.statuses.filter(({ trace }) => trace)).toEqual([]);
  const read = async (topic: string) => (await readValues(mirror.target, topic)).map((value) => value[0]).join('');
  const warnings = (await mirror.warnings('records')).map(({ message }) => message);
  return [await read('good'), await read('bad'), ...warnings];
}

describe.each([false, true])('with exactly-once delivery: %s', (isExactlyOnce) => {
  const run = (body: (mirror: SimulatedMirror) => Promise<void>) =>
    SimulatedMirror.run(1, isExactlyOnce, async (mirror) => {
      await mirror.source.admin().createTopics(['bad', 'good'].map((name) => ({ name, partitions: 1 })));
      for (const topic of ['bad', 'good']) await write(mirror, topic, 'a');
      await body(mirror);
    });

  const large = `x${randomBytes(5_000).toString('hex')}`;
  const records = [
    ['no key', { key: null }, { 'cleanup.policy': 'compact' }, {}, { 'cleanup.policy': 'delete' }],
    [
      'an old timestamp',
      { timestamp: 1 },
      { 'message.timestamp.before.max.ms': 1e6 },
      { 'config.properties.exclude': 'none' },
      { 'message.timestamp.before.max.ms': 1e15 },
    ],
    ['a size beyond the topic', { value: large }, { 'max.message.bytes': 4_000 }, {}, { 'max.message.bytes': 20_000 }],
    ['a size beyond the producer', { value: large }, {}, { 'producer.override.max.request.size': '4000' }, {}],
  ] as const;

  describe.each(records)('a record with %s', (_, record, limits, settings, relaxed) => {
    const prepare = async (mirror: SimulatedMirror) => {
      await mirror.source.producer().send({ topic: 'bad', key: 'x', value: 'x', ...record });
      await write(mirror, 'bad', 'b');
      if (Object.keys(limits).length > 0) await set(mirror.source, 'bad', { ...limits, 'min.compaction.lag.ms': 1e9 });
    };

    it('holds only its partition until it can be copied', () =>
      run(async (mirror) => {
        await prepare(mirror);
        for (const expected of ['ab', 'abb']) {
          await mirror.start('records', settings);
          await write(mirror, 'good', 'b');
          expect(await state(mirror)).toEqual([expected, 'a', expect.stringMatching(/wait .* bad-0 at offset 1 /)]);
        }
        expect(Buffer.concat(await mirror.worker.metrics.scrape()).toString()).toMatch(/mirror_lag_records.* NaN/);
        if (Object.keys(relaxed).length > 0) await set(mirror.source, 'bad', relaxed);
        else await mirror.start('records');
        expect(await state(mirror)).toEqual(['abb', 'axb']);
      }));

    it('is skipped and reported with errors.tolerance=all', () =>
      run(async (mirror) => {
        await prepare(mirror);
        await mirror.start('records', { ...settings, 'errors.tolerance': 'all' });
        expect((await state(mirror)).slice(0, 3)).toEqual([
          'a',
          'ab',
          expect.stringMatching(/skipped.* bad-0 at offset 1/),
        ]);
      }));
  });

  it('waits at a batch that cannot be decoded, and skips it with errors.tolerance=all', () =>
    run(async (mirror) => {
      const record = { key: null, value: Buffer.from(large), timestampMs: -1 };
      const batch = encodeBatch({ compression: 'gzip', records: [record, record] }).fill(7, 100, 200);
      updateBatchCrc(batch, 0);
      await mirror.append('bad', batch);
      await write(mirror, 'bad', 'b');
      await mirror.start('records');
      await write(mirror, 'good', 'b');
      expect(await state(mirror)).toEqual(['ab', 'a', expect.stringMatching(/wait .* bad-0 at offset 1 .*decoded/)]);
      await mirror.start('records', { 'errors.tolerance': 'all' });
      const [good, bad, ...warnings] = await state(mirror);
      expect([good, bad]).toEqual(['ab', 'ab']);
      expect(warnings.join()).toContain('cannot be decoded: bad-0 at offset 1; bad-0 at offset 2');
      expect(warnings.join()).not.toContain('wait');
    }));

  it('reports a record whose timestamp it replaces', () =>
    run(async (mirror) => {
      await mirror.append('bad', encodeBatch({ records: [{ key: null, value: Buffer.from('x'), timestampMs: -1 }] }));
      await mirror.start('records');
      expect(await state(mirror)).toEqual(['a', 'ax', expect.stringMatching(/new timestamps.*: bad-0$/)]);
    }));

  it('waits at a record that the copy would change, until that is corrected or allowed', () =>
    run(async (mirror) => {
      const configs = { 'message.timestamp.type': 'LogAppendTime' };
      await mirror.target.admin().createTopics([{ name: 'bad', partitions: 1, configs }]);
      await mirror.source.producer().send({ topic: 'bad', value: 'x', headers: { 'M\ufffdller': 'a' } });
      await mirror.start('records');
      expect(await state(mirror)).toEqual(['a', '', expect.stringContaining('would replace the timestamp')]);
      await set(mirror.target, 'bad', { 'message.timestamp.type': 'CreateTime' });
      expect(await state(mirror)).toEqual(['a', 'a', expect.stringContaining('header is not UTF-8')]);
      await mirror.start('records', { 'lossy.conversions': 'allow' });
      expect(await state(mirror)).toEqual(['a', 'ax']);
    }));

  it('copies a record that fits when it is compressed', () =>
    run(async (mirror) => {
      await mirror.source.producer().send({ topic: 'bad', value: 'x'.repeat(10_000) });
      await set(mirror.source, 'bad', { 'max.message.bytes': 4_000 });
      await mirror.start('records', { 'producer.override.compression.type': 'gzip' });
      expect(await state(mirror)).toEqual(['a', 'ax']);
    }));

  it('skips a record without a key only while its source is compacted', () =>
    run(async (mirror) => {
      await mirror.source.producer().send({ topic: 'bad', value: 'x' });
      await set(mirror.source, 'bad', { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': 1e9 });
      await mirror.start('records', { 'skip.keyless.enabled': 'true' });
      const gap = expect.stringMatching(/skipped.*without a key: bad-0 at offset 1$/);
      expect(await state(mirror)).toEqual(['a', 'a', gap]);
      await set(mirror.source, 'bad', { 'cleanup.policy': 'delete' });
      await mirror.source.producer().send({ topic: 'bad', value: 'y' });
      expect(await state(mirror)).toEqual(['a', 'ay', gap]);
    }));

  it.each([
    ['source', 'read'],
    ['source', 'describe-configs'],
    ['target', 'create'],
    ['target', 'write'],
  ] as const)('continues beside a topic for which the %s denies %s', (side, operation) =>
    run(async (mirror) => {
      const admin = mirror[side].admin();
      const principal = 'User:ANONYMOUS';
      const [topic, cluster] = [
        { type: 'topic', name: 'bad' },
        { type: 'cluster', name: 'kafka-cluster' },
      ] as const;
      const all = [topic, cluster].map((pattern) => ({ pattern, entry: { principal, operation: 'all' } }) as const);
      const denials = [
        { pattern: topic, entry: { principal, operation, permissionType: 'deny' } },
        { pattern: cluster, entry: { principal, operation: 'create', permissionType: 'deny' } },
      ] as const;
      await admin.createAcls([...all, ...denials]).orThrow();
      await mirror.start('records');
      expect(await state(mirror)).toEqual(['a', '', expect.stringMatching(/cannot be .*: bad.*AuthorizationError/)]);
      await admin.deleteAcls(denials).orThrow();
      expect(await state(mirror)).toEqual(['a', 'a']);
    }),
  );

  it('starts beside a partition without a leader', () =>
    run(async (mirror) => {
      const admin = mirror.source.admin();
      const node = await mirror.addSourceBroker(2);
      await mirror.sleep(1_000);
      await admin.createTopics([{ name: 'offline', assignments: [[2]] }]).orThrow();
      await write(mirror, 'offline', 'a');
      node.crash();
      await mirror.sleep(30_000);
      await mirror.start('records');
      expect(await state(mirror)).toEqual(['a', 'a', expect.stringMatching(/no leader.*: offline-0$/)]);
      node.restart();
      await mirror.addSourceBroker(2, node);
      expect(await state(mirror)).toEqual(['a', 'a']);
      expect(await readValues(mirror.target, 'offline')).toEqual(['a']);
      if (isExactlyOnce) return;
      node.crash();
      await mirror.sleep(65_000);
      await write(mirror, 'good', 'b');
      expect(await state(mirror)).toEqual(['ab', 'a', expect.stringMatching(/do not respond.*: offline-0$/)]);
    }));

  it('reports what the source has deleted, but not its transaction markers', () =>
    run(async (mirror) => {
      const admin = mirror.source.admin();
      const trim = (topic: string) => admin.deleteRecords([{ topic, partition: 0, beforeOffset: 3n }]).orThrow();
      await mirror.source
        .producer({ transactionalId: 't' })
        .transaction((one) => one.send({ topic: 'good', value: 'b' }));
      await mirror.start('records');
      expect(await state(mirror)).toEqual(['ab', 'a']);
      await mirror.stop('records');
      await write(mirror, 'bad', 'bcd');
      for (const topic of ['good', 'bad']) await trim(topic);
      await mirror.start('records');
      expect(await state(mirror)).toEqual(['ab', 'ad', expect.stringMatching(/deleted.*: bad-0 offsets 1 to 2$/)]);
    }));

  it('reports a topic that is deleted while its partition waits', () =>
    run(async (mirror) => {
      await mirror.source.producer().send({ topic: 'bad', value: large });
      await mirror.start('records', { 'producer.override.max.request.size': '4000' });
      await state(mirror);
      await mirror.source.admin().deleteTopics(['bad']).orThrow();
      await write(mirror, 'good', 'b');
      expect(await state(mirror)).toEqual(['ab', 'a', expect.stringMatching(/was deleted.*: bad-0 from offset 1 on$/)]);
    }));

  it('continues when a copy is deleted while records are written to it', () =>
    run(async (mirror) => {
      await mirror.start('records');
      await state(mirror);
      await mirror.target.admin().deleteTopics(['bad']).orThrow();
      await write(mirror, 'bad', 'b');
      for (const value of 'bc') await mirror.sleep(1_000).then(() => write(mirror, 'good', value));
      await mirror.sleep(30_000);
      expect(await state(mirror)).toEqual([
        'abc',
        expect.stringMatching(/ab$/),
        expect.stringContaining('created again'),
      ]);
    }));
});
