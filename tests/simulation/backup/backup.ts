import { type Client, KafkaError } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { sleep } from '@naru/runtime';
import type { SeededRandom, SimulatedBucket } from '@naru/runtime/simulated';
import { BackupChecker } from '../checkers/backup.ts';
import { CommittedLogs } from '../checkers/committed-logs.ts';
import type { Truth } from '../checkers/truth.ts';
import { pick } from '../swarm/parameters.ts';
import type { RunLog } from '../swarm/run-log.ts';
import { require } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';
import { keepsRecords, OldReads } from './old-reads.ts';
import { BackupOperator } from './operator.ts';
import { type BackupParameters, purgedTopic, storeUrl } from './parameters.ts';
import { withWatchedStore } from './watched-store.ts';

export const backupCounts = ['complete points', 'partial points', 'expired objects', 'local removals'] as const;
export type BackupCounts = Record<(typeof backupCounts)[number], number>;

type RoundStep = 'begin' | 'upload' | 'commit' | 'expiry';

/** A request to a store that hangs ends only with its deadline of one minute. */
const waitMsMax = 150_000;

/** The backup of a run, with the clients that delete records and read old ones. */
export class Backup {
  readonly world: World;
  readonly parameters: BackupParameters;
  readonly bucket: SimulatedBucket;
  readonly logs: CommittedLogs;
  readonly checker: BackupChecker;
  readonly operator: BackupOperator;
  /** The nodes that reach a wrong store. */
  readonly misdirected = new Set<string>();
  readonly #client: Client;
  readonly #random: SeededRandom;
  readonly #ambushes = new Map<RoundStep, (brokerId: number) => void>();
  #isRunning = true;
  #runningLoops = 0;
  /** The latest round during which only one host had brokers. */
  #loneRound = -1;
  #ackedCount = 0;
  #deletionsCount = 0;

  constructor(world: World, truth: Truth, runLog: RunLog, client: Client) {
    this.world = world;
    this.parameters = world.parameters.backup as BackupParameters;
    this.bucket = world.sim.bucket(storeUrl);
    this.logs = new CommittedLogs(world.sim, truth);
    this.checker = new BackupChecker(world, this.logs, this.bucket);
    this.operator = new BackupOperator(world.node('admin').runtime, runLog);
    this.#client = client;
    this.#random = world.sim.random.fork('backup');
    world.wrappers.push((id, runtime) =>
      withWatchedStore(runtime, {
        isMisdirected: () => this.#isMisdirected(`b${id}`),
        onChange: (method, key) => this.#requested(id, method, key),
      }),
    );
    let lastRound = 0;
    world.control.listenToTree(({ znodes }) => {
      const { round = 0, runnerId = 0 } = this.checker.state ?? {};
      const registered = world.brokerIds.filter((id) => znodes.has(`/brokers/ids/${id}`)).map((id) => `b${id}`);
      if (registered.every((host) => world.nodesBeside(registered[0] ?? host).includes(host))) this.#loneRound = round;
      if (round > lastRound) this.#reached('begin', runnerId);
      lastRound = round;
    });
  }

  get counts(): BackupCounts {
    const { points, offloads } = this.checker;
    const partialCount = points.filter(({ kind }) => kind === 'partial').length;
    return {
      'complete points': points.length - partialCount,
      'partial points': partialCount,
      'expired objects': this.#deletionsCount,
      'local removals': offloads,
    };
  }

  async enable(): Promise<void> {
    await this.operator.enable(this.parameters);
  }

