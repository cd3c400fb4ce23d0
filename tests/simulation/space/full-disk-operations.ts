import { readFileSync } from 'node:fs';
import type { Admin, Client, Producer } from '@naru/client';
import { expect } from 'vitest';

/** A simulated or real cluster. */
export interface Hosts {
  readonly client: Client;
  /** The replicas of every partition, beginning with its leader. */
  readonly replicas: readonly number[];
  run<Result>(work: Promise<Result>): Promise<Result>;
  sleep(ms: number): Promise<unknown>;
  /** The free space of the fullest disk. */
  freeBytes(): number;
  /** Restarts all brokers. */
  restart(end: 'stop' | 'kill'): Promise<void>;
  /** The text in which the brokers report their conditions. */
  conditions(): Promise<string>;
}

const topic = 'large';
const padding = new Uint8Array(100_000);
const impatient = { 'request.timeout.ms': 1_000, 'delivery.timeout.ms': 2_000 };

/** A topic with one segment and an open transaction in each partition, and the clients that use it. */
export class Workload {
  readonly hosts: Hosts;
  readonly admin: Admin;
  readonly transactional: Producer;
  readonly partitions: readonly { topic: string; partition: number }[];
  /** The acknowledged records that must be readable, as `partition offset key`. */
  acknowledged: string[] = [];
  hasRandomTiming = false;
  readonly #producer: Producer;
  #sentCount = 0;

  constructor(hosts: Hosts, partitionsCount: number) {
    this.hosts = hosts;
    this.admin = hosts.client.admin();
    this.transactional = hosts.client.producer({ 'transactional.id': 'open' });
    this.partitions = Array.from({ length: partitionsCount }, (_, partition) => ({ topic, partition }));
    this.#producer = hosts.client.producer({ acks: 'all' });
  }

