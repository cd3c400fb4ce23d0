import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { base } from '../../compatibility/releases.ts';
import { Agent } from '../../harness/faults/agent.ts';
import { delay, monotonicMs } from '../../harness/faults/monotonic.ts';
import { type ChaosNetwork, client, type Endpoint } from '../../harness/faults/network.ts';
import { ShimControl } from '../../harness/faults/preload-shim.ts';
import { removeWithRun } from '../../harness/guardian/run.ts';
import { keepLogs } from '../../harness/logs.ts';
import { remindersTopic } from '../../harness/schedules/workload.ts';
import { waitUntil } from '../../harness/wait.ts';
import type { Mutant } from '../../simulation/mutants/mutant.ts';
import type { Cell } from '../cells.ts';
import { checkGroups, checkNoRebalance, groupFiguresOf } from '../checker/check-groups.ts';
import { checkHistory, judgeFinalRead } from '../checker/check-history.ts';
import { checkLeftovers } from '../checker/check-leftovers.ts';
import { checkAckedOnDisks, checkLogs, type ReplicaLog } from '../checker/check-logs.ts';
import { checkQueue, type QueueFigures, queueFiguresOf } from '../checker/check-queue.ts';
import { checkStreams, streamsFiguresOf } from '../checker/check-streams.ts';
import {
  abortedByErrors,
  checkTransactions,
  hasEnoughTransactions,
  transactionFiguresOf,
} from '../checker/check-transactions.ts';
import { figuresOf } from '../checker/figures.ts';
import { readReplicaLogs } from '../checker/read-logs.ts';
import type { Violation } from '../checker/violation.ts';
import { brokerNames, ChaosCluster, nodeNames, sessionTimeoutMs } from '../cluster/chaos-cluster.ts';
import { nodesOf } from '../cluster/layouts.ts';
import { NodeDisks } from '../cluster/node-disks.ts';
import type { Dice } from '../cluster/power-loss.ts';
import type { FaultContext, Targets } from '../faults/fault.ts';
import { CellBackup, tieredSettings } from '../workload/backup.ts';
import { GroupMembers } from '../workload/groups/members.ts';
import { type History, parseHistory } from '../workload/history.ts';
import { jobTopics } from '../workload/queue/jobs.ts';
import { QueueWorkers, queueBrokerSettings } from '../workload/queue/queue-workers.ts';
import { type StreamsOverrides, streamsBrokerSettings, variantOf } from '../workload/streams/settings.ts';
import { StreamsApplication } from '../workload/streams/streams-application.ts';
import { streamsTopics } from '../workload/streams/streams-history.ts';
import type { TrafficOptions } from '../workload/traffic.ts';
import {
  TransactionalClients,
  transactionalBrokerSettings,
  transactionalTopics,
} from '../workload/transactions/transactional-clients.ts';
import { ackBucketMs, type CellResult, type Note } from './result.ts';
import { StallMeter } from './stall-meter.ts';

export interface CellRunOptions {
  readonly cell: Cell;
  readonly network: ChaosNetwork;
  readonly directory: string;
  readonly seed: number;
  readonly faultMs: number;
  /** The compiled shim; undefined if the host cannot use it. */
  readonly shim: string | undefined;
  /** Path of the library that the workload's clients use. */
  readonly library: string;
  /** A mutant that is injected into all nodes. */
  readonly mutant?: Mutant | undefined;
  readonly streams?: StreamsOverrides | undefined;
}

const topic = 'chaos';
const groupId = 'chaos-group';
/** With one partition, its leader coordinates the group. */
const groupBrokerSettings = { 'offsets.topic.num.partitions': '1', 'group.initial.rebalance.delay.ms': '500' };
const warmUpMs = 3_000;
const recoveryMs = 3_000;
/** If enough nodes remain, writes must resume within the session timeout plus this time. */
const resumeSlackMs = 2_000;
const fullIsrTimeoutMs = 60_000;
/** The time limit of C11. */
const unseenTimeoutMs = 30_000;
const finalReadTimeoutMs = 60_000;
const ackedMin = 100;
const progressTimeoutMs = 30_000;

