/** Programs that follow a script, so that a small sample exercises each rule in each way to read and write. */

import { isDeepStrictEqual } from 'node:util';
import type { Client, ConsumerOptions, ProducerRecord } from '@naru/client';
import { change } from '../callbacks.ts';
import type { AnyRecord } from '../model/inputs.ts';
import { ignore, type Program } from '../program.ts';
import { groupId, partitionsOf, session } from '../stage.ts';
import { clientOptions } from './lifecycle.ts';
import type { AnyConsumer, Way } from './reader.ts';

type Handle = (record: AnyRecord) => unknown;

const reads: Record<Way, (consumer: AnyConsumer, handle: Handle) => Promise<void>> = {
  poll: async (consumer, handle) => {
    for (;;) for (const record of await consumer.poll(60_000)) await handle(record);
  },
  records: async (consumer, handle) => {
    for await (const record of consumer) await handle(record);
  },
  batches: async (consumer, handle) => {
    for await (const { records } of consumer.batches()) for (const record of records) await handle(record);
  },
  run: (consumer, handle) => consumer.run({ retry: { attempts: 2 } }, handle),
};

async function write({ stage }: Program, count: number): Promise<void> {
  const records = Array.from({ length: count }, (_, index) => ({ topic: 'in', partition: index % 2, value: 'input' }));
  await stage.observer.producer().sendMany(records);
}

async function prepare(program: Program, count: number): Promise<Client> {
  const { stage } = program;
  await stage.createTopics('in');
  await write(program, count);
  await stage.committed();
  return new program.sdk.Client(clientOptions(program, undefined, 0));
}

function subscribed(program: Program, client: Client, options: ConsumerOptions<unknown, unknown>): AnyConsumer {
  const protocol = program.pick([{ groupProtocol: 'classic', ...session }, { groupProtocol: 'consumer' }]);
  const consumer = client.consumer({ groupId, ...protocol, ...options });
  consumer.subscribe(['in'], { onPartitionsLost: () => program.check(false, 'code that advances stays in its group') });
  return consumer;
}

/** A new group starts at the end. It is idle or fails at its first record, and closes or runs on. */
async function startAtEnd(program: Program, client: Client, way: Way): Promise<void> {
  const ending = program.pick(['runs on', 'closes', 'fails and closes']);
  const consumer = subscribed(program, client, {
    autoOffsetReset: 'latest',
    autoCommitIntervalMs: ending === 'runs on' ? 300 : 60_000,
  });
  program.note(`${way} starts at the end, and ${ending}`);
  const reading = reads[way](consumer, () => Promise.reject(new Error('failed'))).catch(ignore);
  await program.until(() => consumer.assignment().length === 2);
  for (const partition of partitionsOf('in')) await consumer.position(partition);
  if (ending === 'fails and closes')
    await Promise.all([reading, program.stage.observer.producer().send({ topic: 'in', value: 'first' })]);
  await (ending === 'runs on' ? program.sleep(1_000) : consumer.close());
  const offsets = await program.stage.committed();
  program.check(isDeepStrictEqual(offsets, [2, 2]), 'the start position is committed', offsets);
  program.exercise(way, 'start');
  await consumer.close();
}

/** The backlog takes longer than `max.poll.interval.ms`. Only `poll` and batches need a limit for that. */
async function readSlowly(program: Program, client: Client, way: Way): Promise<void> {
  await write(program, 12);
  const limit = (way === 'poll' || way === 'batches') && { maxPollRecords: 2 };
  const options = { maxPollIntervalMs: 1_500, autoCommitIntervalMs: 300, ...limit };
  let handled = 0;
  const consumer = subscribed(program, client, options);
  reads[way](consumer, () => program.sleep(400).then(() => handled++)).catch(ignore);
  await program.until(() => handled >= 10);
  const [first = 0, second = 0] = await program.stage.committed();
  program.check(first + second >= 4 + 6, 'the progress of slow code is committed', first, second);
  program.exercise(way, 'slowness');
  await consumer.close();
}

/** Returns a function that computes, and checks that the event loop runs between its calls. */
function computation(program: Program, stepMs: number): () => void {
  let turn = { event: 0, computedMs: 0 };
  return () => {
    if (turn.event !== program.sim.eventCount) turn = { event: program.sim.eventCount, computedMs: 0 };
    program.stage.process.block(stepMs);
    turn.computedMs += stepMs;
    program.check(turn.computedMs <= 20, 'quick functions share the event loop');
  };
}

