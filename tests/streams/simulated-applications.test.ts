import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  ApplicationStoppedError,
  type BuildOptions,
  type KStream,
  type RestoreProgress,
  StreamsBuilder,
  windows,
} from '@naru/streams';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Instance, text, World } from './simulated-world.ts';

type Text = KStream<string, string>;

/** A topology from the topic `in` to the topic `out`. */
function piped(through: (stream: Text, builder: StreamsBuilder) => Text, options?: BuildOptions) {
  return () => {
    const builder = new StreamsBuilder();
    through(builder.stream('in', text), builder).to('out', { name: 'results', ...text });
    return builder.build(options);
  };
}

const counting = piped((stream) => stream.groupByKey().count({ store: 'counts' }).toStream().mapValues(String));
const a = { key: 'a', value: 'x' };
/** Its key is in the other partition. */
const d = { key: 'd', value: 'x' };
const guarantees = ['at_least_once', 'exactly_once_v2'] as const;

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'naru-state-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Counts the offsets that the instance restores after this call. */
function watchRestoring({ app }: Instance): () => number {
  const ended: RestoreProgress[] = [];
  app.on('restore', (progress) => progress.position === progress.end && ended.push(progress));
  return () => (ended.length === 0 ? Number.NaN : ended.reduce((sum, { start, end }) => sum + end - start, 0));
}

describe('state', () => {
  test('a restart resumes from the disk; a damaged file or a new changelog is restored', async () => {
    const world = await World.start(['in', 'out']);
    const options = { stateDir: temporaryFolder(), cacheMaxBytes: 0, processingGuarantee: 'at_least_once' } as const;
    const countThree = async () => {
      const instance = world.launch(counting, options);
      const restored = watchRestoring(instance);
      await world.sim.runUntil(() => instance.app.state === 'running');
      await world.write('in', a, a, a);
      const count = await instance.app.store('counts').get('a');
      await world.sim.complete(instance.app.close());
      return { count, restored: restored() };
    };
    expect(await countThree()).toEqual({ count: 3n, restored: 0 });
    expect(await countThree()).toEqual({ count: 6n, restored: 0 });
    const files = readdirSync(join(options.stateDir, '0_0')).map((name) => join(options.stateDir, '0_0', name));
    for (const file of files) writeFileSync(file, Buffer.alloc(statSync(file).size, 7));
    expect(await countThree()).toEqual({ count: 9n, restored: 6 });
    await world.sim.complete(world.client.admin().deleteTopics(['app-counts-changelog']).orThrow());
    expect(await countThree()).toEqual({ count: 3n, restored: 0 });
  });

  test('a directory in use is rejected, and the files of a task that has moved are deleted', async () => {
    const world = await World.start(['in', 'out']);
    const stateDir = temporaryFolder();
    const { app } = await world.run(counting, { stateDir, stateCleanupDelay: '1s' });
    await expect(world.run(counting, { stateDir })).rejects.toMatchObject({ problem: 'in-use' });
    await world.run(counting);
    await world.sim.runFor(5_000);
    expect(app.tasks.active).toHaveLength(1);
    expect(readdirSync(stateDir).filter((name) => name.startsWith('0_'))).toEqual(app.tasks.active);
    await world.sim.complete(app.close());
  });

  test('a standby serves stale queries and takes over without restoring', async () => {
    const world = await World.start(['in', 'out']);
    const start = (host: string) => world.run(counting, { numStandbyReplicas: 1, applicationServer: `${host}:80` });
    const [first, second] = [await start('first'), await start('second')];
    await world.sim.runUntil(() => second.app.tasks.active.length === 1 && !second.app.tasks.isRebalancing);
    await world.write('in', a, a, d, d);
    const key = second.app.metadataForKey('counts', 'a').local === 'standby' ? 'a' : 'd';
    expect(second.app.metadataForKey('counts', key)).toMatchObject({ active: 'first:80', standbys: ['second:80'] });
    await expect(second.app.store('counts').get(key)).rejects.toThrow('Ask first:80');
    expect(await second.app.store('counts', { stale: true }).get(key)).toBe(2n);
    const restored = watchRestoring(second);
    first.node.crash();
    await world.sim.runUntil(() => second.app.tasks.active.length === 2);
    await world.write('in', a, d);
    expect(await second.app.store('counts').get(key)).toBe(3n);
    expect(restored()).toBe(0);
  });

  test('a global table is full before the first record, and follows its topic', async () => {
    const world = await World.start(['in', 'out', 'names']);
    await world.write('names', { key: 'd', value: 'Dora' });
    await world.write('in', { key: 'a', value: 'd' });
    await world.run(
      piped((stream, builder) =>
        stream.join(builder.globalTable('names', text), (_, name) => name, { foreignKey: ({ value }) => value }),
      ),
    );
    await world.sim.runFor(1_000);
    await world.write('names', { key: 'd', value: 'Dan' });
    await world.write('in', { key: 'a', value: 'd' });
    expect(await world.read('out')).toEqual(['a=Dora', 'a=Dan']);
  });

  test('a table without a changelog is restored up to the committed offset; records are joined by time', async () => {
    const world = await World.start(['in', 'out', 'names']);
    const joining = piped((stream, builder) => stream.join(builder.table('names', text), (_, name) => name), {
      optimize: true,
    });
    const { app } = await world.run(joining);
    await world.write('names', { key: 'a', value: 'Ada', timestamp: 1 });
    await world.sim.complete(app.close());
    await world.write('names', { key: 'a', value: 'Alan', timestamp: 3 });
    await world.write('in', { ...a, timestamp: 2 }, { ...a, timestamp: 4 });
    await world.run(joining);
    await world.sim.runFor(2_000);
    expect(await world.read('out')).toEqual(['a=Ada', 'a=Alan']);
  });

  test('a closed window stays closed after a restart', async () => {
    const world = await World.start(['in', 'out']);
    const finals = piped((stream) =>
      stream
        .groupByKey()
        .windowedBy(windows.tumbling({ size: 10, grace: 0 }), { emit: 'window-closes' })
        .count()
        .toStream()
        .map(({ key, value }) => ({ key: key.key, value: `${value} from ${key.window.start}` })),
    );
    for (const times of [
      [1, 12],
      [2, 13, 21],
    ]) {
      const { app } = await world.run(finals);
      await world.write('in', ...times.map((timestamp) => ({ ...a, timestamp })));
      await world.sim.complete(app.close());
    }
    expect(await world.read('out')).toEqual(['a=1 from 0', 'a=2 from 10']);
  });
});

