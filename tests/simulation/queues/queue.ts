import { type Admin, type Client, KafkaError } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { sleep } from '@naru/runtime';
import { SeededRandom } from '@naru/runtime/simulated';
import { copiesTopic } from '../checkers/copies.ts';
import type { SharePartitionChecker } from '../checkers/share-partition.ts';
import { ShareChecker } from '../checkers/shares.ts';
import type { Truth } from '../checkers/truth.ts';
import { churnTopic } from '../swarm/churn.ts';
import { pick } from '../swarm/parameters.ts';
import type { RunLog } from '../swarm/run-log.ts';
import { needChurn } from '../swarm/schedule.ts';
import { require } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';
import { lettersTopic, type QueueParameters, queueGroup } from './parameters.ts';
import { withShareWire } from './share-wire.ts';
import { QueueWorker } from './workers.ts';

const stepMs = 200;
const retryIntervalMs = 1_100;
/** Two clocks can differ by 120 s, and a stored due time waits for the slower one. */
const drainMsMax = 180_000;

/** The share group of a run. Its workers consume the topics that the other workloads write. */
export class Queue {
  readonly checker: ShareChecker;
  readonly workers: readonly QueueWorker[];
  readonly #world: World;
  readonly #parameters: QueueParameters;
  readonly #runLog: RunLog;
  readonly #admin: Admin;
  readonly #topics: readonly string[];
  #phase: 'running' | 'resetting' | 'over' = 'running';
  #isDraining = false;
  failure: unknown;

  constructor(world: World, truth: Truth, runLog: RunLog, client: Client, parameters: QueueParameters) {
    this.#world = world;
    this.#parameters = parameters;
    this.#runLog = runLog;
    this.#admin = client.admin({ 'default.api.timeout.ms': 3_000, 'request.timeout.ms': 1_500 });
    const topics = world.parameters.topics.map(({ name }) => name);
    if (world.parameters.hasTable) topics.push('table');
    if (world.parameters.transactions !== undefined) topics.push(copiesTopic);
    if (world.parameters.faults.some(({ kind }) => needChurn.has(kind))) topics.push(churnTopic);
    const checker = new ShareChecker(world, truth, parameters, topics);
    this.#topics = topics;
    this.checker = checker;
    world.wrappers.push((id, runtime) =>
      withShareWire(runtime, world.workerHosts, (host, memberId) => checker.open(id, host, memberId)),
    );
    const context = { world, runLog, checker, parameters, topics, fail: this.#fail };
    this.workers = world.workerHosts.map((_, index) => new QueueWorker(context, index));
  }

  readonly #fail = (error: unknown): void => {
    this.failure ??= error;
  };