function checkOriginal(program: Program, record: AnyRecord): void {
  program.check(record.topic === 'in' && `${record.value}` === 'input', 'a retry receives the original record', record);
}

/** In a backlog, a record is changed and fails. When it is read again, the application shuts down. */
async function failTwice(program: Program, client: Client, way: Way): Promise<void> {
  await write(program, 24);
  const consumer = subscribed(program, client, { maxPollRecords: 2 });
  const [failing, error, compute] = [
    { topic: 'in', partition: 0, offset: 18n },
    new Error('failed'),
    computation(program, 3),
  ];
  const isFailing = ({ partition, offset }: AnyRecord): boolean => partition === 0 && offset === failing.offset;
  const thrown = await reads[way](consumer, (record) => {
    checkOriginal(program, record);
    compute();
    if (isFailing(record) && change(record, true)) throw error;
  }).catch((reason) => reason);
  program.check(thrown === error, 'the error of a handler reaches its caller', thrown);
  consumer.seek(failing, failing.offset);
  let closed: Promise<void> | undefined;
  await reads[way](consumer, async (record) => {
    program.check(closed === undefined, 'no record starts after the call of close');
    checkOriginal(program, record);
    if (!isFailing(record)) return;
    closed = client.close();
    throw new Error('the pool has ended');
  }).catch(ignore);
  await closed;
  const [offset] = await program.stage.committed();
  program.check(offset === Number(failing.offset), 'a commit ends at the failed record', offset);
  for (const rule of ['ownership', 'retry', 'progress', 'closing', 'errors', 'timers'] as const)
    program.exercise(way, rule);
}

export async function steadyConsumer(program: Program, way: Way): Promise<void> {
  await using client = await prepare(program, 4);
  await startAtEnd(program, client, way);
  await readSlowly(program, client, way);
  await failTwice(program, client, way);
}

/** A job is changed and fails. Its second attempt outlasts the duration of its lock. */
export async function slowWorker(program: Program): Promise<void> {
  await using client = await prepare(program, 2);
  const options = { groupId, topics: ['in'], concurrency: 2, retry: { backoffMs: 10 } };
  const worker = client.worker(options, (record, { attempt }) => {
    checkOriginal(program, record);
    if (attempt === 1 && change(record, true)) throw new Error('failed');
    return program.sleep(5_000);
  });
  await program.until(() => worker.counters.accepted + worker.counters.unconfirmed >= 2);
  const { accepted, unconfirmed } = worker.counters;
  program.check(accepted === 2 && unconfirmed === 0, 'a slow job keeps its lock', worker.counters);
  for (const rule of ['ownership', 'retry', 'progress', 'errors', 'slowness'] as const)
    program.exercise('worker', rule);
}

/** The source of the records never waits, and its serializer computes. */
export async function producerBacklog(program: Program): Promise<void> {
  await using client = await prepare(program, 0);
  const compute = computation(program, 1);
  const serialize = (text: string): Buffer => {
    compute();
    return Buffer.from(text);
  };
  async function* records(): AsyncGenerator<ProducerRecord<string, string>> {
    for (let index = 0; index < 60; index++) yield { topic: 'in', value: 'new' };
  }
  const producer = client.producer<string, string>({ value: { serialize } });
  await producer.partitionsFor('in');
  await producer.sendMany(records());
  program.exercise('producer', 'timers');
  await ReadableStream.from(records()).pipeTo(producer.stream());
  program.exercise("producer's stream", 'timers');
  await writeThroughReset(program, client);
}

/** The request is repeated after the application has overwritten its buffer. */
async function writeThroughReset(program: Program, client: Client): Promise<void> {
  const { sim, stage } = program;
  await stage.createTopics('out');
  const producer = client.producer({ lingerMs: 0 });
  await producer.send({ topic: 'out', partition: 0, value: 'input' });
  const [writer, value] = [producer.stream().getWriter(), Buffer.from('input')];
  sim.network.cut('app', 'b1');
  await Promise.all([writer.write({ topic: 'out', partition: 0, value }), value.fill(0), program.sleep(20)]);
  sim.network.resetConnections('app');
  sim.network.healAll();
  await writer.close();
  const values = (await stage.read('out')).map((record) => `${record.value}`);
  program.check(`${values}` === 'input,input', 'a record has the content of its call', values);
  for (const rule of ['ownership', 'retry'] as const) program.exercise("producer's stream", rule);
}
