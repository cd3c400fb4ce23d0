import type { Broker } from '@naru/broker';
import type { Consumer } from '@naru/client';
import type { Simulation } from '@naru/runtime/simulated';
import { slowBrokers } from '../../../services/broker/src/metadata/slow-brokers.ts';
import { remindersTopic } from '../../harness/schedules/workload.ts';
import { Backup, type BackupCounts } from '../backup/backup.ts';
import { purgedTopic } from '../backup/parameters.ts';
import { RestoredRun } from '../backup/restored-run.ts';
import { AccessChecker, guardedTopic } from '../checkers/access.ts';
import { ClientChecker } from '../checkers/client.ts';
import { CompactionChecker, compactedTopics } from '../checkers/compaction.ts';
import { CoordinatorChecker } from '../checkers/coordinator.ts';
import { copiesTopic } from '../checkers/copies.ts';
import { GroupLogChecker } from '../checkers/group-log.ts';
import { Progress } from '../checkers/group-progress.ts';
import { checkGroupsAreTheirLogs } from '../checkers/groups.ts';
import { checkIndexes, type Stamps } from '../checkers/log-index.ts';
import { MembershipChecker } from '../checkers/membership.ts';
import { checkProgress } from '../checkers/progress.ts';
import { ReplicaChecker } from '../checkers/replica.ts';
import { compareReplicas } from '../checkers/replicas-equal.ts';
import type { ShareCounts } from '../checkers/shares.ts';
import { TransactionLogChecker } from '../checkers/transaction-log.ts';
import { TransactionalRecords } from '../checkers/transactional-records.ts';
import { type Replica, Truth } from '../checkers/truth.ts';
import { lettersTopic } from '../queues/parameters.ts';
import { Queue } from '../queues/queue.ts';
import { Reminders } from '../schedules/reminders.ts';
import { AccessRace } from './access-race.ts';
import { Churn } from './churn.ts';
import { Copiers } from './copiers.ts';
import { FaultScript } from './faults.ts';
import { GroupMembers } from './group-members.ts';
import { History } from './history.ts';
import { checkLastingFault } from './lasting-fault.ts';
import type { Parameters } from './parameters.ts';
import { Placement } from './placement.ts';
import { postMortem } from './post-mortem.ts';
import { Registers } from './registers.ts';
import { Resizing } from './resizing.ts';
import { RunLog } from './run-log.ts';
import { needChurn } from './schedule.ts';
import { StaleReader } from './stale-reader.ts';
import { Table } from './table.ts';
import { playWithUncaughtErrors, Violation } from './violation.ts';
import { Workload } from './workload.ts';
import { idOf, World } from './world.ts';

/** The result of a run. */
export interface RunReport {
  readonly seed: number;
  readonly traceHash: string;
  /** The first invariant that was violated; undefined if none was. */
  readonly violation: { readonly invariant: string; readonly message: string } | undefined;
  readonly simulatedMs: number;
  readonly events: number;
  readonly acked: number;
  readonly sent: number;
  readonly polled: number;
  readonly elections: number;
  readonly isrChanges: number;
  readonly truncations: number;
  /** The brokers that were set aside at some time. */
  readonly setAside: number;
  readonly coordinatorTerms: number;
  /**
   * Generations of the classic protocol, epochs of server-assigned groups, changes between the two, and committed
   * offsets.
   */
  readonly generations: number;
  readonly epochs: number;
  readonly protocolChanges: number;
  readonly commits: number;
  /** Records that cleaners have removed, counted again in every check. */
  readonly cleaned: number;
  /** Completed reads and writes of the clients in `Registers`. */
  readonly registers: number;
  /** Requests that were denied because the client's permission had been revoked. */
  readonly denied: number;
  /** Committed transactions. */
  readonly transactions: number;
  /** Only in a run with a share group. */
  readonly queue?: ShareCounts;
  /** Only in a run with a backup. */
  readonly backup?: BackupCounts;
  /** The scheduled records that were delivered, in a run that has them. */
  readonly reminders?: number;
  readonly faults: Readonly<Record<string, number>>;
  /** Virtual milliseconds from the end of the faults until every ISR is complete. */
  readonly recoveredMs: number;
}

/** Interval of the checks that read whole logs, in virtual milliseconds. */
const checkpointMs = 4_000;
/** After the faults the cluster must recover within this time (C11, L7). */
const recoveryMsMax = 60_000;

