import type { SavedPartition } from '@naru/broker/backup';
import { Client } from '@naru/client';
import type { SeededRandom } from '@naru/runtime/simulated';
import { epochStep } from '../../../services/broker/src/restore/adoption-plan.ts';
import { CompactionChecker } from '../checkers/compaction.ts';
import { CoordinatorChecker } from '../checkers/coordinator.ts';
import { checkProgress } from '../checkers/progress.ts';
import { ReplicaChecker } from '../checkers/replica.ts';
import { compareReplicas } from '../checkers/replicas-equal.ts';
import type { CheckedPoint } from '../checkers/restore-points.ts';
import { Truth } from '../checkers/truth.ts';
import { Reminders } from '../schedules/reminders.ts';
import { FaultAtlas } from '../swarm/fault-atlas.ts';
import { pick } from '../swarm/parameters.ts';
import type { RunLog } from '../swarm/run-log.ts';
import { require } from '../swarm/violation.ts';
import { idOf, World } from '../swarm/world.ts';
import { Backup } from './backup.ts';
import { installPoint } from './operator.ts';
import { RestoredApplications } from './restored-applications.ts';
import { replaceObjects } from './watched-store.ts';

/** Longer than the errors of the clocks in the lost cluster. */
const outageMs = 120_000;

/**
 * Checks B6 and B7 on a new cluster that is restored from a random point of a lost one. The usual checkers first
 * receive the batches that were committed before that point, so they judge the new cluster as its continuation.
 */
export class RestoredRun {
  readonly world: World;
  readonly reminders: Reminders | undefined;
  readonly #lost: Backup;
  readonly #runLog: RunLog;
  readonly #random: SeededRandom;
  readonly #truth = new Truth();
  readonly #compaction = new CompactionChecker(this.#truth);
  /** No broker is damaged. */
  readonly #atlas = new FaultAtlas(-1);
  readonly #backup: Backup;
  readonly #applications: RestoredApplications;
  readonly #isLast: boolean;

