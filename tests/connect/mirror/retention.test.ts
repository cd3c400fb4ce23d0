import { randomBytes } from 'node:crypto';
import type { Client } from '@naru/client';
import { expect, it } from 'vitest';
import { readValues } from '../read-topic.ts';
import { SimulatedMirror } from './simulated-mirror.ts';

const partition = { topic: 't', partition: 0 };
const configs = { 'retention.bytes': 1_500_000, 'segment.bytes': 1 << 20 };
const ids = async (client: Client) => (await readValues(client, 't')).map((value) => Number.parseInt(value, 10));

/** Runs the body with a function that writes numbered records of 10 kB, which gzip shrinks only if they are `plain`. */
const run = (body: (mirror: SimulatedMirror, write: (count: number, plain?: boolean) => Promise<void>) => unknown) =>
  SimulatedMirror.run(1, false, async (mirror) => {
    let next = 0;
    await mirror.source.admin().createTopics([{ name: 't', partitions: 1, configs }]);
    await body(mirror, async (count, plain = false) => {
      const text = () => (plain ? 'x'.repeat(10_000) : randomBytes(7_500).toString('base64'));
      const records = Array.from({ length: count }, () => ({ topic: 't', value: `${next++} ${text()}` }));
      await mirror.source.producer({ compressionType: plain ? 'gzip' : 'none' }).sendMany(records);
      await mirror.sleep(15_000);
    });
  });

it('keeps the compression and every record of the source', () =>
  run(async (mirror, write) => {
    await mirror.start('records');
    await mirror.source.producer({ compressionType: 'gzip', maxRequestSize: 4 << 20 }).send({
      topic: 't',
      value: `-1 ${'x'.repeat(2 << 20)}`,
    });
    await write(600, true);
    expect(await ids(mirror.target)).toEqual(await ids(mirror.source));
    expect(await ids(mirror.target)).toHaveLength(601);
    const [directories] = (await mirror.target.admin().describeLogDirs()).values();
    expect(directories?.[0]?.replicas.find(({ topic }) => topic === 't')?.sizeBytes).toBeLessThan(200_000);
  }));

it('replaces the size limit of an existing copy by the start of the source, and warns if it may not', () =>
  run(async (mirror, write) => {
    const admin = mirror.target.admin();
    await admin.createTopics([{ name: 't', partitions: 1, configs }]);
    const [pattern, principal] = [{ type: 'topic', name: 't' }, 'User:ANONYMOUS'] as const;
    const denial = { pattern, entry: { principal, operation: 'delete', permissionType: 'deny' } } as const;
    await admin.createAcls([{ pattern, entry: { principal, operation: 'all' } }, denial]).orThrow();
    await mirror.start('records', { 'sync.topic.configs.enabled': 'false' });
    for (let round = 0; round < 2; round++) await write(150);
    expect((await ids(mirror.source))[0]).toBeGreaterThan(0);
    expect(await ids(mirror.target)).toHaveLength(300);
    expect(await mirror.warnings('records')).toMatchObject([{ id: 'mirror:untrimmed:0' }]);
    await admin.deleteAcls([denial]).orThrow();
    await write(100);
    expect([await ids(mirror.target), await mirror.warnings('records')]).toEqual([await ids(mirror.source), []]);
  }));

it.each(['emptied', 'created again'])('keeps the copy of a source that is %s', (fate) =>
  run(async (mirror, write) => {
    const admin = mirror.source.admin();
    await mirror.start('records');
    await write(140);
    if (fate === 'emptied') await admin.deleteRecords([{ ...partition, beforeOffset: 140n }]).orThrow();
    else await admin.deleteTopics(['t']).then(() => admin.createTopics([{ name: 't', partitions: 1, configs }]));
    await mirror.sleep(10_000);
    await write(10);
    expect(await ids(mirror.target)).toHaveLength(150);
  }),
);

it.each([{ 'config.properties.exclude': 'retention.bytes' }, { 'sync.retention.bytes.enabled': 'false' }])(
  'does not trim with %o',
  (settings) =>
    run(async (mirror, write) => {
      await mirror.start('records', settings as Record<string, string>);
      for (let round = 0; round < 2; round++) await write(150);
      expect(await ids(mirror.target)).toHaveLength(300);
    }),
);
