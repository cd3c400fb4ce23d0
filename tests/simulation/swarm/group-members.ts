import { Client, type Consumer, type ConsumerRecord, KafkaError, type TopicPartition, WakeupError } from '@naru/client';
import { sleep } from '@naru/runtime';
import { commitStamp, type GroupLogChecker } from '../checkers/group-log.ts';
import type { Progress } from '../checkers/group-progress.ts';
import type { History } from './history.ts';
import type { GroupParameters, MemberStyle } from './parameters.ts';
import type { RunLog } from './run-log.ts';
import { require, Violation } from './violation.ts';
import type { World } from './world.ts';

export const groupId = 'workers';
const closeTimeoutMs = 5_000;
const restartAfterMs = 300;

type Records = readonly ConsumerRecord<Buffer, Buffer>[];
type Commit = TopicPartition & { readonly offset: number; readonly metadata: string };

/** Shared by all members of the group. */
export interface GroupContext {
  readonly world: World;
  readonly history: History;
  readonly runLog: RunLog;
  readonly progress: Progress;
  readonly checker: GroupLogChecker;
  readonly parameters: GroupParameters;
  readonly topics: readonly string[];
}

/** A machine that runs one member of the group and restarts it whenever it exits. */
export class GroupMember {
  readonly host: string;
  readonly #context: GroupContext;
  readonly #holders: Holders;
  readonly style: MemberStyle;
  readonly #instanceId: string;
  /** The current consumer, or the last one. */
  consumer: Consumer | undefined;
  #stop = new AbortController();
  #isRunning = false;
  #starts = 0;
  /** The first unexpected error. */
  failure: unknown;

  constructor(host: string, context: GroupContext, holders: Holders, index: number) {
    this.host = host;
    this.#context = context;
    this.#holders = holders;
    const { styles, statics } = context.parameters;
    this.style = styles[index] as MemberStyle;
    this.#instanceId = statics[index] ? host : '';
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  get node(): ReturnType<World['node']> {
    return this.#context.world.node(this.host);
  }

  /** Does nothing if it is running. */
  start(): void {
    if (!this.node.alive) this.node.restart();
    if (this.#isRunning) return;
    this.#isRunning = true;
    const { world, topics, parameters, history } = this.#context;
    const { runtime } = this.node;
    const client = new Client({ 'bootstrap.servers': world.bootstrapServers, runtime });
    const consumer = client.consumer({
      'group.id': groupId,
      'group.instance.id': this.#instanceId,
      'auto.offset.reset': 'earliest',
      'enable.auto.commit': this.style === 'auto' || this.style === 'run',
      'auto.commit.interval.ms': 300,
      'request.timeout.ms': 3_000,
      ...parameters.settings,
      ...parameters.settingsOf[this.#drawProtocol()],
    });
    this.consumer = consumer;
    this.#stop = new AbortController();
    const { signal } = this.#stop;
    consumer.subscribe(topics, {
      onPartitionsAssigned: (partitions) => {
        for (const { topic, partition } of partitions) history.assigned(this.host, topic, partition);
        this.#guard(() => this.#holders.take(this, partitions));
      },
      onPartitionsRevoked: (partitions) => this.#holders.give(this, partitions),
    });
    this.#work(consumer, signal)
      .catch((error: unknown) => {
        if (!signal.aborted) this.failure ??= error;
      })
      .then(() => client.close({ timeoutMs: closeTimeoutMs }))
      .catch((error: unknown) => {
        if (!(error instanceof KafkaError)) this.failure ??= error;
      })
      .then(() => {
        if (this.node.runtime !== runtime) return;
        this.#isRunning = false;
        // The application exited on its own. Restart it, as a supervisor would.
        if (!signal.aborted) world.sim.at(restartAfterMs, () => this.node.alive && this.start());
      });
  }

  #drawProtocol(): 'classic' | 'consumer' {
    const { world, parameters } = this.#context;
    this.#starts++;
    if (parameters.protocol !== 'mixed') return parameters.protocol;
    return world.sim.random.fork(`protocol of ${this.host}, start ${this.#starts}`).chance(0.5)
      ? 'classic'
      : 'consumer';
  }

  /** A graceful shutdown, as after SIGTERM. */
  leave(): void {
    this.#stop.abort();
    this.consumer?.wakeup();
  }

  /** kill -9. */
  crash(): void {
    this.node.crash();
    this.#isRunning = false;
    this.#holders.forget(this);
  }

  async #work(consumer: Consumer, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        if (this.style === 'run') await this.#run(consumer, signal);
        else await this.#poll(consumer);
      } catch (error) {
        if (error instanceof WakeupError) continue;
        if (!(error instanceof KafkaError)) throw error;
        this.#context.runLog.write(this.host, `${error.name} ${error.message}`);
        // For example, its own earlier JoinGroup was delayed and took over its instance id.
        if (error.fatal) return;
        // Records that a consumer has read must never disappear, and retention deletes nothing in these runs.
        if (/LogTruncation|OffsetOutOfRange|Corrupt/.test(error.name))
          throw new Violation('C8', `${this.host}: ${error.message}`);
        await sleep(this.node.runtime.timers, 50);
      }
    }
  }

  async #run(consumer: Consumer, signal: AbortSignal): Promise<void> {
    await consumer.run({ concurrency: 3, orderBy: 'partition', signal }, async (record) => {
      this.#read([record]);
      // Not for every record: the member has to keep up with the producers of a partition.
      if (record.offset % 16n === 0n) await sleep(this.node.runtime.timers, this.#context.parameters.workMs);
      this.#processed([record]);
    });
  }

  async #poll(consumer: Consumer): Promise<void> {
    const records = await consumer.poll(300);
    const { memberId, generation } = consumer.health();
    this.#context.checker.isIn(this.host, groupId, memberId, generation);
    this.#read(records);
    if (this.style === 'auto') this.#processed(records);
    if (records.length === 0) return;
    await sleep(this.node.runtime.timers, this.#context.parameters.workMs);
    this.#processed(records);
    if (this.style === 'sync') await this.#commitSync(consumer, records);
    if (this.style === 'async') this.#commitAsync(consumer, records);
  }

  #read(records: Records): void {
    for (const { topic, partition, offset, value, leaderEpoch } of records) {
      this.#context.history.polled({
        consumer: this.host,
        topic,
        partition,
        offset: Number(offset),
        value,
        leaderEpoch,
      });
    }
  }

  #processed(records: Records): void {
    for (const { topic, partition, offset } of records)
      this.#context.progress.processed(groupId, topic, partition, Number(offset));
  }

  async #commitSync(consumer: Consumer, records: Records): Promise<void> {
    const offsets = this.#nextOffsets(consumer, records);
    await consumer.commitSync(offsets, { timeoutMs: 5_000 });
    this.#acked(offsets);
  }

  #commitAsync(consumer: Consumer, records: Records): void {
    const offsets = this.#nextOffsets(consumer, records);
    consumer.commitAsync(offsets, (error) => {
      if (error === undefined) this.#guard(() => this.#acked(offsets));
    });
  }

  #nextOffsets(consumer: Consumer, records: Records): readonly Commit[] {
    const last = new Map(records.map((record) => [`${record.topic}-${record.partition}`, record]));
    const { memberId, generation } = consumer.health();
    const metadata = this.#context.parameters.protocol === 'classic' ? '' : commitStamp(memberId, generation);
    return [...last.values()].map(({ topic, partition, offset }) => {
      return { topic, partition, offset: Number(offset) + 1, metadata };
    });
  }

  #acked(offsets: readonly Commit[]): void {
    for (const { topic, partition, offset } of offsets) this.#context.checker.acked(groupId, topic, partition, offset);
  }

  /** The SDK only logs errors that a callback throws. */
  #guard(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.failure ??= error;
    }
  }
}