  async prepare(): Promise<void> {
    const { run } = this.hosts;
    await this.create(topic, this.partitions.length);
    await this.create('other');
    await this.create('table', 1, { 'segment.ms': 1 });
    for (const value of ['1', '2', '3']) {
      await run(this.#producer.send({ topic: 'table', key: 'k', value }));
      await this.hosts.sleep(5);
    }
    await this.commitOffset(0n);
    await run(this.transactional.initTransactions());
    await this.transactional.beginTransaction();
    for (const each of this.partitions)
      await run(this.transactional.send({ ...each, key: 'transactional', value: '' }));
  }

  /** Sends a record of 100 kB to each partition, and retries until the disks accept it. */
  async send(): Promise<void> {
    const sends = this.partitions.map(async (each) => {
      const key = `key-${this.#sentCount++}`;
      const { offset } = await this.#producer.send({ ...each, key, value: padding });
      this.acknowledged.push(`${each.partition} ${offset} ${key}`);
    });
    await Promise.all(sends);
  }

  /** Gives up the records that are not acknowledged. */
  stopProducer(): Promise<void> {
    return this.#producer.close({ timeoutMs: 0 });
  }

  create(name: string, partitionsCount = 1, settings = {}): Promise<unknown> {
    const { run, replicas } = this.hosts;
    const configs = { 'min.insync.replicas': Math.min(2, replicas.length), ...settings };
    return run(
      this.admin.createTopics([{ name, assignments: Array(partitionsCount).fill(replicas), configs }]).orThrow(),
    );
  }

  configure(name: string, set: Record<string, string | number>): Promise<unknown> {
    return this.hosts.run(this.admin.incrementalAlterConfigs([{ resource: { type: 'topic', name }, set }]).orThrow());
  }

  commitOffset(offset: bigint): Promise<unknown> {
    return this.hosts.run(this.admin.alterGroupOffsets('g', [{ topic, partition: 0, offset }]).orThrow());
  }

  async offsets(spec: 'earliest' | 'latest', partitions = this.partitions): Promise<number[]> {
    const found = await this.hosts.run(this.admin.listOffsets(partitions.map((each) => ({ ...each, spec }))));
    return found.map(({ offset }) => Number(offset));
  }

  async until(what: string, isReached: () => boolean | Promise<boolean>): Promise<void> {
    for (let polls = 0; !(await isReached()); polls++) {
      expect(polls, `waiting until ${what}`).toBeLessThan(150);
      await this.hosts.sleep(100);
    }
  }

  /** Reads from the start until all `wanted` records have arrived, and returns all that have. */
  async read(
    wanted: readonly string[],
    isolation: 'read_committed' | 'read_uncommitted',
    partitions = this.partitions,
  ): Promise<string[]> {
    const { run, client } = this.hosts;
    const consumer = client.consumer({ 'auto.offset.reset': 'earliest', 'isolation.level': isolation });
    consumer.assign(partitions);
    const found: string[] = [];
    await this.until('the records are read', async () => {
      for (const { partition, offset, key } of await run(consumer.poll(100)))
        found.push(`${partition} ${offset} ${Buffer.from(key ?? [])}`);
      return wanted.every((record) => found.includes(record));
    });
    await run(consumer.close());
    return found;
  }

  /** Every acknowledged record is at its offset, and no retry has stored a record twice. */
  async expectRecords(): Promise<void> {
    const keys = (await this.read(this.acknowledged, 'read_uncommitted')).map((each) => each.replace(/ \d+ /, ' '));
    expect(keys).toEqual([...new Set(keys)]);
  }

  async expectTransactional(count: number): Promise<void> {
    const found = await this.read(this.acknowledged, 'read_committed');
    expect(found.filter((record) => record.endsWith('transactional'))).toHaveLength(count);
  }

  /** The remedy frees the space of the records, except what the reserves and retried records take. */
  async expectFreed(remedy: () => Promise<unknown>, share = 0.6): Promise<void> {
    const { run, client, freeBytes } = this.hosts;
    const storedBytes = this.acknowledged.splice(0).length * padding.length;
    await remedy();
    await this.until('the space is free', () => freeBytes() > share * storedBytes);
    await run(client.producer().send({ topic: 'other', value: padding }));
  }
}

export type Operation = (workload: Workload) => Promise<unknown>;

/** A restart includes elections, and truncations on the followers that are ahead. */
const restart =
  (end: 'stop' | 'kill'): Operation =>
  async (workload) => {
    await workload.hosts.restart(end);
    await workload.expectRecords();
  };

export const operations = {
  async produce({ hosts: { run, client, conditions } }) {
    for (const name of [topic, 'other'])
      await expect(run(client.producer(impatient).send({ topic: name, value: padding }))).rejects.toThrow(
        'the disk is full',
      );
    expect(await conditions()).toContain('disk-full');
  },
  async replicate(workload) {
    const { admin, hosts } = workload;
    // A marker is the only batch that these disks accept, and its commit needs every member of the ISR.
    await operations.commit(workload);
    const partitions = workload.partitions.map(() => ({ isr: expect.arrayContaining([...hosts.replicas]) }));
    expect(await hosts.run(admin.describeTopics([topic]).orThrow())).toMatchObject([{ partitions }]);
  },
  commitOffset: (workload) => workload.commitOffset(1n),
  async commit(workload) {
    await workload.hosts.run(workload.transactional.commitTransaction());
    await workload.expectTransactional(workload.partitions.length);
  },
  async abort(workload) {
    await workload.hosts.run(workload.transactional.abortTransaction());
    await workload.expectTransactional(0);
  },
  async createTopic(workload) {
    await workload.create('new');
    expect(await workload.offsets('latest', [{ topic: 'new', partition: 0 }])).toEqual([0]);
  },
  async compact(workload) {
    await workload.configure('table', { 'cleanup.policy': 'compact' });
    const read = () => workload.read(['0 2 k'], 'read_uncommitted', [{ topic: 'table', partition: 0 }]);
    await workload.until('the table is compacted', async () => (await read()).length < 3);
  },
  async reassign(workload) {
    const { admin, hosts, partitions } = workload;
    const replicas = hosts.replicas.toReversed();
    await hosts.run(admin.alterPartitionReassignments(partitions.map((each) => ({ ...each, replicas }))).orThrow());
    await workload.expectRecords();
  },
  deleteRecords(workload) {
    const targets = workload.partitions.map((each) => ({ ...each, beforeOffset: -1 }));
    const remove = () => workload.hosts.run(workload.admin.deleteRecords(targets).orThrow());
    // After one partition, a disk is no longer full. A retried record can then enter the segment of another partition
    // and keep it, and a deleted segment stays for `file.delete.delay.ms`.
    return workload.expectFreed(remove, workload.hasRandomTiming ? 0.5 / targets.length : undefined);
  },
  deleteTopic: (workload) =>
    workload.expectFreed(() => workload.hosts.run(workload.admin.deleteTopics([topic]).orThrow())),
  stop: restart('stop'),
  kill: restart('kill'),
  async read(workload) {
    expect(await workload.offsets('earliest')).toEqual(workload.partitions.map(() => 0));
    const ends = await workload.offsets('latest');
    for (const [partition = 0, offset] of workload.acknowledged.map((each) => each.split(' ').map(Number)))
      expect(offset).toBeLessThan(ends[partition] ?? 0);
    await workload.expectRecords();
  },
  expireByTime: (workload) => workload.expectFreed(() => workload.configure(topic, { 'retention.ms': 1_000 })),
  expireBySize: (workload) => workload.expectFreed(() => workload.configure(topic, { 'retention.bytes': 0 })),
} satisfies Record<string, Operation>;

/** Only a real process has these. */
export type OutputName = 'logs' | 'notices';
export type OperationName = keyof typeof operations | OutputName;

const casesOfRows: Readonly<Record<string, readonly OperationName[]>> = {
  Producing: ['produce'],
  Replication: ['replicate'],
  'Offset commits, the end of a transaction, new replicas and compaction': [
    'commitOffset',
    'commit',
    'abort',
    'createTopic',
    'compact',
  ],
  'Changes of metadata, elections, deletions, truncations and restarts': [
    'reassign',
    'deleteRecords',
    'deleteTopic',
    'stop',
    'kill',
  ],
  Reading: ['read'],
  Retention: ['expireByTime', 'expireBySize'],
  "The node's log and the audit log, also in a stalled pipe": ['logs'],
  'Notices on standard output and standard error': ['notices'],
};

/** The operations that the manual promises on a full disk. Throws if a row of its table has no case. */
export function promisedOperations(): OperationName[] {
  const page = readFileSync(new URL('../../../docs/operations/disks.md', import.meta.url), 'utf8');
  const [, table = ''] = /^\| Operation \| On a full disk \|\n.*\n((?:\|.*\n)+)/m.exec(page) ?? [];
  const rows = table
    .trim()
    .split('\n')
    .map((line) => line.split('|')[1]?.trim() ?? '');
  expect(rows, 'each row of the table in disks.md needs a case').toEqual(Object.keys(casesOfRows));
  return rows.flatMap((row) => casesOfRows[row] ?? []);
}
