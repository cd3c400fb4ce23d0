import { expect, it } from 'vitest';
import { type Gap, sink, source, type Warnings } from '../../../services/connect/src/index.ts';
import { warningViews } from '../../../services/connect/src/rest/warning-views.ts';
import type { TestWorker } from '../../../services/connect/src/testing/test-worker.ts';
import { eventually, Fixture, numbers, offsetsOf } from './fixture.ts';

const fixture = new Fixture();
const shown = ({ worker }: TestWorker, name: string) => warningViews(worker.notes(name), name, 'URL');
const lost = (place: string): Gap => ({ id: 'lost', message: 'lines are lost', place });

/** Returns a function that runs a source once, and then gives the messages of the status. */
async function reporter(name: string) {
  let act = (_: Warnings): void => {};
  const test = await fixture.worker(
    source({
      config: { password: { type: 'string', isSecret: true, doc: '' } },
      async *read({ warnings }) {
        act(warnings as Warnings);
        yield { topic: name, value: 'done' };
      },
    }),
  );
  const run = async (action: typeof act): Promise<string[]> => {
    act = action;
    const task = await test.start({ name, 'connector.class': 'Test', password: 'hunter22' });
    await eventually(() => expect(task.topics).toEqual([name]));
    await task.stop();
    return (await shown(test, name)).map(({ message }) => message);
  };
  return { run, notes: test.worker.notes(name) };
}

it('keeps gaps until they are dismissed or cleared, and shows new ones after a dismissal', async () => {
  const { run, notes } = await reporter('kept');
  const report = (...places: string[]) => run((warnings) => places.map((place) => warnings.reportGap(lost(place))));
  expect(await report('a', 'hunter22', 'a')).toEqual(['lines are lost: a; [hidden]']);
  expect(await report()).toEqual(['lines are lost: a; [hidden]']);
  await notes.dismiss('gap:lost');
  expect(await report('a')).toEqual([]);
  expect(await report('a', 'b', 'c')).toEqual(['lines are lost: b; c']);
  expect(await run((warnings) => ['a', 'b'].map((one) => warnings.clearGap('lost', one)))).toEqual([
    'lines are lost: c',
  ]);
  expect(await report('a')).toEqual(['lines are lost: c; a']);
  expect(await run((warnings) => warnings.clearGap('lost'))).toEqual([]);
  expect((await notes.read()).warnings).toEqual([]);
});

it('counts any number of gaps and causes in bounded space', async () => {
  const { run, notes } = await reporter('many');
  const [message] = await run((warnings) => {
    for (let i = 1; i <= 100_000; i++) warnings.reportGap(lost(`line ${i}`));
    for (let i = 0; i < 300; i++) warnings.reportGap({ ...lost(`${i}`), id: `cause-${i}` });
  });
  expect(message).toMatch(/^lines are lost: line 1; .*line 10; line 99991; .*line 100000. 99980 more gaps/);
  const { warnings } = await notes.read();
  expect([warnings.length, warnings.reduce((sum, { gaps }) => sum + gaps, 0)]).toEqual([101, 100_300]);
});

it.for(['disabled', 'enabled'])('stores a gap before the next source offset, with exactly-once %s', async (name) => {
  let atCommit: unknown;
  const connector = source({
    config: {},
    async *read({ warnings, offsets, requestCommit }) {
      offsets.onCommitted(async () => {
        atCommit ??= await shown(test, name);
      });
      warnings?.reportGap(lost('a'));
      yield { topic: name, value: 'after', partition: {}, offset: { next: 2 } };
      requestCommit();
    },
  });
  const test = await fixture.worker(connector, { 'group.id': name, 'exactly.once.source.support': name });
  const config = { name, 'connector.class': 'Test' };
  await test.start(config);
  await eventually(() => expect(atCommit).toBeDefined());
  expect(atCommit).toMatchObject([{ steps: [{ text: `naru repair ${name} --dismiss gap:lost --url URL` }] }]);
  expect(await offsetsOf(test, config)).toEqual([2]);
});

it('stores the gap of a sink before its offset', async () => {
  const test = await fixture.worker(
    sink({ config: {}, start: ({ warnings }) => ({ put: () => warnings?.reportGap(lost('a')) }) }),
  );
  const config = await fixture.sinkOf('of-sink', ['a']);
  await test.start(config);
  await eventually(async () => expect(await offsetsOf(test, config)).toEqual([1]));
  expect(await shown(test, 'of-sink')).toMatchObject([{ message: 'lines are lost: a' }]);
});

it('only logs the gap of a sink if the worker can never store it', async () => {
  const connector = sink({ config: {}, start: ({ warnings }) => ({ put: () => warnings?.reportGap(lost('a')) }) });
  const impossible = { 'offset.storage.topic': 'impossible', 'offset.storage.replication.factor': '9' };
  const test = await fixture.worker(connector, { 'group.id': 'impossible', ...impossible });
  const config = await fixture.sinkOf('unstored', ['a']);
  const task = await test.start(config);
  await eventually(() => expect(test.logs()).toContain('gaps cannot be stored'));
  await eventually(async () => expect(await offsetsOf(test, config)).toEqual([1]));
  expect(task.statuses).toEqual([{ state: 'RUNNING' }]);
});

it('names the records that were deleted before a sink read them, but no transaction markers', async () => {
  const topic = 'expired';
  const { client } = fixture.cluster;
  const test = await fixture.worker(sink({ config: {}, start: () => ({ put() {} }) }));
  const config = await fixture.sinkOf(topic, []);
  const runUntil = async (offset: number): Promise<string[]> => {
    const task = await test.start(config);
    await eventually(async () => expect(await offsetsOf(test, config)).toEqual([offset]));
    await task.stop();
    return (await shown(test, topic)).map(({ message }) => message);
  };
  const deleteBefore = (beforeOffset: bigint) =>
    client
      .admin()
      .deleteRecords([{ topic, partition: 0, beforeOffset }])
      .orThrow();
  await using producer = client.producer({ transactionalId: topic });
  await producer.initTransactions();
  await producer.beginTransaction();
  await producer.send({ topic, value: 'first' });
  await producer.commitTransaction();
  await runUntil(2);
  await deleteBefore(2n);
  await fixture.write(topic, ['second']);
  expect(await runUntil(3)).toEqual([]);
  await fixture.write(topic, numbers(10));
  await deleteBefore(10n);
  expect(await runUntil(13)).toEqual(['records were deleted before this sink read them: offsets 3 to 9 of expired-0']);
});