/**
 * Runs one cell: start, warm up, fault, heal, recover, read everything, stop, judge. `close` stops and unmounts
 * everything, even after an error.
 */
export class CellRun {
  readonly #options: CellRunOptions;
  readonly #violations: Violation[] = [];
  readonly #notes: Note[] = [];
  readonly #shims = new Map<Endpoint, ShimControl>();
  readonly #disks: NodeDisks;
  readonly #dice: Dice;
  readonly #keepFiles: () => void;
  #isReadToTheEnd = false;
  /** The logs on the brokers' disks after a graceful shutdown. */
  #logs: readonly ReplicaLog[] | undefined;
  #stalledMs = 0;
  #stopMs = Number.POSITIVE_INFINITY;
  #unseen = 0;
  #cluster: ChaosCluster | undefined;
  #traffic: Agent | undefined;
  #members: GroupMembers | undefined;
  #transactions: TransactionalClients | undefined;
  #streams: StreamsApplication | undefined;
  #queue: QueueWorkers | undefined;
  #reminders: Agent | undefined;
  #backup: CellBackup | undefined;
  #closed: Promise<void> | undefined;

  constructor(options: CellRunOptions) {
    this.#options = options;
    this.#disks = new NodeDisks(options.directory);
    this.#dice = diceOf(options.seed);
    this.#keepFiles = removeWithRun(options.directory);
  }

