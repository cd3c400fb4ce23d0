/** The measured client, which uses the SDK with its default timeouts. It runs as an `Agent`. */

import { randomUUID } from 'node:crypto';
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client, ConsumerRecord } from '@naru/client';
import { describeFaults, judgeDelivery } from '../../tests/harness/delivery.ts';
import { serveRequests } from '../../tests/harness/faults/agent.ts';
import { monotonicMs } from '../../tests/harness/faults/monotonic.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { waitUntil } from '../../tests/harness/wait.ts';
import {
  assignmentsFrom,
  awaitBalance,
  groupCoordinatorOf,
  idOn,
  scheduleCoordinatorOf,
  transactionCoordinatorOf,
} from './placement.ts';
import { fill, fillerValue, type State } from './state.ts';

/** A read and a job begin when their record is sent, and a due record at its due time. */
export type Kind = 'write' | 'read' | 'commit' | 'transaction' | 'job' | 'due record';

export interface Operation {
  readonly kind: Kind;
  readonly id: number;
  readonly startMs: number;
  endMs?: number;
  error?: string;
}

export interface Setup {
  readonly bootstrapServers: string;
  /** The checkout whose SDK is used. */
  readonly checkout: string;
  readonly isNaru: boolean;
  readonly warmUpMs: number;
  readonly state?: State | undefined;
}

type Request = { readonly id: number } & (
  | ({ readonly command: 'start' } & Setup)
  /** Begins no further operations, waits for the running ones, and responds with all of them. */
  | { readonly command: 'stop'; readonly timeoutMs: number }
  | { readonly command: 'verify' }
);

const partitions = 6;
const [writeIntervalMs, otherIntervalMs, scheduleAheadMs] = [25, 200, 500];
const prefix = randomUUID();
let scheduledTopic: string = randomUUID();
const topicOf = (kind: Kind): string => (kind === 'due record' ? scheduledTopic : `${prefix}-${kind}`);
const partitionsOf = (kind: Kind): { topic: string; partition: number }[] =>
  Array.from({ length: partitions }, (_, partition) => ({ topic: topicOf(kind), partition }));
const recordOf = (kind: Kind, id: number): { topic: string; partition: number; value: string } => ({
  topic: topicOf(kind),
  partition: id % partitions,
  value: String(id).padStart(100),
});

const operations = new Map<string, Operation>();
const running = (): Operation[] => [...operations.values()].filter(({ endMs }) => endMs === undefined);
let client: Client;
let groupId: string;
let fillersCount = 0;
/** The factor of all rates. It is higher during the warm-up, and 0 ends the load. */
let speed = 1;

function begin(kind: Kind, id: number, startMs = monotonicMs()): void {
  operations.set(`${kind} ${id}`, { kind, id, startMs });
}

function end(kind: Kind, id: number, error?: Error): void {
  const operation = operations.get(`${kind} ${id}`);
  if (operation !== undefined && operation.endMs === undefined)
    Object.assign(operation, { endMs: monotonicMs(), error: error?.message });
}

function arrived(kind: Kind, value: unknown): void {
  if (String(value) === fillerValue) fillersCount++;
  else end(kind, Number(value));
}

async function timed(kind: Kind, id: number, work: () => Promise<unknown>): Promise<void> {
  begin(kind, id);
  await work().catch((error) => end(kind, id, error));
  end(kind, id);
}

/** The intervals vary, so that the kinds of operations do not keep step with each other or with a periodic fault. */
async function repeat(intervalMs: number, step: (id: number) => unknown): Promise<void> {
  for (let id = 0; speed > 0; id++) await Promise.all([delay(((0.5 + Math.random()) * intervalMs) / speed), step(id)]);
}

async function read(kind: Kind): Promise<void> {
  const consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign(partitionsOf(kind));
  for await (const { value } of consumer) arrived(kind, value);
}

/** Records are sent without waiting for earlier ones. Commits and transactions each follow their predecessor. */
async function startLoad(host: number, isNaru: boolean): Promise<void> {
  groupId = await idOn(host, client, groupCoordinatorOf);
  const workersId = await idOn(host, client, groupCoordinatorOf);
  const transactional = client.producer({ transactionalId: await idOn(host, client, transactionCoordinatorOf) });
  const [writer, others] = [client.producer(), client.producer()];
  const committer = client.consumer({ groupId, enableAutoCommit: false });
  committer.assign(partitionsOf('read'));
  const onSettled = ({ value }: { value: unknown }): void => arrived('job', value);
  client.worker({ groupId: workersId, topics: [topicOf('job')], concurrency: 10, onSettled }, async () => {});
  void read('read');
  void repeat(writeIntervalMs, (id) => {
    begin('read', id);
    void timed('write', id, () => writer.send(recordOf('read', id)));
  });
  void repeat(otherIntervalMs, (id) =>
    timed('commit', id, () => committer.commitSync([{ topic: topicOf('read'), partition: 0, offset: BigInt(id) }])),
  );
  void repeat(otherIntervalMs, (id) =>
    timed('transaction', id, () => transactional.transaction((open) => open.send(recordOf('transaction', id)))),
  );
  void repeat(otherIntervalMs, (id) => {
    begin('job', id);
    others.send(recordOf('job', id)).catch((error) => end('job', id, error));
  });
  if (!isNaru) return;
  void read('due record');
  void repeat(otherIntervalMs, (id) => {
    begin('due record', id, monotonicMs() + scheduleAheadMs);
    const at = Date.now() + scheduleAheadMs;
    others.schedule(recordOf('due record', id), { at }).catch((error) => end('due record', id, error));
  });
}

