import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parquetReadObjects } from 'hyparquet';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ifAvailable, pythonPackages, Unavailable } from '../../harness/installed.ts';
import { run } from '../../harness/processes.ts';
import { checkSink, contractRecords, contractTimeoutMs, type Item } from '../harness/contract.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { Fixture, patiently, untilError } from './fixture.ts';
import { type FileServer, HdfsServer, S3Server } from './servers.ts';

const stores = [
  {
    name: 'S3',
    start: (): Promise<FileServer> => S3Server.start(),
    offsets: (offset: number) => `000000000${offset}`,
    denied: { settings: { 'aws.secret.access.key': 'not-this-one' }, error: /SignatureDoesNotMatch/ },
  },
  {
    name: 'HDFS',
    start: (): Promise<FileServer> => HdfsServer.start(),
    offsets: (offset: number) => `000000000${offset}+000000000${offset}`,
    denied: { settings: { 'hdfs.user': 'guest' }, error: /Permission denied: user=guest/ },
  },
];

describe.each(stores)('$name', ({ start, offsets, denied }) => {
  const fixture = new Fixture(start);
  const lines = { 'format.class': 'io.confluent.connect.s3.format.json.JsonFormat', 'flush.size': 1 };

  it('keeps the values of fields as data in paths', async () => {
    const settings = {
      ...lines,
      'topics.dir': '/a b+c%/',
      'partitioner.class': 'FieldPartitioner',
      'partition.field.name': 'city',
    };
    const dead = await fixture.deliver('cities', settings, [
      ['a', { city: '../../x?op=%2F:+' }],
      ['b', { city: '서울 1' }],
      ['long', { city: 'x'.repeat(300) }],
      ['tombstone', null],
    ]);
    expect(dead).toEqual(['long', 'tombstone']);
    expect(await fixture.server.paths('a b+c%')).toEqual([
      'a b+c%/_commits/cities/cities/0/0000000000000002.commit',
      `a b+c%/cities/city=%2E.%2F..%2Fx%3Fop%3D%252F%3A%2B/cities+0+${offsets(0)}.json`,
      `a b+c%/cities/city=서울 1/cities+0+${offsets(1)}.json`,
    ]);
  });

  it('refuses the commit of a task that another task has overtaken', async () => {
    // In separate groups, both tasks own the partition, as they do if one has not noticed a rebalance.
    await using stale = await fixture.startSink('shared', { ...lines, 'flush.size': 2 }, [['tombstone', null]]);
    await fixture.untilCommitted(stale, 'shared', 1);
    await using producer = fixture.cluster.client.producer();
    await producer.send({ topic: 'shared', value: '1' });
    const other = { ...lines, topics: 'shared', 'errors.tolerance': 'all', 'consumer.override.group.id': 'other' };
    const current = await fixture.start('shared', other);
    await expect.poll(() => fixture.server.paths('topics/shared'), patiently).toHaveLength(1);
    await current.stop();
    await producer.sendMany(['2', '3'].map((value) => ({ topic: 'shared', value })));
    await untilError(stale, /another task has committed/);
    await fixture.untilCommitted(stale, 'shared', 4);
    const files = await Array.fromAsync(await fixture.server.paths('topics/shared'), (path) =>
      fixture.server.read(path),
    );
    expect(files.map(String)).toEqual(['1\n', '2\n3\n']);
  });

  it('stores nothing of a longer topic of the same name until the offsets are reset', async () => {
    const records = (length: number) => Array.from({ length }, () => ['a', length] as const);
    await fixture.deliver('again', lines, records(5));
    await fixture.deleteTopic('again');
    await using task = await fixture.startSink('again', lines, records(8));
    await untilError(task, /the topic was created again/);
    await task.stop();
    expect(await fixture.server.paths('topics/again')).toHaveLength(5);
    const settings = { ...lines, topics: 'again' };
    await fixture.worker.worker.alterOffsets(fixture.configOf('again', settings), 'reset');
    await using next = await fixture.start('again', settings);
    await fixture.untilCommitted(next, 'again', 8);
    const files = await Array.fromAsync(await fixture.server.paths('topics/again'), (path) =>
      fixture.server.read(path),
    );
    expect(files.join('')).toBe('8\n'.repeat(8));
  });

  it.for(['20.00', '20'])(
    'lets DuckDB sum prices over a directory whose first file has only %s',
    {
      timeout: installTimeoutMs,
    },
    async (whole, { skip }) => {
      const topic = `prices${whole.length}`;
      const python = await ifAvailable(() => pythonPackages('duckdb', ['duckdb']));
      if (python instanceof Unavailable) return skip(String(python));
      const insert = { 'transforms.t.type': 'InsertField$Value', 'transforms.t.offset.field': 'offset' };
      const settings = { 'format.class': 'ParquetFormat', 'flush.size': 100, transforms: 't', ...insert };
      await using task = await fixture.startSink(topic, { ...settings, 'errors.tolerance': 'none' }, []);
      await using producer = fixture.cluster.client.producer();
      const send = (price: string) => producer.sendMany(Array(100).fill({ topic, value: `{"price":${price}}` }));
      await send(whole);
      await fixture.untilCommitted(task, topic, 100);
      await send('19.49');
      if (whole === '20') {
        await untilError(task, /add price to double.fields/);
        await task.stop();
        const paths = await fixture.server.paths(`topics/${topic}`);
        expect(paths).toHaveLength(1);
        const again = { ...settings, topics: topic, 'double.fields': 'price', 'topics.dir': 'again' };
        await fixture.worker.worker.alterOffsets(fixture.configOf(topic, again), 'reset');
        await using next = await fixture.start(topic, again);
        await fixture.untilCommitted(next, topic, 200);
      } else await fixture.untilCommitted(task, topic, 200);
      const directory = mkdtempSync(join(tmpdir(), 'naru-prices-'));
      onTestFinished(() => rmSync(directory, { recursive: true }));
      for (const [i, path] of (await fixture.server.paths(`${whole === '20' ? 'again' : 'topics'}/${topic}`)).entries())
        writeFileSync(join(directory, `${i}.parquet`), await fixture.server.read(path));
      const query = `SELECT round(sum(price)), count(DISTINCT filename) FROM read_parquet('${directory}/*', filename = true)`;
      const script = 'import duckdb, sys; print(duckdb.sql(sys.argv[1]).fetchall()[0])';
      const { stdout, stderr } = await run(python, ['-c', script, query], { timeoutMs: 60_000 });
      expect(stdout.trim(), stderr).toBe('(3949.0, 2)');
      expect((await fixture.worker.worker.notes(topic).read()).warnings).toEqual([]);
    },
  );

  it('names a missing permission, and skips no record because of it', async () => {
    await using task = await fixture.startSink('denied', { ...lines, ...denied.settings }, [['a', 1]]);
    await untilError(task, denied.error);
    expect(await fixture.read('denied-dead')).toEqual([]);
  });

  it('keeps the contract while the clock decides files and directories', { timeout: contractTimeoutMs }, async () => {
    const { cluster, server } = fixture;
    const itemsOf = async (path: string) =>
      (await parquetReadObjects({ file: new Uint8Array(await server.read(path)).buffer })) as Item[];
    await checkSink(cluster, {
      name: 'items',
      config: {
        ...server.settings,
        'tasks.max': 2,
        'format.class': 'ParquetFormat',
        'flush.size': Math.ceil(contractRecords / 20),
        // On a busy machine, the schedule rolls a file after every poll.
        'consumer.override.max.poll.records': 4_000,
        'errors.retry.delay.max.ms': 1_000,
        'rotate.schedule.interval.ms': 500,
        'partitioner.class': 'io.confluent.connect.storage.partitioner.TimeBasedPartitioner',
        'path.format': 'YYYY-MM-dd-HH-mm-ss',
      },
      hasSchema: true,
      duplicates: 'none',
      server,
      count: async () => (await server.paths('topics/items')).length,
      read: async () => (await Array.fromAsync(await server.paths('topics/items'), itemsOf)).flat(),
    });
  });
});
