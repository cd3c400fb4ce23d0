// A copy that lacks records says so, and one that lacks none does not.
import { describe, expect, it } from 'vitest';
import { createTopic } from '../../harness/topics.ts';
import { copySettings } from './copy-settings.ts';
import { PostgresServer } from './postgres-server.ts';
import { repairStage } from './repair-stage.ts';
import { Stage } from './stage.ts';

type Settings = Record<string, string>;
const stage = new Stage(() => PostgresServer.start());
const { warnings, untilWarned, untilQuiet } = repairStage(stage);
const lost = /records of \w+ were deleted before this sink read them/;
let copies = 0;

async function copyOf(common: Settings = {}, configs: Settings = {}) {
  const { client } = stage.cluster;
  const [name, admin, producer] = [`c${copies++}`, client.admin(), client.producer()];
  const partition = { topic: name, partition: 0 };
  await createTopic(client, { name, partitions: 1, configs });
  await stage.database.query(`CREATE TABLE ${name} (id int PRIMARY KEY, v int)`);
  const recordOf = (id: number, value = '{"v":1}') => ({ topic: name, key: `{"id":${id}}`, value });
  const end = async () => (await admin.listOffsets([{ ...partition, spec: 'latest' }]))[0]!.offset!;
  const ids = async () => (await stage.database.query(`SELECT id FROM ${name} ORDER BY 1`)).map(({ id }) => id);
  return {
    ...{ name, recordOf, producer, end, ids },
    send: (...some: number[]) => producer.sendMany(some.map((id) => recordOf(id))),
    expire: async () => admin.deleteRecords([{ ...partition, beforeOffset: await end() }]).orThrow(),
    untilIds: (...some: number[]) => stage.until(async () => String(await ids()) === String(some)),
    untilCommitted: (offset: bigint) =>
      stage.until(async () => (await admin.listGroupOffsets(`connect-${name}`))[0]?.offset === offset),
    start: (settings: Settings = {}) =>
      stage.start({
        ...{ name, topics: name, 'connector.class': 'SqlSink' },
        ...{ ...copySettings, ...stage.database.sqlSettings, ...common, ...settings },
      }),
    async announce(id: number, start: number, last: number): Promise<void> {
      await admin.createTopics([{ name: 'connect-repairs', partitions: 1 }], { ifNotExists: true });
      const repair = { topic: name, id, connector: 'source', tables: [], start: [start], end: [last] };
      await producer.send({ topic: 'connect-repairs', key: name, value: JSON.stringify(repair) });
    },
  };
}

it('warns of a missing beginning through a restart, until the repair', async () => {
  const copy = await copyOf();
  await copy.send(1, 2, 3).then(copy.expire);
  await copy.send(2);
  await copy.start();
  await copy.untilIds(2);
  await stage.stopTasks();
  await copy.start();
  await copy.send(3);
  await copy.untilIds(2, 3);
  const steps = [{ text: `naru repair ${copy.name} ${copy.name} --url URL` }];
  expect(await warnings(copy.name)).toMatchObject([{ message: expect.stringMatching(lost), steps }]);
  await copy.announce(1, 5, 8);
  await copy.send(1, 2, 3);
  await untilQuiet(copy.name);
  await copy.untilIds(1, 2, 3);
});

describe.for<Settings>([{}, { 'fencing.enabled': 'false' }, { 'exactly.once': 'true' }])('with %o', (settings) => {
  it('warns although no record is left', async () => {
    const copy = await copyOf(settings);
    await copy.send(1).then(copy.expire);
    await copy.start();
    await untilWarned(copy.name, lost);
  });

  it('warns of a record that expired while it was stopped, but not of a transaction marker', async () => {
    const copy = await copyOf(settings);
    await using producer = stage.cluster.client.producer({ transactionalId: copy.name });
    await producer.transaction(async (transaction) => void (await transaction.send(copy.recordOf(1))));
    await copy.start();
    await copy.untilCommitted(2n);
    await stage.stopTasks().then(copy.expire);
    await copy.send(2);
    await copy.start();
    await copy.untilIds(1, 2);
    expect(await warnings(copy.name)).toEqual([]);
    await stage.stopTasks();
    await copy.send(3).then(copy.expire);
    await copy.send(4);
    await copy.start();
    await copy.untilIds(1, 2, 4);
    expect(await warnings(copy.name)).toMatchObject([{ message: expect.stringMatching(lost) }]);
  });

  it('needs no record from before a repair', async () => {
    const copy = await copyOf(settings);
    await copy.send(1, 2).then(copy.expire);
    await copy.announce(1, 2, 4);
    await copy.send(1, 2);
    await copy.start();
    await copy.untilIds(1, 2);
    await untilQuiet(copy.name);
  });
});

it('warns if auto.offset.reset skips the beginning', async () => {
  const copy = await copyOf({ 'consumer.override.auto.offset.reset': 'latest' });
  await copy.send(1);
  await copy.start();
  await untilWarned(copy.name, /auto.offset.reset/);
  await copy.send(2);
  await copy.untilIds(2);
});

it('does not warn of compaction', async () => {
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0.01' };
  const copy = await copyOf({}, configs);
  await stage.until(async () => {
    await copy.send(1);
    return (await stage.read(copy.name, 1))[0]!.offset > 0n;
  });
  await copy.start();
  await copy.untilIds(1);
  expect(await warnings(copy.name)).toEqual([]);
});

it.for(['expired', '{', '{"v":"text"}'])('deletes no row in a repair that lacks a record: %s', async (fault) => {
  const copy = await copyOf({ 'errors.tolerance': 'all' });
  await copy.send(1, 2, 3);
  await copy.start();
  await copy.untilIds(1, 2, 3);
  await copy.announce(1, 3, 5);
  await untilWarned(copy.name, /is being repaired/);
  await copy.send(1);
  await copy.untilCommitted(4n);
  await stage.stopTasks();
  if (fault === 'expired') await copy.send(2).then(copy.expire);
  else await copy.producer.send(copy.recordOf(2, fault));
  await copy.start();
  await stage.until(async () => (await warnings(copy.name)).every(({ repair }) => repair));
  expect(await copy.ids()).toEqual([1, 2, 3]);
  expect(await warnings(copy.name)).not.toEqual([]);
  await copy.announce(2, 5, 7);
  await copy.send(1, 2);
  await copy.untilIds(1, 2);
  await untilQuiet(copy.name);
});

it.for(['classic', 'consumer'])('finds a new topic of its pattern with the %s protocol', async (protocol) => {
  const first = await copyOf({ 'consumer.override.group.protocol': protocol });
  await first.start({ topics: '', 'topics.regex': `${first.name}|c${copies}` });
  await first.send(1);
  await first.untilIds(1);
  const second = await copyOf();
  await second.send(1);
  await second.untilIds(1);
});
