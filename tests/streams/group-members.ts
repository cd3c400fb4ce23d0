// Threads of an application on a simulated cluster. They process nothing, and record their membership notifications.
import { type Admin, Client, serdes } from '@naru/client';
import { sleep } from '@naru/runtime';
import { StreamsBuilder, type Topology } from '@naru/streams';
import {
  joinApplication,
  type Membership,
  type MembershipListener,
  type MembershipOptions,
  runningOffsetSum,
  type TaskAssignment,
} from '../../services/streams/src/assignment/membership.ts';
import { SimulatedCluster } from '../simulation/simulated-cluster.ts';

export const text = { key: serdes.string(), value: serdes.string() };
export const session = { sessionTimeoutMs: 10_000, metadataMaxAgeMs: 2_000 };

export function counting(topics: string | RegExp = 'in'): Topology {
  const builder = new StreamsBuilder();
  builder.stream(topics, text).groupByKey().count({ store: 'counts' });
  return builder.build();
}

export function copying(topics: string | RegExp = 'in'): Topology {
  const builder = new StreamsBuilder();
  builder.stream(topics, text).to('out');
  return builder.build();
}

export class TestThread implements MembershipListener {
  readonly membership: Membership;
  readonly client: Client;
  readonly open = new Set<string>();
  readonly revoked: string[] = [];
  readonly #group: TestGroup;
  readonly #options: MembershipOptions;
  readonly #ended: Promise<void>;
  assignment: TaskAssignment | undefined;
  error: Error | undefined;
  losses = 0;
  /** Called when the run loop of an application would commit. */
  commit: (() => Promise<void>) | undefined;
  #isRunning = true;

  constructor(group: TestGroup, name: string, options: Partial<MembershipOptions>) {
    const { runtime } = group.cluster.sim.addNode(name);
    this.#group = group;
    this.client = new Client({ bootstrapServers: 'b1:9092', runtime, logger: false });
    this.#options = {
      client: this.client,
      runtime,
      consumer: session,
      topology: counting(),
      applicationId: 'app',
      processId: name,
      endpoint: `${name}:80`,
      offsetSums: () => new Map(Array.from(this.open, (id) => [id, runningOffsetSum])),
      listener: this,
      ...options,
    };
    this.membership = joinApplication(this.#options);
    this.#ended = this.#run().catch((error) => this.onError(error));
  }

  get standby(): string[] {
    return [...(this.assignment?.standby ?? [])].sort();
  }

  async onRevoked(taskIds: readonly string[]): Promise<void> {
    await this.commit?.();
    // Closing takes time, in which no other thread may get the task.
    if (taskIds.length > 0) await sleep(this.#options.runtime.timers, 300);
    for (const id of taskIds) this.open.delete(id);
    this.revoked.push(...taskIds);
  }

  onLost(): void {
    this.losses++;
    this.open.clear();
  }

  onAssigned(assignment: TaskAssignment): void {
    this.assignment = assignment;
    for (const id of assignment.active.keys()) this.open.add(id);
  }

  onError(error: Error): void {
    this.error = error;
    void this.close();
  }

  async close({ stopsApplication = false } = {}): Promise<void> {
    this.#isRunning = false;
    await this.#ended;
    this.open.clear();
    if (stopsApplication) await this.membership.stopApplication();
    await this.membership.close();
  }

  kill(): void {
    this.open.clear();
    this.#group.cluster.node(this.#options.processId).crash();
  }

  async #run(): Promise<void> {
    while (this.#isRunning) {
      await this.membership.consumer.poll(this.commit === undefined ? 250 : 5);
      if (!this.membership.isRebalancing) await this.commit?.();
    }
  }
}

/** A cluster with the topic `in` of four partitions. The simulation fails when two threads have a task open. */
export class TestGroup {
  readonly cluster: SimulatedCluster;
  readonly client: Client;
  readonly admin: Admin;
  readonly #options: Partial<MembershipOptions>;
  readonly #threads: TestThread[] = [];

  private constructor(cluster: SimulatedCluster, options: Partial<MembershipOptions>) {
    this.cluster = cluster;
    this.#options = options;
    this.client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime, logger: false });
    this.admin = this.client.admin();
    cluster.sim.afterEvent(() => {
      const open = this.#threads.flatMap((thread) => [...thread.open]);
      if (new Set(open).size < open.length) throw new Error(`a task is open twice: ${open}`);
    });
  }

  static async start(options: Partial<MembershipOptions> = {}, settings: object = {}): Promise<TestGroup> {
    const brokerConfig = {
      'group.initial.rebalance.delay.ms': 0,
      'group.streams.initial.rebalance.delay.ms': 0,
      'group.streams.min.session.timeout.ms': session.sessionTimeoutMs,
      'group.streams.session.timeout.ms': session.sessionTimeoutMs,
      'offsets.topic.num.partitions': 1,
      'transaction.state.log.num.partitions': 1,
      ...settings,
    };
    const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, brokerConfig });
    await cluster.createTopic('in', 4, 3);
    return new TestGroup(cluster, options);
  }

  join(name: string, options: Partial<MembershipOptions> = {}): TestThread {
    const thread = new TestThread(this, name, { ...this.#options, ...options });
    this.#threads.push(thread);
    return thread;
  }

  /** Waits until the threads, in the order in which they joined, have these numbers of active tasks. */
  async until(...counts: number[]): Promise<void> {
    const now = (): string => this.#threads.map(({ open }) => open.size).join();
    await this.cluster.sim
      .runUntil(() => now() === counts.join(), 60_000)
      .catch((cause) => {
        throw new Error(`tasks: ${now()}; errors: ${this.#threads.map(({ error }) => error)}`, { cause });
      });
  }

  async errorOf(thread: TestThread): Promise<Error> {
    await this.cluster.sim.runUntil(() => thread.error !== undefined, 60_000);
    return thread.error as Error;
  }

  done<T>(work: Promise<T>): Promise<T> {
    return this.cluster.sim.complete(work);
  }

  wait(ms: number): Promise<void> {
    return this.cluster.sim.runFor(ms);
  }
}
