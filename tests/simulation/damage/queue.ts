// The share group of the outage `working`. It consumes the plain, transactional and compacted records of the history.
import { Client, type ConsumerRecord, UnrecoverableError } from '@naru/client';
import { require } from '../swarm/violation.ts';
import { abortedValue, type Ledger, type QueueLedger } from './ledger.ts';
import { clientPort, type Machines, type PartitionName } from './machines.ts';

const groupId = 'queue';
const topics = ['events', 'table'];
const letters = { topic: 'dlq.queue', partition: 0 };
const reset = { topic: 'events', partition: 1, offset: 2n };

function jobOf({ topic, partition }: PartitionName, offset: number | bigint): string {
  return `${topic}-${partition}@${offset}`;
}

export async function createQueue(machines: Machines): Promise<QueueLedger> {
  const admin = machines.client.admin();
  const configs = { 'errors.deadletterqueue.group.enable': 'true' };
  const set = {
    'share.auto.offset.reset': 'earliest',
    'share.isolation.level': 'read_committed',
    'errors.deadletterqueue.topic.name': letters.topic,
  };
  const create = async (): Promise<void> => {
    await admin.createTopics([{ name: letters.topic, assignments: [[1, 2, 3]], configs }]).orThrow();
    await admin.incrementalAlterConfigs([{ resource: { type: 'group', name: groupId }, set }]).orThrow();
    await admin.alterShareGroupOffsets(groupId, [reset]).orThrow();
  };
  await machines.complete('a share group is created', create());
  // The reset has skipped this record.
  return new Map([[jobOf(reset, 1), { outcome: 'accepted', attempt: 0 }]]);
}

/** A worker accepts, rejects, releases and holds jobs in turn, and then crashes. */
export async function workAndCrash(machines: Machines, jobs: QueueLedger, protocol: 'naru' | 'kafka'): Promise<void> {
  const node = machines.sim.addNode(`${protocol}-worker`);
  const client = new Client({ bootstrapServers: `b1:${clientPort}`, protocol, runtime: node.runtime, logger: false });
  const attempts = new Map<ConsumerRecord, number>();
  const outcomes = new Set<string>();
  const onSettled = (record: ConsumerRecord, outcome: string): void => {
    jobs.set(jobOf(record, record.offset), { outcome, attempt: attempts.get(record) ?? 0 });
    outcomes.add(outcome);
  };
  const retry = { backoffMs: protocol === 'naru' ? 3_000 : 0 };
  const worker = client.worker({ groupId, topics, concurrency: 100, retry, onSettled }, async (record, { attempt }) => {
    const turn = attempts.set(record, attempt).size % 5;
    if (turn === 1) throw new UnrecoverableError('the job is invalid');
    if (turn === 2) throw new Error('the job failed');
    if (turn !== 3) await new Promise(() => {});
  });
  worker.done.catch((error: unknown) => machines.fail(error));
  await machines.until('jobs are accepted, rejected and released', () => outcomes.size === 3);
  await machines.sim.runFor(400);
  node.crash();
}

/** A new worker must receive exactly the unfinished jobs. Every rejected job has a letter and can be retried. */
export async function checkQueue(machines: Machines, { queue, partitions }: Ledger): Promise<void> {
  if (queue === undefined) return;
  const ran = await machines.complete('the lag of the share group is zero (Q7)', drain(machines));
  for (const [job, { attempt, value }] of ran) {
    const known = queue.get(job) ?? { outcome: 'released', attempt: 0 };
    require(value !== abortedValue, 'aborted record is visible', () => job);
    require(known.outcome === 'released', 'finished job runs again (Q2)', () => job);
    require(attempt > known.attempt, 'delivery count is lost (Q4)', () => job);
  }
  const retained: string[] = [];
  for (const partition of partitions.filter(({ topic }) => topics.includes(topic))) {
    const { records, isCompacted, startOffset } = partition;
    for (const { offset, value } of isCompacted ? new Map(records.map((each) => [each.key, each])).values() : records) {
      const job = jobOf(partition, offset);
      const isDue = offset >= startOffset && !(isCompacted && value === null);
      if (isDue) retained.push(job);
      const wasFinished = (queue.get(job)?.outcome ?? 'released') !== 'released';
      require(!isDue || wasFinished || ran.has(job), 'job is lost (Q1)', () => job);
    }
  }
  const lettered = await machines.complete('the dead letters are read', readLetters(machines));
  for (const [job, { outcome }] of queue) {
    require(outcome !== 'rejected' || lettered.has(job), 'dead letter is lost (Q5)', () => job);
  }
  await machines.complete('the dead jobs are retried', machines.client.admin().retryDeadJobs(groupId).orThrow());
  const retried = await machines.complete('the retried jobs are finished (Q7)', drain(machines));
  for (const job of retained) {
    require(queue.get(job)?.outcome !== 'rejected' || retried.has(job), 'dead job is lost (Q8)', () => job);
  }
  for (const job of retried.keys()) {
    require(!ran.has(job) && queue.get(job)?.outcome !== 'accepted', 'finished job runs again (Q2)', () => job);
  }
}

async function drain({ client, sim }: Machines): Promise<Map<string, { attempt: number; value: string }>> {
  const ran = new Map<string, { attempt: number; value: string }>();
  const worker = client.worker({ groupId, topics, concurrency: 100 }, (record, { attempt }) => {
    ran.set(jobOf(record, record.offset), { attempt, value: String(record.value) });
  });
  do await Promise.race([worker.done, new Promise<void>((resolve) => sim.at(200, resolve))]);
  while ((await client.admin().listShareGroupOffsets(groupId).settled()).some(({ lag }) => lag !== 0n));
  await worker.close();
  return ran;
}

async function readLetters({ client }: Machines): Promise<Set<string>> {
  const consumer = client.consumer({ 'auto.offset.reset': 'earliest' });
  const jobs = new Set<string>();
  consumer.assign([letters]);
  const [end] = await consumer.endOffsets([letters]);
  while ((await consumer.position(letters)) < (end?.offset ?? 0n)) {
    for (const { headers } of await consumer.poll(100)) {
      const origin = (name: string): string => String(new Map(headers).get(`__dlq.errors.${name}`));
      jobs.add(`${origin('topic')}-${origin('partition')}@${origin('offset')}`);
    }
  }
  await consumer.close();
  return jobs;
}