  start(): void {
    for (const loop of [this.#writeAndPurge(), this.#readOldRecords()]) {
      this.#runningLoops++;
      // An error ends the run as an unhandled rejection.
      void loop.then(() => this.#runningLoops--);
    }
  }

  stop(): void {
    this.#isRunning = false;
  }

  /** Calls `strike` once, with the next broker that reaches this step of a round. */
  atNext(step: RoundStep, strike: (brokerId: number) => void): void {
    this.#ambushes.set(step, strike);
  }

  endFaults(): void {
    this.misdirected.clear();
    this.checker.endLosses();
    this.bucket.heal();
    if (this.parameters.recoversWithoutStore)
      this.bucket.faults = { outage: this.#random.chance(0.2) ? 'hang' : 'refuse' };
  }

  /** B5: leaders are elected, replicas are repaired and records are acknowledged. Only then does the store return. */
  async recoverWithoutStore(isHealthy: () => boolean): Promise<void> {
    if (!this.parameters.recoversWithoutStore) return;
    const ackedBefore = this.#ackedCount;
    await this.#until('B5', 50_000, () => {
      if (!isHealthy()) return 'some partitions lack a leader or a replica';
      return this.#ackedCount < ackedBefore + 10 ? 'no records are acknowledged' : undefined;
    });
    this.bucket.heal();
  }

  /** B4, row 103: complete points resume, and the objects that they do not need disappear. */
  async settle(): Promise<void> {
    const { checker, bucket } = this;
    await this.world.sim.runUntil(() => this.#runningLoops === 0, waitMsMax);
    const round = checker.state?.round ?? 0;
    const earlierKeys = [...bucket.objects.keys()].filter((key) => /\/(points|partitions)\//.test(key));
    await this.#until('B4', waitMsMax, () => {
      const later = checker.points.filter((point) => point.round > round);
      if (later.every(({ kind }) => kind === 'partial')) return 'there is no new complete point';
      if (checker.state?.damage !== undefined) return 'intact objects are reported as unusable';
      const left = earlierKeys.find(
        (key) =>
          bucket.objects.has(key) && !checker.heldKeys.has(key) && !later.some(({ objects }) => objects.has(key)),
      );
      return left && `${left} does not expire`;
    });
    await this.readEverything();
  }

  async readEverything(): Promise<void> {
    const reads = new OldReads(this.#client, true);
    for (const log of this.logs.all.filter(keepsRecords))
      await this.world.sim.complete(reads.readWhole(log), waitMsMax);
  }

  async #until(invariant: string, limitMs: number, obstacle: () => string | undefined): Promise<void> {
    const { sim } = this.world;
    for (const untilMs = sim.nowMs + limitMs; obstacle() !== undefined; await sim.runFor(100)) {
      require(sim.nowMs < untilMs, invariant, () => `${obstacle()}: ${JSON.stringify(this.checker.state)}`);
    }
  }

  /** The last host saves without a witness, so the fault model does not let it be the faulty one. */
  #isMisdirected(host: string): boolean {
    if (!this.misdirected.has(host) || this.#loneRound === this.checker.state?.round) return false;
    this.checker.deceived.add(host);
    return true;
  }

  #requested(brokerId: number, method: 'put' | 'delete', key: string): void {
    this.checker.requested(brokerId, method, key);
    if (method === 'delete') this.#deletionsCount++;
    const stepOfPut = key.includes('/points/') ? 'commit' : 'upload';
    this.#reached(method === 'put' ? stepOfPut : 'expiry', brokerId);
  }

  #reached(step: RoundStep, brokerId: number): void {
    this.#ambushes.get(step)?.(brokerId);
    this.#ambushes.delete(step);
  }

  async #readOldRecords(): Promise<void> {
    const readers = [true, false].map((isReadCommitted) => new OldReads(this.#client, isReadCommitted));
    while (this.#isRunning) {
      await this.#pause();
      const logs = this.logs.all.filter(keepsRecords);
      if (logs.length > 0) await pick(readers, this.#random).sample(pick(logs, this.#random), this.#random);
    }
  }

  async #writeAndPurge(): Promise<void> {
    const admin = this.#client.admin({ 'default.api.timeout.ms': 2_000, 'request.timeout.ms': 1_000 });
    const configs = { 'segment.ms': 500, ...this.parameters.topicSettings };
    const topic = { name: purgedTopic, partitions: 1, replicationFactor: 3, configs };
    for (; ; await this.#pause()) {
      const [outcome] = await admin.createTopics([topic]).settled().catch(ignoreKafkaError);
      if (outcome && (outcome.error === undefined || outcome.error.code === errorCodes.TOPIC_ALREADY_EXISTS)) break;
    }
    const place = { topic: purgedTopic, partition: 0 };
    const log = this.logs.of({ ...place, topicId: this.world.control.topicIdOf(purgedTopic) ?? '' });
    const producer = this.#client.producer({ 'request.timeout.ms': 1_000 });
    for (let number = 0; this.#isRunning; await this.#pause()) {
      const records = Array.from({ length: 3 }, () => producer.send({ ...place, value: `${number++}` }));
      const acked = await Promise.all(records).catch(ignoreKafkaError);
      this.#ackedCount += acked.length;
      const retainedCount = Number(acked.at(-1)?.offset ?? -1) + 1 - log.deletableBelow;
      if (retainedCount <= 0 || this.#random.chance(0.8)) continue;
      log.deletableBelow += this.#random.chance(0.3) ? retainedCount : this.#random.nextInt(retainedCount);
      await admin
        .deleteRecords([{ ...place, beforeOffset: log.deletableBelow }])
        .settled()
        .catch(ignoreKafkaError);
    }
  }

  #pause(): Promise<void> {
    return sleep(this.world.node('admin').runtime.timers, 50 + this.#random.nextInt(300));
  }
}

function ignoreKafkaError(error: unknown): never[] {
  if (!(error instanceof KafkaError)) throw error;
  return [];
}