/** Returns the host that has all roles. */
async function start({ bootstrapServers, checkout, isNaru, warmUpMs, state }: Setup): Promise<number> {
  const sdk: { Client: typeof Client } = await import(resolve(checkout, 'services/client/src/index.ts'));
  client = new sdk.Client({ bootstrapServers });
  const host = await awaitBalance(client);
  const topic = { assignments: assignmentsFrom(host, partitions), configs: { 'min.insync.replicas': 2 } };
  for (const kind of ['read', 'transaction', 'job'] as const)
    await createTopic(client, { ...topic, name: topicOf(kind) });
  if (isNaru) {
    // The first call creates the internal topic.
    await client.producer().schedule({ topic: topicOf('read'), value: '' }, { delayMs: 86_400_000 });
    scheduledTopic = await idOn(host, client, scheduleCoordinatorOf);
  }
  await createTopic(client, { ...topic, name: scheduledTopic });
  await startLoad(host, isNaru);
  if (state !== undefined) {
    await using filler = new sdk.Client({ bootstrapServers });
    const owner = { host, groupId, jobsTopic: topicOf('job'), scheduledTopic, fillersCount: () => fillersCount };
    await fill(filler, state, owner);
    await awaitBalance(client);
  }
  speed = 8;
  await delay(warmUpMs);
  speed = 1;
  const recentMs = monotonicMs() - 500;
  const isServed = (): boolean => {
    const streams = Map.groupBy(operations.values(), ({ kind, id }) => `${kind} ${id % partitions}`);
    return streams.values().every((stream) => stream.some((one) => one.startMs > recentMs && one.endMs && !one.error));
  };
  if (!(await waitUntil(isServed, 60_000, 100))) throw new Error('the healthy cluster does not serve all operations');
  // A share group of Kafka skips the jobs that were sent before it first fetched from their partition.
  if (!isNaru) for (const { kind, id } of running()) if (kind === 'job') operations.delete(`${kind} ${id}`);
  if ((await client.admin().describeMetadataQuorum()).leaderId !== host)
    throw new Error('the leader of the quorum has moved before the fault');
  return host;
}

function acknowledged(kind: Kind): string[] {
  return [...operations.values()].flatMap((one) => (one.kind === kind && one.endMs && !one.error ? `${one.id}` : []));
}

/** Compares the acknowledgements of one kind with a new read of their topic. */
async function faultsOfLog(kind: Kind, topicKind: Kind): Promise<string[]> {
  await using consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  consumer.assign(partitionsOf(topicKind));
  const records: ConsumerRecord[] = [];
  let faults: string[] = [];
  await waitUntil(async () => {
    for (let polled = await consumer.poll(100); polled.length > 0; polled = await consumer.poll(100))
      records.push(...polled);
    const ids = records.map(({ value }) => String(value).trim());
    const verdict = judgeDelivery(acknowledged(kind), ids, (id) => ({ id, stream: +id % partitions, sequence: +id }));
    faults = describeFaults({ ...verdict });
    return verdict.lost.length === 0;
  }, 30_000);
  return faults.map((fault) => `${kind}s: ${fault}`);
}

async function verify(): Promise<void> {
  await waitUntil(() => running().length === 0, 60_000);
  const faults = describeFaults({ 'never finished': running().map(({ kind, id }) => `${kind} ${id}`) });
  faults.push(...(await Promise.all([faultsOfLog('write', 'read'), faultsOfLog('transaction', 'transaction')])).flat());
  const committed = (await client.admin().listGroupOffsets(groupId)).find(({ topic }) => topic === topicOf('read'));
  const expected = Number(acknowledged('commit').at(-1));
  if (!(Number(committed?.offset) >= expected)) faults.push(`the offset is ${committed?.offset}, not ${expected}`);
  if (faults.length > 0) throw new Error(faults.join('; '));
}

serveRequests(async (request: Request) => {
  if (request.command === 'start') return start(request);
  if (request.command === 'verify') return verify();
  speed = 0;
  await waitUntil(() => running().length === 0, request.timeoutMs);
  return [...operations.values()];
});