  async start(): Promise<void> {
    const { brokerWritesLetters, isReadCommitted, backoffMs, lettersLateMs, keyConcurrency } = this.#parameters;
    const set = {
      'share.auto.offset.reset': 'earliest',
      'share.isolation.level': isReadCommitted ? 'read_committed' : 'read_uncommitted',
      'share.retry.backoff.ms': `${backoffMs}`,
      'errors.deadletterqueue.copy.record.enable': 'true',
      ...(keyConcurrency && { 'share.key.concurrency': `${keyConcurrency}` }),
      ...(brokerWritesLetters && { 'errors.deadletterqueue.topic.name': lettersTopic }),
    };
    const changes = [{ resource: { type: 'group', name: queueGroup }, set }] as const;
    while (!(await this.#succeeds(this.#admin.incrementalAlterConfigs(changes).orThrow())));
    this.#world.sim.at(lettersLateMs, () => this.#createLettersTopic().catch(this.#fail));
    this.#world.sim.at(stepMs, () => this.#supervise());
    this.#retryDeadJobs().catch(this.#fail);
  }

  /** Retries some dead jobs from time to time, while the faults last. Most of them fail and die again. */
  async #retryDeadJobs(): Promise<void> {
    const { sim, parameters } = this.#world;
    const random = new SeededRandom(`${parameters.seed} retries`);
    for (;;) {
      await sleep(this.#world.node('admin').runtime.timers, retryIntervalMs);
      if (this.#isDraining) return;
      const affected = this.#partitions.filter(({ topic, stored }) => topic !== churnTopic && stored?.deadOffsets.size);
      if (affected.length === 0) continue;
      const checker = pick(affected, random);
      const offsets = [...(checker.stored?.deadOffsets ?? [])].filter(() => random.chance(0.6));
      const selection = { topic: checker.topic, partition: checker.partition, offsets: offsets.map(BigInt) };
      const askedMs = sim.nowMs;
      for (const offset of offsets) checker.requestedRetries.add(offset);
      if (!(await this.#succeeds(this.#admin.retryDeadJobs(queueGroup, selection).orThrow()))) continue;
      for (const offset of offsets) checker.retried(offset, askedMs);
      this.checker.counts.retried += offsets.length;
    }
  }

  async #createLettersTopic(): Promise<void> {
    const configs = { 'errors.deadletterqueue.group.enable': true };
    const topics = [{ name: lettersTopic, partitions: 1, replicationFactor: 3, configs }];
    while (!(await this.#succeeds(this.#admin.createTopics(topics).orThrow())));
  }

  /** Waits a moment after a failure, so that the caller can repeat the request. */
  async #succeeds(request: Promise<unknown>): Promise<boolean> {
    try {
      await request;
      return true;
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      this.#runLog.write('admin', `queue: ${error.message}`);
      await sleep(this.#world.node('admin').runtime.timers, stepMs);
      return error.code === errorCodes.TOPIC_ALREADY_EXISTS;
    }
  }

  /** The offsets topic has one partition in these runs. */
  coordinatorHost(): string | undefined {
    const leader = this.#world.control.stateOf('__consumer_offsets', 0)?.leader ?? -1;
    return leader < 0 ? undefined : `b${leader}`;
  }

  #supervise(): void {
    if (this.#phase === 'running') for (const worker of this.workers) worker.supervise();
    if (this.#phase !== 'over') this.#world.sim.at(stepMs, () => this.#supervise());
  }

  /**
   * Empties the group, and then moves or deletes its progress. A frozen worker keeps its share sessions meanwhile.
   * Returns a description, or undefined if a reset is already in progress.
   */
  reset(random: SeededRandom): string | undefined {
    if (this.#phase !== 'running') return undefined;
    this.#phase = 'resetting';
    for (const worker of this.workers) {
      if (random.chance(0.2)) worker.pause(3_000);
      else worker.close(300);
    }
    const admin = this.#admin;
    const { topic, partition, name, records } = pick(
      this.#partitions.filter((each) => each.topic !== churnTopic),
      random,
    );
    const offset = random.nextInt(records.endOffset + 1);
    const isDeletion = random.chance(0.3);
    this.checker.requestedResets.add(isDeletion ? topic : `${name}@${offset}`);
    this.#repeatReset(() =>
      isDeletion
        ? admin.deleteShareGroupOffsets(queueGroup, [topic]).orThrow()
        : admin.alterShareGroupOffsets(queueGroup, [{ topic, partition, offset: BigInt(offset) }]).orThrow(),
    ).catch(this.#fail);
    return isDeletion ? `deletes ${topic}` : `${name} to ${offset}`;
  }

  async #repeatReset(request: () => Promise<unknown>): Promise<void> {
    const { sim } = this.#world;
    for (const untilMs = sim.nowMs + 3_000; sim.nowMs < untilMs; ) {
      if (!(await this.#succeeds(request()))) continue;
      this.checker.counts.resets++;
      break;
    }
    this.#phase = 'running';
  }

  /** The partitions of the consumed topics that exist now. */
  get #partitions(): SharePartitionChecker[] {
    const { control } = this.#world;
    return this.#topics
      .filter((topic) => control.isLive(topic))
      .flatMap((topic) => {
        const found: SharePartitionChecker[] = [];
        while (control.replicasOf(topic, found.length).length > 0)
          found.push(this.checker.at({ topicId: control.topicIdOf(topic) ?? '', partition: found.length }));
        return found;
      });
  }

  /** Q7, row 93: when the producers have stopped, every record is finished and the reported lag is zero. */
  async drain(): Promise<void> {
    const { sim } = this.#world;
    this.#isDraining = true;
    for (const untilMs = sim.nowMs + drainMsMax; ; await sim.runFor(stepMs)) {
      const left = this.#unfinished() ?? (await sim.complete(this.#reportedLag()));
      if (left === undefined && this.#phase === 'running') break;
      require(sim.nowMs < untilMs, 'Q7', () => [left, ...this.workers.map((each) => each.describe())].join('\n'));
    }
    this.#phase = 'over';
    for (const worker of this.workers) worker.close(1_000);
    await sim.runUntil(() => this.workers.every(({ node }) => !node.alive));
  }

  #unfinished(): string | undefined {
    const partition = this.#partitions.find(({ unfinished }) => unfinished.length > 0);
    if (partition === undefined) return undefined;
    const [first = 0, ...others] = partition.unfinished;
    return `${partition.name}@${first} and ${others.length} other records are unfinished\n${partition.describe(first)}`;
  }

  async #reportedLag(): Promise<string | undefined> {
    const listed = this.#admin.listShareGroupOffsets(queueGroup).settled();
    if (!(await this.#succeeds(listed))) return 'the offsets of the group cannot be listed';
    const behind = (await listed).find(({ lag }) => lag !== 0n);
    return behind && `${behind.topic}-${behind.partition} has the lag ${behind.lag}`;
  }
}
