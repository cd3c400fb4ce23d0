// Twenty queues on one topic of three brokers: their cost while they are idle, and through a killed broker.
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { createTopic } from '../../tests/harness/topics.ts';
import { waitUntil } from '../../tests/harness/wait.ts';
import { atMost, type Figure } from '../report.ts';
import { type System, startNaru, untilQuiet } from '../systems.ts';
import { costOf } from '../usage.ts';
import { addJobs } from './sdk-jobs.ts';

const queuesCount = 20;
const timeoutMs = 300_000;
/** The garbage collections that follow the jobs are not part of the idle cost. */
const settleMs = 20_000;
const idleMs = 20_000;

/** One worker for each queue. */
class Queues implements AsyncDisposable {
  /** For each queue, the jobs that its handler has run. */
  readonly #run = Array.from({ length: queuesCount }, () => new Set<string>());
  readonly #resources = new AsyncDisposableStack();
  readonly #client: Client;
  readonly #topic: string;
  readonly #partitions: number;
  #addedCount = 0;
  #failure: unknown;

  constructor({ bootstrapServers }: System, topic: string, partitions: number) {
    this.#client = this.#resources.use(new Client({ bootstrapServers, logger: false }));
    this.#topic = topic;
    this.#partitions = partitions;
  }

  get runCount(): number {
    return this.#run.reduce((sum, { size }) => sum + size, 0);
  }

  /** Creates the topic, with a job in each partition. */
  async create(): Promise<void> {
    await createTopic(this.#client, { name: this.#topic, partitions: this.#partitions, replicationFactor: 3 });
    await this.addJobs();
  }

  async addJobs(): Promise<void> {
    this.#addedCount += this.#partitions;
    await addJobs(this.#client, this.#topic, this.#partitions, this.#partitions, String);
  }

  start(orderBy: 'key' | undefined): void {
    for (const [i, run] of this.#run.entries()) {
      const options = { groupId: `${this.#topic}-${i}`, topics: [this.#topic], concurrency: 100, orderBy };
      const worker = this.#client.worker(options, ({ partition, offset }) => void run.add(`${partition}/${offset}`));
      worker.done.catch((error: unknown) => {
        this.#failure = error;
      });
      this.#resources.defer(() => worker.close({ timeoutMs: 0 }));
    }
  }

  /** Throws unless every queue runs every job. */
  async untilRun(count = queuesCount * this.#addedCount): Promise<void> {
    await waitUntil(() => this.runCount >= count || this.#failure !== undefined, timeoutMs, 20);
    if (this.#failure !== undefined) throw this.#failure;
    if (this.runCount < count) throw new Error(`only ${this.runCount} of ${count} jobs have run`);
  }

  /** Throws unless the brokers count every job as finished, and none as dead. */
  async checkFinished(): Promise<void> {
    for (const i of this.#run.keys()) {
      const isFinished = async (): Promise<boolean> => {
        const all = await this.#client.admin().listShareGroupOffsets(`${this.#topic}-${i}`).orThrow();
        return all.length === this.#partitions && all.every(({ lag, counts }) => lag === 0n && !counts?.dead);
      };
      if (!(await waitUntil(isFinished, timeoutMs, 1_000))) throw new Error(`queue ${i} has unfinished jobs`);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }
}

export async function benchManyQueues(scale: number, orderBy: 'key' | undefined): Promise<Figure[]> {
  const partitions = Math.ceil(2_000 * scale);
  await using system = await startNaru();
  const idlePercent = async (): Promise<number> => {
    await delay(settleMs);
    const { cpuSeconds, seconds } = await costOf(system.pids, () => delay(idleMs));
    return (100 * cpuSeconds) / seconds;
  };
  await using narrow = new Queues(system, 'narrow', 3);
  await narrow.create();
  narrow.start(orderBy);
  await narrow.untilRun();
  const control = await idlePercent();
  await narrow[Symbol.asyncDispose]();

  await using wide = new Queues(system, 'wide', partitions);
  await wide.create();
  await untilQuiet(system);
  const first = await costOf(system.pids, () => {
    wide.start(orderBy);
    return wide.untilRun();
  });
  const idle = await idlePercent();

  const [killed, ...survivors] = system.brokerPids;
  const failover = await costOf(survivors, async () => {
    const added = wide.addJobs();
    await wide.untilRun(wide.runCount + (queuesCount * partitions) / 10);
    process.kill(killed as number, 'SIGKILL');
    await Promise.all([added, wide.untilRun()]);
    await untilQuiet(system, timeoutMs, 250);
  });
  await wide.checkFinished();

  const name = `${queuesCount} ${orderBy ? 'ordered ' : ''}queues on ${partitions.toLocaleString('en-US')} partitions`;
  const limit = { name: 'on three partitions', value: control };
  return [
    { name: `${name}: the first job of each partition`, value: first.seconds, unit: 's' },
    { name: `${name}: the first job of each partition, CPU`, value: first.cpuSeconds, unit: 's' },
    { name: `${name}: idle`, value: idle, unit: '% of a core', limit, aim: atMost(1.2, 'limit') },
    { name: `${name}: the next jobs through kill -9`, value: failover.seconds, unit: 's' },
    { name: `${name}: the next jobs through kill -9, CPU`, value: failover.cpuSeconds, unit: 's' },
  ];
}