/** Checks G1 as the members see it. */
class Holders {
  readonly #holders = new Map<string, Set<GroupMember>>();

  /**
   * No other member may still hold the partition, except a paused machine or a member that knows that it has left the
   * group. A paused member learns of its loss before it does anything.
   */
  take(member: GroupMember, partitions: readonly TopicPartition[]): void {
    for (const { topic, partition } of partitions) {
      const name = `${topic}-${partition}`;
      const holders = this.#holders.get(name) ?? new Set();
      this.#holders.set(name, holders);
      for (const other of holders) {
        if (other === member || other.node.paused || other.consumer?.health().status === 'lost') continue;
        const health = JSON.stringify(other.consumer?.health());
        require(false, 'G1', () => `${member.host} was assigned ${name}, which ${other.host} still holds: ${health}`);
      }
      holders.add(member);
    }
  }

  give(member: GroupMember, partitions: readonly TopicPartition[]): void {
    for (const { topic, partition } of partitions) this.#holders.get(`${topic}-${partition}`)?.delete(member);
  }

  forget(member: GroupMember): void {
    for (const holders of this.#holders.values()) holders.delete(member);
  }
}

/** The group of a run, on the machines `g1`… */
export class GroupMembers {
  readonly members: readonly GroupMember[];
  readonly #context: GroupContext;

  constructor(context: GroupContext) {
    this.#context = context;
    const holders = new Holders();
    this.members = context.world.memberHosts.map((host, index) => new GroupMember(host, context, holders, index));
  }

  start(): void {
    for (const member of this.members) member.start();
  }

  get failure(): unknown {
    return this.members.find(({ failure }) => failure !== undefined)?.failure;
  }

  member(host: string): GroupMember {
    return this.members.find((member) => member.host === host) as GroupMember;
  }

  /**
   * Whether all members are in a stable group, every partition has an owner, and all records below `ends` are processed
   * (G1, G6).
   */
  isSettled(ends: readonly (TopicPartition & { readonly offset: number })[]): boolean {
    const { progress } = this.#context;
    const owned = this.members.reduce((sum, { consumer }) => sum + (consumer?.assignment().length ?? 0), 0);
    return (
      owned === ends.length &&
      this.members.every(({ consumer }) => consumer?.health().status === 'stable') &&
      ends.every(({ topic, partition, offset }) => progress.upTo(groupId, topic, partition) >= offset)
    );
  }

  /** The state of each member, for error messages. */
  describeState(): string[] {
    return this.members.map(({ host, isRunning, style, consumer }) => {
      const held = consumer?.assignment().map(({ topic, partition }) => {
        return `${topic}-${partition} ${this.#context.progress.upTo(groupId, topic, partition)}`;
      });
      const { error, ...health } = consumer?.health() ?? { error: undefined };
      return `${host} ${style} ${isRunning ? 'runs' : 'is down'}: ${held} ${JSON.stringify(health)} ${error?.message ?? ''}`;
    });
  }

  /** The broker that currently coordinates the group. */
  coordinatorHost(): string | undefined {
    for (const [id, { groups }] of this.#context.world.brokers) {
      if (groups.shards.some((shard) => shard.find(groupId) !== undefined)) return `b${id}`;
    }
    return undefined;
  }
}