  /** `count` is 1 for the first restore of a seed. */
  constructor(lost: Backup, count: number, runLog: RunLog) {
    const { parameters } = lost.world;
    this.#lost = lost;
    this.#runLog = runLog;
    this.#isLast = count === lost.parameters.restores;
    this.world = new World({ ...parameters, seed: parameters.seed + 2 ** 32, coordinators: 1 }, runLog);
    this.#random = this.world.sim.random.fork('restore');
    const { runtime } = this.world.node('admin');
    const elapsedMs = lost.world.node('admin').runtime.clock.wallMs() - runtime.clock.wallMs();
    for (const node of this.world.sim.nodes) node.setWallOffset(elapsedMs + outageMs);
    const client = new Client({ bootstrapServers: this.world.bootstrapServers, runtime, logger: false });
    this.#backup = new Backup(this.world, this.#truth, runLog, client);
    this.#backup.checker.isSuspended = true;
    this.#applications = new RestoredApplications(this.#backup, this.#truth, client, count);
    this.reminders = parameters.hasReminders && new Reminders(this.world, this.#truth);
    this.#attachCheckers();
  }

  /** Returns the backup of the restored cluster. */
  async play(lostReminders: Reminders | undefined): Promise<Backup> {
    const { world } = this;
    const point = this.#choosePoint();
    this.#runLog.write('FAULT', `the cluster is lost, and is restored from ${point.name}`);
    this.#replay(point);
    this.reminders?.workload.calls.push(...(lostReminders?.callsAt(point.partitions) ?? []));
    await world.sim.complete(
      installPoint(world.node('c1').runtime, world.coordinatorConfig(1), point.round, world.brokerIds),
    );
    world.startAll();
    this.#applications.startSurvivors();
    this.#applications.restored();
    if (this.#random.chance(0.6)) await this.#interrupt();
    await world.sim.runUntil(() => world.brokers.size === world.brokerIds.length);
    if (this.reminders !== undefined) await this.reminders.check();
    await this.#checkReplicas();
    this.#checkTopics(point);
    await this.#applications.check();
    await this.#backup.readEverything();
    if (!this.#isLast || this.#random.chance(0.4)) await this.#resume();
    await this.#checkReplicas();
    return this.#backup;
  }

  describeState(): string {
    const { sim, brokers, control, endings } = this.world;
    const states = [...control.states].map(([path, state]) => `${path} ${JSON.stringify(state)}`);
    const heading = `at ${sim.nowMs.toFixed(0)} ms of a restored cluster, with brokers ${[...brokers.keys()]}`;
    return [heading, ...endings.slice(-10), ...states].join('\n');
  }

  /** The store is that of the end of the run, with the objects of the point if it has expired since. */
  #choosePoint(): CheckedPoint {
    const { checker, bucket } = this.#lost;
    const complete = [...checker.points, ...checker.checkListedPoints()].filter(({ kind }) => kind !== 'partial');
    // The applications are idle at the later points.
    const point = pick(complete.slice(0, 1 + this.#random.nextInt(2 * complete.length)), this.#random);
    replaceObjects(this.#backup.bucket.objects, [...bucket.objects, ...point.objects]);
    return point;
  }

  #replay(point: CheckedPoint): void {
    const { logs } = this.#lost;
    const ends = new Map(point.partitions.map((saved) => [logs.of(saved), saved.endOffset]));
    for (const [index, { log, event: _, ...batch }] of logs.batches.entries()) {
      if (index === logs.inheritedCount) this.#applications.restored();
      if (batch.endOffset > (ends.get(log) ?? 0)) continue;
      const truth = this.#truth.of(log.topicId, log.partition, log.topic);
      truth.leaders.set(batch.leaderEpoch, 'the lost cluster');
      truth.commit([batch], 'the lost cluster');
    }
    this.#backup.logs.inheritedCount = this.#backup.logs.batches.length;
    for (const saved of point.partitions) this.#expectRestored(point, saved);
  }

  /** A restore drops the states of transactions, and writes their markers in an epoch that has no leader. */
  #expectRestored({ tree }: CheckedPoint, saved: SavedPartition): void {
    const { topic, topicId, partition } = saved;
    const truth = this.#truth.of(topicId, partition, topic);
    const isEmptied = topic === '__transaction_state';
    this.#backup.logs.of(saved).deletableBelow = isEmptied ? saved.endOffset : saved.startOffset;
    if (isEmptied) this.#compaction.emptied(truth);
    const state = tree.find(({ path }) => path === `/brokers/topics/${topic}/partitions/${partition}/state`);
    if (state) truth.leaders.set(JSON.parse(`${Buffer.from(state.data)}`).leader_epoch + epochStep, 'the restore');
  }

  /** Nodes fail during the download, the adoption or the first elections, and so does the store. */
  async #interrupt(): Promise<void> {
    const [{ world, bucket }, random] = [this.#backup, this.#random];
    const mayLosePower = world.parameters.topics.every(({ flushBeforeAck }) => flushBeforeAck);
    bucket.faults = { lostResponseRate: pick([0, 0.03], random) };
    for (let left = 1 + random.nextInt(3); left > 0; left--) {
      const event = world.sim.eventCount + random.nextInt(2_500);
      await world.sim.runUntil(() => world.sim.eventCount >= event, 600_000);
      for (const host of random.chance(0.3) ? world.serverHosts : [pick(world.serverHosts, random)]) {
        const how = mayLosePower ? pick(['crash', 'power', 'power-lost'] as const, random) : 'crash';
        this.#runLog.write('FAULT', `${host} restarts (${how})`);
        world.kill(host, how);
        world.start(host);
      }
    }
    bucket.heal();
  }

  #checkTopics(point: CheckedPoint): void {
    for (const { topic, topicId } of point.partitions) {
      // A deletion may have been in progress.
      require(topic === 'churn' || this.world.control.topicIdOf(topic) === topicId, 'B6', () =>
        `${topic} is not restored`);
    }
  }

  async #checkReplicas(): Promise<void> {
    await checkProgress({ sim: this.world.sim, brokers: () => this.world.brokers.values() });
    compareReplicas(this.world, this.#truth, this.#atlas, this.#compaction, { onlyCommitted: true });
  }

  async #resume(): Promise<void> {
    this.#backup.checker.isSuspended = false;
    await this.world.sim.complete(this.#backup.operator.resume());
    await this.#backup.settle();
  }

  #attachCheckers(): void {
    const { world } = this;
    const replicas = new ReplicaChecker(world, this.#truth, this.#atlas);
    const coordinators = new CoordinatorChecker(world);
    world.sim.afterEvent((host) => {
      for (const [id, coordinator] of world.coordinators) coordinators.afterEvent(id, coordinator);
      const broker = host?.startsWith('b') ? world.brokers.get(idOf(host)) : undefined;
      if (broker !== undefined) replicas.afterEvent(broker);
      this.#backup.checker.afterEvent(host);
    });
  }
}