/**
 * Runs one seed: a cluster with a workload and faults. Then the faults end, and the cluster must recover without losing
 * records.
 */
export async function runSeed(parameters: Parameters, runLog = new RunLog()): Promise<RunReport> {
  const run = new Run(parameters, runLog);
  try {
    await playWithUncaughtErrors(run, () => run.play());
    return run.report(undefined);
  } catch (error) {
    const violation = violationOf(error, run);
    if (runLog.isPrinted) run.explain(violation);
    return run.report(violation);
  }
}

function violationOf(error: unknown, run: Run): NonNullable<RunReport['violation']> {
  if (error instanceof Violation) return { invariant: error.invariant, message: error.message };
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  const invariant = error instanceof Error && error.name === 'SimulationTimeout' ? 'liveness' : 'crash';
  return { invariant, message: `${message}\n${run.describeState()}` };
}

class Run {
  readonly world: World;
  readonly #parameters: Parameters;
  readonly #runLog: RunLog;
  readonly #history = new History();
  readonly #truth = new Truth();
  readonly #replicas: ReplicaChecker;
  readonly #membership: MembershipChecker;
  readonly #clients: ClientChecker;
  readonly #coordinators: CoordinatorChecker;
  readonly #workload: Workload;
  readonly #churn: Churn;
  readonly #access: AccessRace | undefined;
  readonly #rights = new AccessChecker();
  readonly #placement: Placement;
  readonly #compaction: CompactionChecker;
  readonly #table: Table;
  readonly #registers: Registers;
  readonly #groupLog: GroupLogChecker;
  readonly #group: GroupMembers | undefined;
  readonly #copiers: Copiers | undefined;
  readonly #queue: Queue | undefined;
  readonly #backup: Backup | undefined;
  readonly #reminders: Reminders | undefined;
  readonly #staleReader: StaleReader;
  readonly #script: FaultScript;
  /** Coordinators that stay down until the end. */
  readonly #dead = new Set<string>();
  readonly #setAside = new Set<number>();
  #restored: RestoredRun | undefined;
  #recoveredMs = -1;
  #isOver = false;