describe.each(guarantees)('%s', (processingGuarantee) => {
  test('a promise that never settles blocks only its task, is reported, and loses no record', async () => {
    const world = await World.start(['in', 'out']);
    const signals: AbortSignal[] = [];
    const hanging = piped((stream) =>
      stream.processValues(
        ({ forward, signal }) => ({
          async process(record) {
            if (record.value === 'hang' && signals.push(signal) === 1) await new Promise(() => {});
            forward(record);
          },
        }),
        { name: 'call' },
      ),
    );
    const options = { processingGuarantee, commitInterval: 100, consumer: { maxPollIntervalMs: 3_000 } };
    const { app, warnings } = await world.run(hanging, options);
    await world.write('in', { key: 'a', value: 'hang' }, a);
    await world.sim.runFor(12_000);
    await world.write('in', d);
    expect(await world.read('out')).toEqual(['d=x']);
    expect(warnings).toEqual([expect.stringMatching(/is stuck.* 0_0 call/)]);
    await world.sim.complete(app.close());
    expect(signals[0]?.aborted).toBe(true);
    await world.run(hanging, options);
    await world.sim.runFor(1_000);
    expect(await world.read('out')).toEqual(['a=hang', 'a=x', 'd=x']);
  });

  test('a result that is too large ends the application, or becomes a dead letter', async () => {
    const world = await World.start(['in', 'out', 'dead']);
    const inflating = piped((stream) => stream.mapValues((value) => (value === 'x' ? value : value.repeat(1e6))));
    const strict = await world.run(inflating, { processingGuarantee });
    await world.write('in', { key: 'a', value: 'big' }, a);
    expect(String(strict.failure)).toMatch(/results: a record of \d+ bytes is too large for out/);
    const { app } = await world.run(inflating, { processingGuarantee, deadLetter: 'dead' });
    await world.sim.runFor(1_000);
    expect([await world.read('out'), await world.read('dead')]).toEqual([['a=x'], ['a=big']]);
    expect(
      (await app.metrics()).filter(({ name, value }) => name === 'dropped-records-total' && value > 0),
    ).toMatchObject([{ tags: { 'task-id': '0_0' }, value: 1 }]);
  });

  test('an input topic that is deleted and created again is read from its beginning', async () => {
    const world = await World.start(['in', 'out']);
    const instance = await world.run(
      piped((stream) => stream),
      { processingGuarantee },
    );
    await world.write('in', a, a, a);
    await world.sim.complete(world.client.admin().deleteTopics(['in']).orThrow());
    await world.cluster.createTopic('in', 2, 1);
    await world.write('in', { key: 'a', value: 'new' });
    await world.sim.runFor(5_000);
    expect([instance.failure, await world.read('out')]).toEqual([undefined, ['a=x', 'a=x', 'a=x', 'a=new']]);
  });

  test('close ends although the cluster is gone', async () => {
    const world = await World.start(['in', 'out']);
    const { app, node } = await world.run(counting, { processingGuarantee, commitInterval: '1m', consumer: {} });
    await world.write('in', a);
    world.sim.network.isolate(node.name);
    await world.sim.complete(app.close({ timeoutMs: 1_000 }), 10_000);
    expect(app.state).toBe('closed');
  });
});