  async run(): Promise<CellResult> {
    const { cell, directory, seed, network } = this.#options;
    mkdirSync(directory, { recursive: true });
    const window = { startMs: monotonicMs(), fromMs: 0, toMs: 0, fullIsrMs: undefined as number | undefined };
    try {
      const cluster = await this.#start();
      window.startMs = monotonicMs();
      const traffic = await this.#startTraffic(cluster);
      await this.#startOtherClients(cluster);
      await delay(warmUpMs);
      window.fromMs = monotonicMs();
      const stalls = new StallMeter();
      await this.#fault(cluster);
      window.toMs = monotonicMs();
      this.#stalledMs = stalls.stop();
      await this.#heal(cluster);
      const full = this.#awaitFullIsr(cluster, window.toMs);
      await Promise.all([delay(recoveryMs), this.#streams?.recover()]);
      await this.#finishTransactions(window.toMs);
      await traffic.request({ command: 'stop-producers' });
      window.fullIsrMs = await full;
      await this.#finishApplications();
      await this.#finalRead(traffic);
      // A complete ISR may still shrink. While all links stall, no write is possible and no ISR shrinks. After the
      // links recover, TCP may take seconds to retransmit on some of them, and a leader then finds that those followers
      // lag. The logs are therefore compared only when no follower lags.
      await cluster.refresh();
      if (window.fullIsrMs !== undefined && !this.#isFull(cluster)) {
        window.fullIsrMs = await this.#awaitFullIsr(cluster, window.toMs);
      }
      await this.#stop(cluster);
      await this.#restore();
    } catch (error) {
      this.#violate('run', (error as Error).stack ?? String(error));
      window.toMs ||= monotonicMs();
      window.fromMs ||= window.toMs;
    }
    const endMs = monotonicMs();
    await this.close();
    const history = this.#readHistory();
    if (cell.mustLose) this.#judgeControl(history);
    else this.#judge(history, window);
    const since = (atMs: number) => atMs - window.startMs;
    const result: CellResult = {
      cell: cell.name,
      seed,
      network: network.kind,
      // A run that failed before its final read must not report all its records as lost.
      figures: { ...figuresOf(history, window), ...(!this.#isReadToTheEnd && { lost: undefined }) },
      group: this.#members && groupFiguresOf(this.#members.histories),
      transactions: this.#transactions && transactionFiguresOf(this.#transactions.history),
      streams: this.#streams && streamsFiguresOf(this.#streams.history, this.#streams.settings),
      queue: this.#queue && this.#judgeQueue(this.#queue, window),
      violations: this.#violations,
      faultFromMs: since(window.fromMs),
      faultToMs: since(window.toMs),
      stopMs: since(Math.min(this.#stopMs, endMs)),
      endMs: since(endMs),
      unseen: this.#unseen,
      fullIsrMs: window.fullIsrMs,
      acks: ackCounts(history, window.startMs),
      changes: (this.#cluster?.view.changes ?? []).map((change) => ({ ...change, atMs: since(change.atMs) })),
      notes: this.#notes.map(({ atMs, text }) => ({ atMs: since(atMs), text })),
      directory,
    };
    writeFileSync(join(directory, 'result.json'), JSON.stringify(result, undefined, 1));
    if (this.#violations.length === 0) rmSync(directory, { recursive: true, force: true });
    else keepLogs(directory, undefined, '**/{node.log*,*.txt,result.json}');
    return result;
  }

  /** Can be called during a run. */
  close(): Promise<void> {
    this.#closed ??= (async () => {
      await this.#members?.close();
      await this.#transactions?.close();
      await this.#streams?.close();
      await this.#queue?.close();
      await this.#reminders?.close();
      await this.#backup?.close();
      await this.#traffic?.close();
      await this.#cluster?.close();
      this.#options.network.heal();
      this.#disks.close();
      this.#keepFiles();
    })();
    return this.#closed;
  }

  async #start(): Promise<ChaosCluster> {
    const { cell, network, directory, shim, seed, streams } = this.#options;
    const { layout } = cell.fault;
    const fileSystem = cell.fault.needs.includes('xfs') ? 'xfs' : 'ext4';
    if (cell.fault.needs.includes('mount')) this.#disks.mount(layout ? nodesOf(layout) : brokerNames, fileSystem);
    if (shim !== undefined && cell.fault.needs.includes('shim')) {
      for (const name of nodeNames) {
        mkdirSync(join(directory, name), { recursive: true });
        this.#shims.set(name, new ShimControl(shim, join(directory, name), cell.fault.losesPageCache));
      }
    }
    const { members, hasTransactions, hasStreams, queue } = cell.workload;
    const cluster = new ChaosCluster({
      directory,
      network,
      layout,
      brokerSettings: {
        ...(members > 0 || hasTransactions || hasStreams || queue ? groupBrokerSettings : {}),
        ...(hasTransactions || hasStreams || queue ? transactionalBrokerSettings : {}),
        ...(hasStreams ? streamsBrokerSettings(variantOf(seed, streams)) : {}),
        ...(queue && queueBrokerSettings(queue)),
        ...cell.fault.brokerSettings,
      },
      hasDefaultTimeouts: cell.fault.hasDefaultTimeouts,
      dataDirectories: cell.fault.dataDirectories,
      usesLauncher: this.#options.mutant === undefined,
      openFilesMax: cell.fault.openFilesMax,
      environmentOf: (name) => ({ ...this.#shims.get(name)?.environment, ...mutantEnvironment(this.#options.mutant) }),
    });
    this.#cluster = cluster;
    await cluster.start(cell.fault.needs.includes('base') ? base : undefined);
    this.#backup = cell.workload.hasBackup && new CellBackup(cluster, this.#dice, (text) => this.#note(text));
    await this.#backup?.enable();
    const configs = {
      'min.insync.replicas': String(Math.max(1, cluster.replicationFactor - 1)),
      'flush.before.ack': String(cell.workload.flushBeforeAck),
      'segment.bytes': String(cell.workload.segmentBytes),
    };
    for (const [name, partitions] of this.#topics)
      await cluster.createTopic(name, partitions, { ...configs, ...(this.#isTiered(name) && tieredSettings) });
    return cluster;
  }

  #isTiered(name: string): boolean {
    return this.#backup !== undefined && name !== topic;
  }

  /** The names and partition counts of the workload's topics. */
  get #topics(): readonly (readonly [string, number])[] {
    const { partitions, hasTransactions, hasStreams } = this.#options.cell.workload;
    const transactional = hasTransactions ? [transactionalTopics.source, transactionalTopics.copies] : [];
    const output = hasStreams ? [streamsTopics.counts, streamsTopics.sums] : [];
    return [
      ...[...new Set([topic, this.#faultTopic])].map((name) => [name, partitions] as const),
      ...transactional.map((name) => [name, transactionalTopics.partitions] as const),
      ...output.map((name) => [name, streamsTopics.partitions] as const),
    ];
  }

  /** The topic whose leaders and replicas the fault aims at. */
  get #faultTopic(): string {
    if (this.#options.cell.workload.hasSchedules) return remindersTopic.name;
    return this.#options.cell.workload.queue ? jobTopics.plain : topic;
  }

  async #startTraffic(cluster: ChaosCluster): Promise<Agent> {
    const { cell, network, directory } = this.#options;
    this.#traffic = new Agent({
      script: new URL('../workload/traffic.ts', import.meta.url),
      commandPrefix: network.commandPrefix(client),
      errorFile: join(directory, 'clients.txt'),
      onStarted: (pid) => network.started(client, pid),
    });
    const options: TrafficOptions = {
      servers: cluster.bootstrapServers,
      topic,
      workload: cell.workload,
      historyFile: this.#historyFile,
      library: this.#options.library,
      groupId: cell.workload.members > 0 ? groupId : undefined,
    };
    await this.#traffic.request({ command: 'start', options });
    // Some clients take longer to start than others.
    await this.#awaitMore('acked');
    return this.#traffic;
  }

  async #awaitMore(command: 'acked' | 'committed'): Promise<void> {
    const deadline = monotonicMs() + progressTimeoutMs;
    const count = async () => (await this.#traffic?.request({ command })) ?? 0;
    const before = await count();
    while ((await count()) <= before) {
      if (monotonicMs() > deadline) throw new Error(`no record was ${command} within ${progressTimeoutMs} ms`);
      await delay(50);
    }
  }

  async #startOtherClients(cluster: ChaosCluster): Promise<void> {
    await this.#startMembers(cluster);
    await this.#startTransactions(cluster);
    await this.#startStreams(cluster);
    await this.#startQueue(cluster);
    await this.#startReminders(cluster);
  }

  async #startMembers({ bootstrapServers: servers }: ChaosCluster): Promise<void> {
    const { cell, network, directory } = this.#options;
    const { members: count, strategy, partitions } = cell.workload;
    if (count === 0) return;
    const members = new GroupMembers({ network, directory, member: { servers, topic, groupId, strategy } });
    this.#members = members;
    await Promise.all(Array.from({ length: count }, () => members.join()));
    await members.awaitAssignment(partitions);
  }

  async #startTransactions({ bootstrapServers: servers }: ChaosCluster): Promise<void> {
    const { cell, network, directory } = this.#options;
    if (!cell.workload.hasTransactions) return;
    const note = (text: string) => this.#note(text);
    this.#transactions = new TransactionalClients({ network, directory, servers, dice: this.#dice, note });
    await this.#transactions.start();
  }

  async #startStreams({ bootstrapServers: servers }: ChaosCluster): Promise<void> {
    const { cell, network, directory, seed, streams } = this.#options;
    if (!cell.workload.hasStreams) return;
    const input = { servers, topic, partitions: cell.workload.partitions };
    const note = (text: string) => this.#note(text);
    const variant = variantOf(seed, streams);
    this.#streams = new StreamsApplication({ ...input, network, directory, variant, dice: this.#dice, note });
    await this.#streams.start();
  }

  async #startQueue(cluster: ChaosCluster): Promise<void> {
    const { queue: shape, partitions } = this.#options.cell.workload;
    if (shape === undefined) return;
    const note = (text: string) => this.#note(text);
    const brokersWriteDeadLetters = this.#options.seed % 2 === 1;
    this.#queue = new QueueWorkers({ cluster, shape, partitions, brokersWriteDeadLetters, dice: this.#dice, note });
    await this.#queue.start();
  }

  async #startReminders({ bootstrapServers: servers }: ChaosCluster): Promise<void> {
    const { cell, network, directory, seed } = this.#options;
    if (!cell.workload.hasSchedules) return;
    this.#reminders = new Agent({
      script: new URL('../workload/reminders-process.ts', import.meta.url),
      commandPrefix: network.commandPrefix(client),
      errorFile: join(directory, 'reminders.txt'),
      onMessage: (violations) => this.#violations.push(...(violations as Violation[])),
      onStarted: (pid) => network.started(client, pid),
    });
    await this.#reminders.request({ command: 'start', servers, seed });
  }

  async #finishApplications(): Promise<void> {
    await Promise.all([this.#streams?.finish(), this.#queue?.finish()]);
    await this.#reminders?.request({ command: 'finish' });
  }

  async #finishTransactions(healedMs: number): Promise<void> {
    const failure = (step: Promise<void> | undefined) =>
      step?.then(
        () => undefined,
        (error: Error) => error.message,
      );
    const idle = await failure(this.#transactions?.awaitCommits(healedMs));
    if (idle !== undefined) this.#violate('liveness', idle);
    else await this.#transactions?.continueUntil(hasEnoughTransactions);
    const open = await failure(this.#transactions?.finish());
    if (open !== undefined) this.#violate('T18', open);
  }

  async #fault(cluster: ChaosCluster): Promise<void> {
    const { cell, faultMs } = this.#options;
    const members = this.#members;
    const context: FaultContext = {
      ...(await this.#targets(cluster)),
      cluster,
      topic: this.#faultTopic,
      partitions: cell.workload.partitions,
      faultMs,
      dice: this.#dice,
      targets: () => this.#targets(cluster),
      shim: (name) => {
        const control = this.#shims.get(name);
        if (control === undefined) throw new Error(`${name} runs without the shim`);
        return control;
      },
      diskOf: (name) => this.#disks.of(name),
      get members() {
        if (members === undefined) throw new Error('this workload has no group');
        return members;
      },
      groupCoordinator: () => {
        const leader = cluster.view.partition('__consumer_offsets', 0)?.leader ?? -1;
        return leader > 0 ? `broker-${leader}` : undefined;
      },
      note: (text) => this.#note(text),
      sleep: delay,
      awaitProgress: async () => {
        // An idempotent producer stops when it notices that acknowledged records are lost.
        if (cell.mustLose) return;
        await this.#awaitMore('acked');
        if (members !== undefined) await this.#awaitMore('committed');
        await this.#transactions?.awaitCommits(monotonicMs());
      },
    };
    try {
      await cell.fault.run(context);
    } catch (error) {
      this.#violate('liveness', `during the fault: ${(error as Error).message}`);
    }
  }

  async #targets(cluster: ChaosCluster): Promise<Targets> {
    const { view } = cluster;
    const topic = this.#faultTopic;
    const known = () => (view.partition(topic, 0)?.leader ?? -1) > 0 && view.controller > 0;
    if (!(await waitUntil(known, 20_000))) throw new Error(`no leader or controller: ${view.describe(topic)}`);
    const leader = `broker-${view.partition(topic, 0)?.leader}`;
    const coordinatorLeader = await cluster.coordinatorLeader();
    return {
      leader,
      followers: cluster.namesOf('broker').filter((name) => name !== leader),
      controller: `broker-${view.controller}`,
      coordinatorLeader,
      coordinatorFollowers: cluster.namesOf('coordinator').filter((name) => name !== coordinatorLeader),
    };
  }

  /** Ends all faults and restarts the nodes that are down. */
  async #heal(cluster: ChaosCluster): Promise<void> {
    for (const node of cluster.nodes) node.signal('SIGCONT');
    this.#members?.resumeAll();
    this.#options.network.heal();
    await cluster.holdConnections(0);
    for (const control of this.#shims.values()) control.reset();
    this.#disks.free();
    // Wait for processes that are about to exit because an fsync failed.
    await delay(100);
    await Promise.all(
      cluster.nodes
        .filter((node) => !node.isUp)
        .map(async (node) => {
          this.#note(`${node.name} restarts; it ${node.reason}`);
          try {
            await node.start();
          } catch (error) {
            this.#violate('liveness', `after healing: ${(error as Error).message}`);
          }
        }),
    );
  }

  #isFull(cluster: ChaosCluster): boolean {
    return this.#topics.every(([name, partitions]) => cluster.isInSync(name, partitions));
  }

  async #awaitFullIsr(cluster: ChaosCluster, healedMs: number): Promise<number | undefined> {
    await Promise.race([cluster.refresh(), delay(fullIsrTimeoutMs)]);
    const leftMs = healedMs + fullIsrTimeoutMs - monotonicMs();
    if (await waitUntil(() => this.#isFull(cluster), leftMs)) return monotonicMs() - healedMs;
    this.#violate(
      'liveness',
      `the ISRs were not complete ${fullIsrTimeoutMs} ms after healing: ${cluster.view.describe(topic)}`,
    );
    return undefined;
  }

  async #finalRead(traffic: Agent): Promise<void> {
    // Consumers cannot catch up with records that are lost.
    if (!this.#options.cell.mustLose) {
      this.#unseen = await traffic.request({ command: 'catch-up', timeoutMs: unseenTimeoutMs });
    }
    if (this.#unseen > 0)
      this.#violate('C11', `${this.#unseen} acknowledged offsets were not polled within ${unseenTimeoutMs} ms`);
    if (this.#members !== undefined) {
      const behind = await traffic.request({ command: 'group-catch-up', timeoutMs: unseenTimeoutMs });
      if (behind > 0) this.#violate('G1', `the group lagged by ${behind} records ${unseenTimeoutMs} ms after healing`);
      await this.#members.close();
    }
    await traffic.request({ command: 'final-read', timeoutMs: finalReadTimeoutMs });
    this.#isReadToTheEnd = true;
    await traffic.close();
  }

  /** Shuts the nodes down gracefully, because the logs on the disks are checked afterwards. */
  async #stop(cluster: ChaosCluster): Promise<void> {
    if ((await this.#backup?.continues()) === false) this.#violate('B4', 'no point was complete after healing');
    await delay(300);
    this.#stopMs = monotonicMs();
    this.#note('the nodes shut down');
    for (const node of cluster.nodes) {
      if (node.isUp) continue;
      this.#violate('liveness', `${node.name} ${node.reason} after all faults had ended`);
    }
    for (const names of [cluster.namesOf('broker'), cluster.namesOf('coordinator')]) {
      const nodes = names.map((name) => cluster.node(name));
      await Promise.all(
        nodes.map(async (node) => {
          if (node.isUp && !(await node.stop())) this.#violate('liveness', `${node.name} ${node.reason} after SIGTERM`);
        }),
      );
    }
    this.#violations.push(...checkLeftovers(cluster.directory, cluster.namesOf('broker')));
    this.#logs = this.#topics
      .filter(([name]) => !this.#isTiered(name))
      .flatMap(([name]) => readReplicaLogs(cluster.directory, cluster.namesOf('broker'), name));
  }

  async #restore(): Promise<void> {
    if (this.#backup === undefined || this.#transactions === undefined || this.#violations.length > 0) return;
    const lost = { topic, logs: this.#logs ?? [], transactions: this.#transactions.history };
    this.#violations.push(...(await this.#backup.restore(lost)));
  }

  #judge(history: History, window: { readonly fromMs: number; readonly toMs: number }): void {
    const { fault, workload } = this.#options.cell;
    // Without a complete final read, missing records prove nothing.
    const judged = checkHistory(history).filter(({ rule }) => this.#isReadToTheEnd || !['C1', 'C8'].includes(rule));
    this.#violations.push(...judged);
    if (this.#logs !== undefined) {
      this.#violations.push(
        ...checkLogs(this.#logs),
        ...checkAckedOnDisks(history, this.#logs, topic, fault.layout?.replicas),
      );
    }
    this.#judgeGroup(history, window);
    this.#judgeTransactions();
    this.#judgeStreams();
    const figures = figuresOf(history, window);
    if (figures.acked < ackedMin) this.#violate('vacuous', `only ${figures.acked} records were acknowledged`);
    // On a busy machine, sessions expire and writes stall because processes are not scheduled.
    const slackMs = workload.clientSlackMs + Math.round(2 * this.#stalledMs);
    // With `resumeMs`, writes must resume before the fault ends, regardless of the slack.
    const gapMaxMs =
      fault.resumeMs === undefined
        ? sessionTimeoutMs + resumeSlackMs + slackMs
        : Math.min(fault.resumeMs + slackMs, Math.round(window.toMs - window.fromMs) - 2 * resumeSlackMs);
    if (fault.isSurvivable && figures.longestGapMs > gapMaxMs) {
      this.#violate(
        'liveness',
        `a partition acknowledged nothing for ${Math.round(figures.longestGapMs)} ms, more than ${gapMaxMs}`,
      );
    }
    if (fault.isOrderly && workload.acks === 'all' && figures.failed + figures.unknown > 0) {
      this.#violate('liveness', `${figures.failed + figures.unknown} writes failed during graceful restarts`);
    }
  }

  #judgeControl(history: History): void {
    if (judgeFinalRead(history).lost.length > 0) return;
    this.#violate('vacuous', 'no acknowledged record was lost, so this fault would not reveal a missing sync');
  }

  #judgeGroup(history: History, window: { readonly fromMs: number; readonly toMs: number }): void {
    const histories = this.#members?.histories;
    if (histories === undefined) return;
    const judged = checkGroups(history, histories).filter(({ rule }) => this.#isReadToTheEnd || rule !== 'G6');
    this.#violations.push(...judged);
    if (this.#options.cell.fault.isOrderly) this.#violations.push(...checkNoRebalance(histories, window));
    if (history.committed.length === 0) this.#violate('vacuous', 'no committed offset of the group was read');
  }

  #judgeTransactions(): void {
    if (this.#transactions === undefined) return;
    const { history, failures } = this.#transactions;
    this.#violations.push(...checkTransactions(history));
    for (const failure of failures) this.#violate('liveness', `a client exited unexpectedly: ${failure}`);
    if (this.#options.cell.fault.isOrderly) {
      for (const { transaction, error } of abortedByErrors(history)) {
        this.#violate('liveness', `${transaction} was aborted during graceful restarts: ${error}`);
      }
    }
    if (!hasEnoughTransactions(history)) {
      const { committed, aborted } = transactionFiguresOf(history);
      this.#violate('vacuous', `only ${committed} transactions were committed, and ${aborted} aborted`);
    }
  }

  #judgeStreams(): void {
    if (this.#streams === undefined) return;
    for (const failure of this.#streams.failures) this.#violate('liveness', failure);
    this.#violations.push(...checkStreams(this.#streams.history));
  }

  #judgeQueue(queue: QueueWorkers, window: { readonly fromMs: number; readonly toMs: number }): QueueFigures {
    const history = queue.historyOf(window.toMs);
    this.#violations.push(...queue.violations, ...checkQueue(history, window.fromMs));
    return queueFiguresOf(history);
  }

  get #historyFile(): string {
    return join(this.#options.directory, 'history.jsonl');
  }

  #readHistory(): History {
    try {
      return parseHistory(readFileSync(this.#historyFile, 'utf8'));
    } catch (error) {
      this.#violate('run', `the history cannot be read: ${(error as Error).message}`);
      return parseHistory('');
    }
  }

  #note(text: string): void {
    this.#notes.push({ atMs: monotonicMs(), text });
  }

  #violate(rule: string, message: string): void {
    this.#violations.push({ rule, message });
  }
}

/** A module hook injects the mutant, as in the simulation. The nodes otherwise run production code. */
function mutantEnvironment(mutant: Mutant | undefined): Readonly<Record<string, string>> {
  if (mutant === undefined) return {};
  const preload = new URL('../../simulation/mutants/preload.ts', import.meta.url);
  return { NODE_OPTIONS: `--import=${preload.href}`, NARU_MUTANT: mutant.name };
}

function ackCounts(history: History, startMs: number): number[] {
  const counts: number[] = [];
  for (const send of history.sends) {
    if (send.outcome !== 'acked') continue;
    const bucket = Math.max(0, Math.floor((send.endedMs - startMs) / ackBucketMs));
    counts[bucket] = (counts[bucket] ?? 0) + 1;
  }
  return Array.from(counts, (count) => count ?? 0);
}

/** mulberry32. The random choices of a run depend only on its seed; the timing of the machine does not. */
function diceOf(seed: number): Dice {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = Math.imul(state ^ (state >>> 15), 1 | state);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 4_294_967_296;
  };
}