  constructor(parameters: Parameters, runLog: RunLog) {
    this.#parameters = parameters;
    this.#runLog = runLog;
    this.world = new World(parameters, runLog);
    this.#membership = new MembershipChecker(this.world, this.#truth);
    this.#clients = new ClientChecker(this.world, this.#history, this.#truth);
    this.#coordinators = new CoordinatorChecker(this.world);
    this.#workload = new Workload(this.world, this.#history, runLog);
    this.#churn = new Churn(this.world, this.#workload.client('admin'));
    this.#access = parameters.hasAccess ? new AccessRace(this.world, this.#workload.client('admin')) : undefined;
    this.#compaction = new CompactionChecker(this.#truth);
    this.#table = new Table(this.world, this.#workload.client('admin'));
    this.#registers = new Registers(this.world);
    this.world.control.listenToTree(({ sessions }) => this.#registers.checkSessions(sessions));
    const progress = new Progress();
    this.#groupLog = new GroupLogChecker(this.world, this.#truth, progress);
    const topics = parameters.topics.map(({ name }) => name);
    const shared = { world: this.world, history: this.#history, runLog, progress, checker: this.#groupLog, topics };
    this.#group = parameters.group && new GroupMembers({ ...shared, parameters: parameters.group });
    this.#copiers = this.#transactions();
    this.#staleReader = new StaleReader(this.world, this.#truth);
    const operator = this.#workload.client('admin');
    this.#placement = new Placement(this.world, operator);
    const resizing = new Resizing(this.world, operator, runLog);
    this.#queue = parameters.queue && new Queue(this.world, this.#truth, runLog, operator, parameters.queue);
    this.#backup = parameters.backup && new Backup(this.world, this.#truth, runLog, operator);
    this.#reminders = parameters.hasReminders && new Reminders(this.world, this.#truth);
    const actors = { admin: this.#churn, placement: this.#placement, resizing, group: this.#group, queue: this.#queue };
    this.#script = new FaultScript(this.world, runLog, { ...actors, backup: this.#backup });
    this.#replicas = new ReplicaChecker(this.world, this.#truth, this.#script.atlas);
    this.world.observe({
      brokerStarted: ({ publisher }) =>
        publisher.subscribe(({ brokers }) => {
          for (const id of slowBrokers(brokers).keys()) this.#setAside.add(id);
        }),
      brokerEnded: (broker) => {
        try {
          // The messages that it sent in its last event count.
          this.#replicas.afterEvent(broker);
        } catch (violation) {
          // A broker that dies in a disk call would catch the violation as an error of its disk.
          this.world.sim.at(0, () => {
            throw violation;
          });
        }
        this.#rights.brokerEnded(broker.id);
      },
    });
    this.world.sim.afterEvent((host) => this.#afterEvent(host));
    if (runLog.isPrinted) this.#logStates();
  }

  /** The simulation that is running. A restored cluster has its own. */
  get sim(): Simulation {
    return (this.#restored ?? this).world.sim;
  }

  #transactions(): Copiers | undefined {
    const { transactions } = this.#parameters;
    if (transactions === undefined) return undefined;
    const records = new TransactionalRecords();
    const log = new TransactionLogChecker(this.#truth, records);
    const client = this.#workload.client('reader');
    return new Copiers({ world: this.world, parameters: transactions, client, log, records });
  }

  async play(): Promise<void> {
    const { sim } = this.world;
    const { faults, faultsMs, brokers } = this.#parameters;
    this.world.startAll();
    await sim.runUntil(() => this.world.brokers.size === brokers);
    if (this.#reminders !== undefined) await sim.complete(this.#reminders.start());
    if (this.#backup !== undefined) await sim.complete(this.#backup.enable());
    await sim.complete(this.#workload.createTopics());
    this.#backup?.start();
    if (this.#queue !== undefined) await sim.complete(this.#queue.start());
    this.#workload.start();
    this.#group?.start();
    if (this.#parameters.hasTable) this.#table.start();
    if ((this.#queue ?? this.#backup ?? this.#reminders) === undefined) this.#registers.start();
    this.#staleReader.start();
    this.#access?.start();
    this.#copiers?.start();
    if (faults.some(({ kind }) => needChurn.has(kind))) this.#churn.start();
    this.#checkpointLater();
    await sim.runFor(500);
    this.#script.schedule(faults);
    await sim.runFor(faultsMs);
    await this.#recover();
    await this.#queue?.drain();
    if (this.#reminders !== undefined) await this.#reminders.check();
    await this.#readEverything();
    if (this.#backup !== undefined) await this.#backup.settle();
    await checkProgress({ sim, brokers: () => this.world.brokers.values() });
    this.#isOver = true;
    await this.#compare();
    await sim.complete(this.#workload.close());
    await this.#surviveLastingFault();
    await this.#restore();
  }

  /** Restores a random point on empty machines. In some runs, the restored cluster is lost and restored as well. */
  async #restore(): Promise<void> {
    let lost = this.#backup;
    for (let count = 1; lost !== undefined && count <= lost.parameters.restores; count++) {
      const reminders = this.#restored?.reminders ?? this.#reminders;
      this.#restored = new RestoredRun(lost, count, this.#runLog);
      lost = await this.#restored.play(reminders);
      this.world.sim.trace(this.sim.traceHash);
    }
  }

  async #surviveLastingFault(): Promise<void> {
    const { lastingFault } = this.#parameters;
    if (lastingFault === undefined) return;
    for (const { disk } of this.world.sim.nodes) disk.stopFailingSyncs();
    // The other clients have done their work, and their requests would only cost time.
    for (const host of this.world.clientHosts) if (host !== 'admin') this.world.node(host).crash();
    const client = this.#workload.client('admin');
    if (await checkLastingFault(this.world, client, lastingFault, this.#runLog))
      this.#script.counts.set(lastingFault, 1);
  }

  /**
   * Ends the faults. A minority of the coordinators may stay down, and the rest of the cluster must recover within a
   * time limit: every request receives a response, and every replica is in sync.
   */
  async #recover(): Promise<void> {
    const { sim } = this.world;
    this.#runLog.write('FAULT', 'all faults end');
    const healedMs = sim.nowMs;
    this.#script.heal();
    this.#backup?.endFaults();
    this.#restartHosts();
    // Coordinators that are stopping or outside the quorum cannot replace those that stay down.
    const isStopping = (id: number): boolean => this.world.isStopping(`c${id}`);
    await sim.runUntil(
      () => this.#script.members.isComplete && !this.world.coordinatorIds.some(isStopping),
      recoveryMsMax,
    );
    const { coordinatorIds } = this.world;
    const random = sim.random.fork('core');
    const minority = Math.floor((coordinatorIds.length - 1) / 2);
    if (random.chance(0.3))
      while (this.#dead.size < minority) this.#dead.add(`c${coordinatorIds[random.nextInt(coordinatorIds.length)]}`);
    for (const host of this.#dead) this.world.kill(host);
    // A follower that fetches more slowly than producers write need not catch up while they write.
    this.#workload.pauseSending();
    this.#copiers?.pause();
    if (!this.#script.resizing.isIdle) await this.#finishResizing();
    if (this.#backup !== undefined) await this.#backup.recoverWithoutStore(() => this.#isHealthy());
    await sim.runUntil(() => this.#isHealthy(), recoveryMsMax);
    this.#recoveredMs = sim.nowMs - healedMs;
    this.#workload.resumeSending();
    await this.#settleTransactions();
    const acked = this.#history.ackedCount;
    await sim.runUntil(() => this.#history.ackedCount > acked + 20, recoveryMsMax);
    this.#workload.pauseSending();
    this.#churn.stop();
    this.#backup?.stop();
    this.#access?.stop();
    this.#table.stop();
    this.#registers.stop();
    this.#staleReader.stop();
    await sim.runUntil(() => this.#workload.openSends === 0 && this.#isHealthy(), recoveryMsMax);
  }

  /** Waits until each transactional producer makes progress and every transaction that was begun has ended. */
  async #settleTransactions(): Promise<void> {
    const copiers = this.#copiers;
    if (copiers === undefined) return;
    const { sim } = this.world;
    copiers.resume();
    const { commits } = copiers.counts;
    await sim.runUntil(() => copiers.counts.commits > commits + 10, recoveryMsMax);
    copiers.pause();
    await sim.runUntil(() => copiers.isSettled, recoveryMsMax);
    // A coordinator learns which records are replicated at the end of an event loop turn.
    await sim.runFor(100);
    copiers.check();
    copiers.stopReading();
  }

  /** A rebalance takes many steps, and slow disks of the coordinators can expire short sessions during each of them. */
  async #finishResizing(): Promise<void> {
    const { sim, parameters, coordinatorIds } = this.world;
    for (const { disk } of coordinatorIds.map((id) => this.world.node(`c${id}`))) {
      disk.times = { ...disk.times, sync: parameters.diskSyncDelay };
    }
    await sim.runUntil(() => this.#script.resizing.isIdle, 2 * recoveryMsMax);
  }

  /** Starts hosts that are down, repeatedly, because a shutdown may still be in progress. */
  #restartHosts(): void {
    // An offline data directory returns only when an operator restarts its broker.
    for (const [id, { conditions }] of [...this.world.brokers]) {
      const isOffline = conditions.some(({ name, text }) => name === 'directory-unusable' && text.includes('offline'));
      if (isOffline) this.world.kill(`b${id}`);
    }
    for (const host of this.world.serverHosts) if (!this.#dead.has(host)) this.world.start(host);
    this.#group?.start();
    if (!this.#isOver) this.world.sim.at(500, () => this.#restartHosts());
  }

  /** Whether every partition has an active leader and a complete ISR of current incarnations (R9). */
  #isHealthy(): boolean {
    const { control, brokers } = this.world;
    if (brokers.size < this.world.brokerIds.length) return false;
    for (const { topic, partition } of this.#partitions()) {
      const state = control.stateOf(topic, partition);
      const replicas = control.replicasOf(topic, partition);
      if (state === undefined || state.isr.length < replicas.length || control.isMoving(topic, partition)) return false;
      if (!state.isr.every((m) => brokers.get(m.brokerId)?.self?.brokerEpoch === m.brokerEpoch)) return false;
      const topicId = control.topicIdOf(topic) ?? '';
      if (brokers.get(state.leader)?.replicas.partitionById(topicId, partition)?.isLeader !== true) return false;
    }
    return true;
  }

  /** The partitions of the workload, the copiers, the groups, the dead letters, the table and the guarded topic. */
  *#partitions(): Iterable<{ readonly topic: string; readonly partition: number }> {
    yield* this.#workload.partitions;
    if (this.world.control.stateOf(copiesTopic, 0) !== undefined) yield* this.#copiers?.partitions ?? [];
    for (const topic of [guardedTopic, lettersTopic, purgedTopic, remindersTopic.name, ...compactedTopics]) {
      for (let partition = 0; this.world.control.stateOf(topic, partition) !== undefined; partition++) {
        yield { topic, partition };
      }
    }
  }

  /** C1, C11: a new consumer reads all records, and the consumers of the run reach the end. */
  async #readEverything(): Promise<void> {
    const { sim } = this.world;
    const client = this.#workload.client('admin');
    const consumer = client.consumer({ 'auto.offset.reset': 'earliest' });
    const { partitions } = this.#workload;
    consumer.assign(partitions);
    const ends = await sim.complete(consumer.endOffsets(partitions), recoveryMsMax);
    const readers = ['final', ...Array.from({ length: this.#parameters.consumers }, (_, index) => `k${index + 1}`)];
    const isAtEnd = (reader: string): boolean =>
      ends.every((end) => this.#clients.positionOf(reader, end.topic, end.partition) >= Number(end.offset));
    const read = async (): Promise<void> => {
      while (!isAtEnd('final')) await this.#pollFinal(consumer);
    };
    await sim.complete(read(), recoveryMsMax);
    await sim.runUntil(() => readers.every(isAtEnd), recoveryMsMax);
    const settled = ends.map((end) => ({ ...end, offset: Number(end.offset) }));
    await sim.runUntil(() => this.#group?.isSettled(settled) ?? true, recoveryMsMax);
    this.#clients.atEnd('final');
    this.#failIfAnyFailed();
    const tableId = this.world.control.topicIdOf('table');
    if (tableId !== undefined) {
      await sim.complete(this.#table.check(this.#truth.of(tableId, 0, 'table'), this.#compaction), recoveryMsMax);
    }
    await sim.complete(consumer.close());
  }

  async #pollFinal(consumer: Consumer): Promise<void> {
    for (const { topic, partition, offset, value, leaderEpoch } of await consumer.poll(500)) {
      this.#history.polled({ consumer: 'final', topic, partition, offset: Number(offset), value, leaderEpoch });
    }
  }

  /** L7: all replicas are identical once followers have fetched the last records. */
  async #compare(): Promise<void> {
    const { sim } = this.world;
    const areEqual = (): boolean =>
      [...this.#partitionsOnBrokers()].every(
        ({ log, end, committed }) => log.logEndOffset === end && log.flushedOffset === end && committed === end,
      );
    await sim.runUntil(areEqual, recoveryMsMax);
    compareReplicas(this.world, this.#truth, this.#script.atlas, this.#compaction);
    this.#membership.checkAll();
    await sim.runUntil(() => this.#areCoordinatorsEqual(), recoveryMsMax);
    this.#coordinators.checkpoint();
    await sim.complete(this.#checkIndexes(), recoveryMsMax);
    await sim.complete(checkGroupsAreTheirLogs(sim, [...this.world.brokers.values()]));
  }

  async #checkIndexes(): Promise<void> {
    const random = this.world.sim.random.fork('indexes');
    const { atlas } = this.#script;
    const stamps: Stamps = new Map();
    for (const [id, broker] of this.world.brokers) {
      for (const { partition: replica } of broker.replicas.hosted) {
        if (replica === undefined || replica.log.state.kind !== 'open' || replica.topic === 'churn') continue;
        // Cleaners still rewrite compacted logs, and lookups in damaged logs may fail.
        if (compactedTopics.has(replica.topic) || (id === atlas.victim && atlas.isDamaged(replica.log.directory)))
          continue;
        await checkIndexes(this.world.node(`b${id}`), replica, stamps, random);
      }
    }
  }

  *#partitionsOnBrokers(): Iterable<{
    readonly log: Replica['log'];
    readonly end: number;
    readonly committed: number;
  }> {
    for (const { topic, partition } of this.#partitions()) {
      const topicId = this.world.control.topicIdOf(topic) ?? '';
      const committed = this.#truth.of(topicId, partition, topic).highWatermark;
      const logs = this.world.control
        .replicasOf(topic, partition)
        .flatMap((id) => this.world.brokers.get(id)?.replicas.partitionById(topicId, partition)?.log ?? []);
      const end = Math.max(...logs.map((log) => log.logEndOffset));
      for (const log of logs) yield { log, end, committed };
    }
  }

  #areCoordinatorsEqual(): boolean {
    return new Set([...this.world.coordinators.values()].map((each) => each.tree().zxid)).size <= 1;
  }

  #afterEvent(host: string | undefined): void {
    if (host === undefined) {
      for (const broker of this.world.brokers.values()) this.#checkBroker(broker);
      for (const [id, coordinator] of this.world.coordinators) this.#coordinators.afterEvent(id, coordinator);
    } else {
      const installed = this.world.installedOn(host);
      if (installed === undefined) this.#failIfAnyFailed();
      else if (installed.broker) this.#checkBroker(installed.broker);
      else if (installed.coordinator) this.#coordinators.afterEvent(idOf(installed.host), installed.coordinator);
    }
    this.#queue?.checker.afterEvent();
    this.#backup?.checker.afterEvent(host);
  }

  /** Throws the first error of a background loop. */
  #failIfAnyFailed(): void {
    const { members, resizing } = this.#script;
    for (const part of [
      this.#workload,
      this.#group,
      members,
      resizing,
      this.#churn,
      this.#access,
      this.#placement,
      this.#table,
      this.#registers,
      this.#staleReader,
      this.#copiers,
      this.#queue,
    ]) {
      if (part?.failure !== undefined) throw part.failure;
    }
  }

  #checkBroker(broker: Broker): void {
    this.#membership.afterEvent(broker);
    this.#coordinators.brokerSees(broker);
    this.#replicas.afterEvent(broker);
    if (this.#access !== undefined) this.#rights.afterEvent(broker);
  }

  #checkpointLater(): void {
    this.world.sim.at(checkpointMs, () => {
      if (this.#isOver) return;
      this.#membership.checkAll();
      this.#coordinators.checkpoint();
      compareReplicas(this.world, this.#truth, this.#script.atlas, this.#compaction, { onlyCommitted: true });
      this.#checkpointLater();
    });
  }

  #logStates(): void {
    this.world.control.listen((topic, partition, state) => {
      const members = (some: readonly { brokerId: number; brokerEpoch: number }[]): string =>
        some.map((m) => `${m.brokerId}@${m.brokerEpoch}`).join(' ');
      this.#runLog.write(
        'STATE',
        `${topic}-${partition} v${state.version} zxid ${state.zxid}: leader ${state.leader} epoch ${state.leaderEpoch}, ISR [${members(state.isr)}], ELR [${members(state.elr)}]`,
      );
    });
  }

  /** Prints the violation and its context at the end of the trace. */
  explain({ invariant, message }: NonNullable<RunReport['violation']>): void {
    const finalState = { world: this.world, truth: this.#truth, history: this.#history, runLog: this.#runLog };
    this.#runLog.write('BROKEN', message.split('\n', 1)[0] ?? '');
    this.#runLog.print(['', ...postMortem(finalState, invariant, message), '']);
  }

  /** The state of the cluster, for a run that did not complete. */
  describeState(): string {
    if (this.#restored !== undefined) return this.#restored.describeState();
    const lines = [`at ${this.world.sim.nowMs.toFixed(0)} ms; open sends ${this.#workload.openSends}`];
    for (const { name } of this.world.sim.nodes) {
      const node = this.world.node(name);
      if (!node.alive || node.paused) lines.push(`${name} ${node.alive ? 'paused' : 'down'}`);
    }
    lines.push(`brokers ${[...this.world.brokers.keys()]}, coordinators ${[...this.world.coordinators.keys()]}`);
    lines.push(...(this.#group?.describeState() ?? []), ...(this.#copiers?.describeState() ?? []));
    for (const [path, state] of this.world.control.states) lines.push(`${path} ${JSON.stringify(state)}`);
    return [...lines, ...this.world.endings.slice(-10)].join('\n');
  }

  report(violation: RunReport['violation']): RunReport {
    const { sim, control } = this.world;
    return {
      seed: this.#parameters.seed,
      traceHash: sim.traceHash,
      violation,
      simulatedMs: sim.nowMs,
      events: sim.eventCount,
      acked: this.#history.ackedCount,
      sent: [...this.#history.all()].length,
      polled: this.#history.polledCount,
      elections: control.counts.elections,
      isrChanges: control.counts.isrChanges,
      truncations: this.#replicas.counts.truncations,
      setAside: this.#setAside.size,
      coordinatorTerms: this.#coordinators.highestTerm,
      ...this.#groupLog.counts,
      cleaned: this.#compaction.cleanedCount,
      registers: this.#registers.answered,
      denied: this.#access?.denied ?? 0,
      transactions: this.#copiers?.counts.commits ?? 0,
      ...(this.#queue && { queue: this.#queue.checker.counts }),
      ...(this.#backup && { backup: this.#backup.counts }),
      ...(this.#reminders && { reminders: this.#reminders.arrivals.length }),
      faults: Object.fromEntries(this.#script.counts),
      recoveredMs: this.#recoveredMs,
    };
  }
}
