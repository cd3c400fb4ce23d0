import type { SavedPartition } from '@naru/broker/backup';
import { Client } from '@naru/client';
import { decodeRecords } from '@naru/record';
import { schedulesTopic } from '../../../services/broker/src/metadata/schedules-topic.ts';
import { type Arrival, arrivalOf, type Call, checkSchedules } from '../../harness/schedules/checker.ts';
import { remindersTopic, ScheduleWorkload } from '../../harness/schedules/workload.ts';
import type { PartitionId, Truth } from '../checkers/truth.ts';
import { Violation } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';

/** The scheduled records of a run. A record arrives at the instant of its commit, by the clock of the clients. */
export class Reminders {
  readonly workload: ScheduleWorkload;
  readonly arrivals: Arrival[] = [];
  readonly #world: World;
  readonly #client: Client;
  readonly #commits: (PartitionId & { readonly endOffset: number; readonly atMs: number })[] = [];

  constructor(world: World, truth: Truth) {
    const { runtime } = world.node('admin');
    const { bootstrapServers } = world;
    this.#world = world;
    this.#client = new Client({ bootstrapServers, runtime, logger: false, 'request.timeout.ms': 3_000 });
    this.workload = new ScheduleWorkload(this.#client, runtime);
    truth.watch(schedulesTopic, ({ endOffset }, { id }) => {
      this.#commits.push({ ...id, endOffset, atMs: this.workload.nowMs });
    });
    truth.watch(remindersTopic.name, ({ bytes }) => {
      for (const record of decodeRecords(bytes)) this.arrivals.push(arrivalOf(record, this.workload.nowMs));
    });
  }

  async start(): Promise<void> {
    const topics = [{ ...remindersTopic, replicationFactor: 3 }];
    await this.#client.admin().createTopics(topics, { ifNotExists: true, timeoutMs: 60_000 }).orThrow();
    await this.workload.schedule('first', { delayMs: 0 });
    this.workload.start(this.#world.sim.random.fork('reminders'), 6);
  }

  async check(): Promise<void> {
    await this.#world.sim.complete(this.workload.finish(), 240_000);
    const [first] = checkSchedules(this.workload.calls, this.arrivals);
    if (first !== undefined) throw new Violation(first.rule, first.message);
  }

  /** The calls as a cluster that is restored from a point knows them. */
  callsAt(point: readonly SavedPartition[]): Call[] {
    const last = this.#commits.findLast(({ topicId, partition, endOffset }) =>
      point.some((saved) => saved.topicId === topicId && saved.partition === partition && saved.endOffset >= endOffset),
    );
    const pointMs = last?.atMs ?? 0;
    const isOpen = ({ result }: Call): boolean => typeof result === 'object' && result.endedMs >= pointMs;
    return this.workload.calls
      .filter(({ startedMs }) => startedMs <= pointMs)
      .map((call) => (isOpen(call) ? { ...call, result: undefined } : call));
  }
}