describe('errors', () => {
  test('a result that the broker rejects becomes the only dead letter of its batch', async () => {
    const world = await World.start(['in', 'dead']);
    const compacted = { name: 'out', partitions: 2, configs: { 'cleanup.policy': 'compact' } };
    await world.sim.complete(world.client.admin().createTopics([compacted]).orThrow());
    const copying = piped((stream) => stream);
    await world.run(copying, { processingGuarantee: 'at_least_once', deadLetter: 'dead' });
    const records = Array.from({ length: 40 }, (_, i) => ({
      partition: 0,
      key: i === 20 ? null : `k${i}`,
      value: 'x',
    }));
    await world.write('in', ...records);
    const good = records.filter(({ key }) => key !== null).map(({ key }) => `${key}=x`);
    expect([(await world.read('out')).sort(), await world.read('dead')]).toEqual([good.sort(), ['null=x']]);
  });

  function failingOnce() {
    let calls = 0;
    return piped((stream) => stream.peek(() => calls++ === 1 && JSON.parse('{')));
  }

  test('a thread that is replaced repeats its work, once for readers', async () => {
    const world = await World.start(['in', 'out']);
    const { app } = await world.run(failingOnce(), { onError: () => 'replace-thread' });
    await world.write('in', a, a);
    await world.sim.runFor(6_000);
    expect(await world.read('out')).toEqual(['a=x', 'a=x']);
    expect(await app.metrics()).toContainEqual(expect.objectContaining({ name: 'failed-stream-threads', value: 1 }));
  });

  test('one instance stops all', async () => {
    const world = await World.start(['in', 'out']);
    const start = () => world.run(failingOnce(), { onError: () => 'stop-application' });
    const instances = [await start(), await start()];
    await world.write('in', a, a);
    await world.sim.runUntil(() => instances.every(({ failure }) => failure !== undefined));
    expect(instances.filter(({ failure }) => failure instanceof ApplicationStoppedError)).toHaveLength(1);
  });

  test('a missing output topic is named with its operator', async () => {
    const world = await World.start(['in']);
    const instance = await world.run(counting, { producer: { maxBlockMs: 500 } });
    expect(instance.warnings).toEqual([expect.stringContaining('was not found: results out')]);
    await world.write('in', a);
    expect(String(instance.failure)).toMatch(/results: .*out/);
  });

  test('commits and schedules continue when the clock jumps', async () => {
    const world = await World.start(['in', 'out']);
    const ticking = piped((stream) =>
      stream.process(({ schedule, forward, taskId }) => {
        if (taskId === '0_0') schedule('1s', 'wall-clock', (timestamp) => forward({ ...a, timestamp, headers: [] }));
        return { process: () => {} };
      }),
    );
    const { node, warnings } = await world.run(ticking);
    for (const offsetMs of [-3_000_000, 3_000_000]) {
      const before = (await world.read('out')).length;
      node.setWallOffset(offsetMs);
      await world.sim.runFor(3_500);
      expect((await world.read('out')).length - before).toBeOneOf([3, 4, 5]);
    }
    expect(warnings).toEqual([
      expect.stringContaining('clock has jumped'),
      expect.stringContaining('clock has jumped'),
    ]);
  });
});
