import { type Client, KafkaError, type Producer, type ScheduleOptions } from '@naru/client';
import { type Runtime, sleep } from '@naru/runtime';
import type { SeededRandom } from '@naru/runtime/simulated';
import { type Arrival, arrivalOf, type Call } from './checker.ts';

export const remindersTopic = { name: 'reminders', partitions: 3, configs: { 'min.insync.replicas': '2' } };
const topic = remindersTopic.name;
const yearMs = 365 * 86_400_000;
const everySecond = '* * * * * *';
const finishMsMax = 90_000;

/** Schedules, replaces and cancels records, on real or simulated nodes, and keeps the calls for `checkSchedules`. */
export class ScheduleWorkload {
  /** Plain data, with which a workload can continue on a restored cluster. */
  readonly calls: Call[];
  readonly #client: Client;
  readonly #producer: Producer;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  #running: Promise<unknown> | undefined;
  #isStopped = false;
  #isFinished = false;

  constructor(client: Client, runtime: Pick<Runtime, 'clock' | 'timers'>, calls: Call[] = []) {
    this.calls = calls;
    this.#client = client;
    this.#producer = client.producer();
    this.#runtime = runtime;
  }

  get nowMs(): number {
    return Math.floor(this.#runtime.clock.wallMs());
  }

  schedule(id: string, options: ScheduleOptions & { at?: number; cron?: typeof everySecond }): Promise<boolean> {
    const { at, delayMs, everyMs, cron } = options;
    const value = `v${this.calls.length}`;
    const record = { value, at, delayMs, periodMs: cron === undefined ? everyMs : 1_000 };
    return this.#call({ id, record, startedMs: this.nowMs }, async () => {
      // The key moves a replacement to another partition.
      const { replaced, dueAt } = await this.#producer.schedule({ topic, key: value, value }, { ...options, id });
      return { wasWaiting: replaced, dueMs: dueAt };
    });
  }

  cancel(id: string): Promise<boolean> {
    return this.#call({ id, startedMs: this.nowMs }, async () => ({
      wasWaiting: await this.#producer.cancelScheduled(topic, id),
    }));
  }

  /** Resolves with whether the call was confirmed. */
  async #call(call: Call, send: () => Promise<{ wasWaiting: boolean }>): Promise<boolean> {
    this.calls.push(call);
    try {
      call.result = { ...(await send()), endedMs: this.nowMs };
      return true;
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      if (error.outcome === 'definite') call.result = 'refused';
      return false;
    }
  }

  /** Makes random calls until `stop`, for two repeating records and this many single ones at a time. */
  start(random: SeededRandom, singlesCount: number): void {
    this.#isStopped = false;
    const lanes = Array.from({ length: singlesCount + 2 }, async (_, lane) => {
      while (!this.#isStopped) await (lane < 2 ? this.#repeating(random, lane === 0) : this.#single(random));
    });
    this.#running = Promise.all(lanes);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #single(random: SeededRandom): Promise<void> {
    const id = `single-${this.calls.length}`;
    do {
      const waitMs = random.nextInt(500);
      // Most records become due at about the time of the next call for their id.
      const delayMs = random.chance(0.6) ? waitMs : random.chance(0.7) ? random.nextInt(8_000) : yearMs;
      const timing = random.chance(0.5) ? { delayMs } : { at: this.nowMs + delayMs };
      await Promise.all([
        this.schedule(id, { ...timing, timeoutMs: random.chance(0.2) ? 1_000 : undefined }),
        sleep(this.#runtime.timers, Math.max(0, waitMs - 10 + random.nextInt(30))),
      ]);
    } while (!this.#isStopped && random.chance(0.3));
    if (random.chance(0.3)) await this.cancel(id);
  }

  async #repeating(random: SeededRandom, isCron: boolean): Promise<void> {
    const id = `repeating-${this.calls.length}`;
    const rule = isCron ? ({ cron: everySecond } as const) : { everyMs: 300 + random.nextInt(1_000) };
    do {
      await this.schedule(id, rule);
      await sleep(this.#runtime.timers, random.nextInt(1_000));
    } while (!this.#isStopped && random.chance(0.9));
    if (!this.#isStopped) await this.cancel(id);
  }

  /** Cancels the repeating and the distant records, and waits for all others. Throws if they stall. */
  async finish(): Promise<void> {
    await this.stop();
    const startMs = this.nowMs;
    const admin = this.#client.admin();
    const untilDueAfter = async (timeMs: number): Promise<void> => {
      for (; ; await sleep(this.#runtime.timers, 250)) {
        const state = (await admin.listScheduledTopics()).find((each) => each.topic === topic);
        if (state?.nextDueAt === undefined || state.nextDueAt > timeMs) return;
        if (this.nowMs > startMs + finishMsMax) throw new Error(`scheduled records stall: ${JSON.stringify(state)}`);
      }
    };
    await untilDueAfter(startMs);
    const lasting = this.calls.filter(({ record, startedMs }) => {
      const { periodMs, at = 0, delayMs = at - startedMs } = record ?? {};
      return periodMs !== undefined || delayMs > yearMs / 2;
    });
    const confirmed = await Promise.all([...new Set(lasting.map(({ id }) => id))].map((id) => this.cancel(id)));
    if (confirmed.includes(false)) throw new Error('scheduled records cannot be cancelled');
    await untilDueAfter(Number.POSITIVE_INFINITY);
    this.#isFinished = true;
  }

  /** Reads the topic from its start until `finish` has ended, and then to its end. */
  async read(): Promise<Arrival[]> {
    await using consumer = this.#client.consumer({ autoOffsetReset: 'earliest' });
    const partitions = Array.from({ length: remindersTopic.partitions }, (_, partition) => ({ topic, partition }));
    const arrivals: Arrival[] = [];
    const poll = async (): Promise<void> => {
      for (const record of await consumer.poll(200)) arrivals.push(arrivalOf(record, this.nowMs));
    };
    consumer.assign(partitions);
    while (!this.#isFinished) await poll();
    for (const { partition, offset } of await consumer.endOffsets(partitions))
      while ((await consumer.position({ topic, partition })) < (offset ?? 0n)) await poll();
    return arrivals;
  }
}
