import { type Admin, Client, type NewTopic, type Producer, type TopicPartition } from '@naru/client';
import type { UnaryMethod } from '@naru/rpc';
import { partsOf } from '../../../services/client/src/admin/admin-parts.ts';
import { waitUntil } from '../../../tests/harness/wait.ts';
import { type System, untilQuiet } from '../../systems.ts';
import { must, times } from './lists.ts';

export type Servers = Pick<System, 'clientSettings' | 'pids' | 'brokerPids' | typeof Symbol.asyncDispose>;

export interface WideTopic {
  readonly topic: string;
  readonly partitions: readonly TopicPartition[];
  /** No record is older. */
  readonly createdMs: number;
}

export const stoppedBroker = 3;

/** A cluster, with the state that several cases share. */
export class Site implements AsyncDisposable {
  readonly client: Client;
  readonly admin: Admin;
  readonly producer: Producer;
  readonly random: () => number;
  readonly #servers: Servers;
  readonly #shared = new Map<string, Promise<unknown>>();
  readonly #names = new Map<string, string[]>();

  constructor(servers: Servers, random: () => number) {
    this.#servers = servers;
    this.random = random;
    this.client = new Client({ ...servers.clientSettings, logger: false });
    this.admin = this.client.admin();
    this.producer = this.client.producer();
  }

  /** A name that is new. */
  name(kind: string): string {
    return `${kind}-${Math.floor(this.random() * 2 ** 48).toString(36)}`;
  }

  /** Creates the state when the first case needs it. */
  shared<State>(key: string, create: () => Promise<State>): Promise<State> {
    const state = (this.#shared.get(key) as Promise<State> | undefined) ?? this.#settled(create());
    this.#shared.set(key, state);
    return state;
  }

  /** The names of this many things of a kind. `create` receives those that are missing. */
  async population(kind: string, size: number, create: (names: string[]) => Promise<unknown>): Promise<string[]> {
    const names = this.#names.get(kind) ?? [];
    const added = times(Math.max(0, size - names.length), () => this.name(kind));
    if (added.length > 0) await this.#settled(create(added));
    this.#names.set(kind, [...names, ...added]);
    return [...names, ...added].slice(0, size);
  }

  /** Topics with one partition and one replica. */
  topics(size: number): Promise<string[]> {
    return this.population('topic', size, (names) =>
      this.create(names.map((name) => ({ name, partitions: 1, replicationFactor: 1 }))),
    );
  }

  /** A topic with three replicas, and with records in each partition. */
  wide(size: number): Promise<WideTopic> {
    return this.shared(`wide ${size}`, () => this.filled({ partitions: size, replicationFactor: 3 }));
  }

  /** A new topic with records in each partition. */
  async filled(shape: Omit<NewTopic, 'name'>): Promise<WideTopic> {
    const [topic, createdMs] = [this.name('wide'), Date.now()];
    await this.create([{ name: topic, ...shape }]);
    const partitions = times(shape.assignments?.length ?? shape.partitions ?? 1, (partition) => ({ topic, partition }));
    await this.write(partitions, 5);
    return { topic, partitions, createdMs };
  }

  /** Resolves when any broker will describe the topics. */
  async create(topics: readonly NewTopic[]): Promise<void> {
    await this.admin.createTopics(topics).orThrow();
    await this.eventually(() => this.admin.describeTopics(topics.map(({ name }) => name)).orThrow());
  }

  /** Returns the end offsets. */
  async write(partitions: readonly TopicPartition[], each: number): Promise<(TopicPartition & { offset: bigint })[]> {
    const value = (): string => this.name('value').padEnd(100);
    const sent = await this.producer.sendMany(
      partitions.flatMap((one) => times(each, () => ({ ...one, value: value() }))),
    );
    return partitions.map((one, i) => ({ ...one, offset: (sent[(i + 1) * each - 1]?.offset as bigint) + 1n }));
  }

  /** Sends a request of a group's member, with defaults for the fields that are left out. */
  async asMember<Request extends { groupId: string }, Response extends { errorCode: number; errorMessage: string }>(
    method: UnaryMethod<Request, Response>,
    fields: Partial<Request>,
  ): Promise<void> {
    const { groupAdmin, cluster } = partsOf(this.admin);
    const request = { ...method.request.decode(new Uint8Array()), ...fields };
    const deadlineMs = cluster.nowMs() + 30_000;
    const { response } = await groupAdmin.atCoordinator(request.groupId, method, request, deadlineMs);
    must(response.errorCode === 0, `no error ${response.errorCode} ${response.errorMessage}`);
  }

  /** Repeats a step until it succeeds, because not all brokers know of a change at once. */
  async eventually(step: () => PromiseLike<unknown>): Promise<void> {
    const succeeds = (): PromiseLike<boolean> =>
      step().then(
        () => true,
        () => false,
      );
    if (!(await waitUntil(async () => succeeds(), 30_000, 20))) await step();
  }

  untilQuiet(): Promise<void> {
    return untilQuiet(this.#servers as System, 1_000, 100);
  }

  stopBroker(): Promise<void> {
    return this.shared('stopped', async () => {
      process.kill(this.#servers.brokerPids[stoppedBroker - 1] as number, 'SIGTERM');
      await this.eventually(async () => must((await this.admin.describeCluster()).brokers.length === 2, 'two brokers'));
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.client.close({ timeoutMs: 0 });
  }

  async #settled<State>(creation: Promise<State>): Promise<State> {
    const state = await creation;
    await this.untilQuiet();
    return state;
  }
}
