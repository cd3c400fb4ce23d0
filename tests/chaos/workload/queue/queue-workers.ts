import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Agent } from '../../../harness/faults/agent.ts';
import { delay, monotonicMs } from '../../../harness/faults/monotonic.ts';
import { client } from '../../../harness/faults/network.ts';
import { waitUntil } from '../../../harness/wait.ts';
import type { Violation } from '../../checker/violation.ts';
import type { ChaosCluster } from '../../cluster/chaos-cluster.ts';
import type { Dice } from '../../cluster/power-loss.ts';
import type { FeederCommand, FeederOptions } from './feeder-process.ts';
import { kindOf, lockMs, type QueueShape } from './jobs.ts';
import type { JobEvent, Overlap, QueueHistory } from './queue-history.ts';
import type { WorkerProcessOptions } from './worker-process.ts';

export interface QueueWorkersOptions {
  readonly cluster: ChaosCluster;
  readonly shape: QueueShape;
  readonly partitions: number;
  /** Otherwise the workers write them. */
  readonly brokersWriteDeadLetters: boolean;
  readonly dice: Dice;
  readonly note: (text: string) => void;
}

interface WorkerProcess {
  readonly name: string;
  readonly agent: Agent;
  state: 'starting' | 'working' | 'closing' | 'killed';
}

/** More processes that start at once would starve the nodes. */
const startingMax = 3;
const stepTimeoutMs = 90_000;
const betweenFaultsMaxMs = 4_000;
/** The observer may learn of an election this much later than the new leader. */
const observerLagMs = 500;

export function queueBrokerSettings({ backlog }: QueueShape): Record<string, string> {
  // With a backlog, only a killed leader is replaced, so that no delivery can be outdated. The long session
  // outlasts the stalls that so many processes cause.
  if (backlog > 0) return { 'auto.leader.rebalance.enable': 'false', 'session.timeout.ms': '10000' };
  return {
    'group.share.record.lock.duration.ms': String(lockMs),
    'log.cleaner.backoff.ms': '500',
    'auto.create.topics.enable': 'false',
  };
}

/** The workers of a share group, which are killed, frozen and closed in turn. A worker that exits is replaced. */
export class QueueWorkers {
  readonly #options: QueueWorkersOptions;
  readonly #feeder: Agent;
  readonly #living = new Set<WorkerProcess>();
  readonly #names: string[] = [];
  readonly #freezes: Overlap[] = [];
  #kills = 0;
  #disturbing: Promise<void> | undefined;
  #isCalm = false;
  #isClosing = false;
  /** Unexpected exits, and steps that have failed. */
  readonly violations: Violation[] = [];

  constructor(options: QueueWorkersOptions) {
    this.#options = options;
    this.#feeder = this.#agent('feeder', './feeder-process.ts');
  }

  /** Resolves when all workers have joined and a job has been accepted. The faults of workers begin then. */
  async start(): Promise<void> {
    await this.#ask('prepare');
    const starting = (): number => [...this.#living].filter(({ state }) => state === 'starting').length;
    for (let left = this.#options.shape.workers; left > 0; left--) {
      this.#spawn();
      await this.#until('a worker did not join the group', () => starting() < (left > 1 ? startingMax : 1));
    }
    await this.#ask('feed');
    const hasAccepted = (name: string): boolean => this.#eventsOf(name).some(({ step }) => step === 'accepted');
    await this.#until('no job was accepted', () => this.#names.some(hasAccepted));
    this.#disturbing = this.#disturb();
  }

  /** Waits until all jobs are finished, closes the workers, and reads the jobs and the dead letters. */
  async finish(): Promise<void> {
    // Most of a backlog is still waiting, so its workers continue to be killed.
    this.#isCalm = this.#options.shape.backlog === 0;
    await this.#ask('drain').catch(({ message }: Error) => this.violations.push({ rule: 'Q7', message }));
    this.#isCalm = true;
    await this.#disturbing;
    this.#isClosing = true;
    await Promise.all([...this.#living].map((worker) => this.#stop(worker)));
    await this.#ask('read');
    await this.close();
  }

  async close(): Promise<void> {
    this.#isCalm = this.#isClosing = true;
    await Promise.all([...[...this.#living].map((worker) => this.#kill(worker)), this.#feeder.close()]);
  }

  /** A replaced leader may continue to deliver records until the fault ends at `healedMs`. */
  historyOf(healedMs: number): QueueHistory {
    const { cluster, shape } = this.#options;
    const epochs = new Map<string, number>();
    const elections = cluster.view.changes.flatMap((change): Overlap[] => {
      if (change.kind !== 'partition') return [];
      const of = `${change.topic}-${change.partition}`;
      const previous = epochs.get(of) ?? change.leaderEpoch;
      epochs.set(of, change.leaderEpoch);
      const toMs = Math.max(change.atMs, healedMs) + lockMs;
      return change.leaderEpoch > previous ? [{ of, fromMs: change.atMs - observerLagMs, toMs }] : [];
    });
    return {
      events: this.#names.flatMap((name) => this.#eventsOf(name)).sort((a, b) => a.atMs - b.atMs),
      records: JSON.parse(this.#read('queue.json') || 'null') ?? undefined,
      overlaps: shape.backlog > 0 ? [] : [...this.#freezes, ...elections],
      kills: this.#kills,
    };
  }

  async #disturb(): Promise<void> {
    const { shape, dice, note } = this.#options;
    const kinds = shape.backlog > 0 ? ['kill'] : ['kill', 'freeze', 'close'];
    for (let count = 0; !this.#isClosing && (!this.#isCalm || count < kinds.length); ) {
      await delay(betweenFaultsMaxMs * dice());
      const working = [...this.#living].filter(({ state }) => state === 'working');
      const victim = working[Math.floor(dice() * working.length)];
      if (this.violations.length > 0) return;
      // Kills that outpace the starts would use up a slow machine.
      if (victim === undefined || working.length < this.#living.size) continue;
      const kind = kinds[count++ % kinds.length];
      note(`${kind} of ${victim.name}`);
      if (kind === 'kill') this.#kills++;
      await (kind === 'kill' ? this.#kill(victim) : kind === 'freeze' ? this.#freeze(victim) : this.#stop(victim));
    }
  }

  #kill(worker: WorkerProcess): Promise<void> {
    worker.state = 'killed';
    worker.agent.signal('SIGKILL');
    return worker.agent.close();
  }

  /** The worker's locks usually expire meanwhile. */
  async #freeze({ name, agent }: WorkerProcess): Promise<void> {
    const fromMs = monotonicMs();
    agent.signal('SIGSTOP');
    await delay(lockMs * (0.8 + this.#options.dice()));
    agent.signal('SIGCONT');
    this.#freezes.push({ of: name, fromMs, toMs: monotonicMs() + lockMs });
  }

  async #stop(worker: WorkerProcess): Promise<void> {
    worker.state = 'closing';
    // The request `run` reports an exit.
    worker.agent.request({ command: 'close' }).catch(() => undefined);
    if (await waitUntil(() => !this.#living.has(worker), stepTimeoutMs)) return;
    this.violations.push({ rule: 'liveness', message: `${worker.name} did not close within ${stepTimeoutMs} ms` });
    await this.#kill(worker);
  }

  #spawn(): void {
    const name = `worker-${this.#names.length + 1}`;
    const agent = this.#agent(name, './worker-process.ts', () => {
      if (worker.state === 'starting') worker.state = 'working';
    });
    const worker: WorkerProcess = { name, agent, state: 'starting' };
    this.#names.push(name);
    this.#living.add(worker);
    void this.#supervise(worker);
  }

  async #supervise(worker: WorkerProcess): Promise<void> {
    const { cluster, shape, brokersWriteDeadLetters, note } = this.#options;
    const { name, agent } = worker;
    const options: WorkerProcessOptions = {
      name,
      shape,
      servers: cluster.bootstrapServers,
      eventsFile: this.#pathOf(`${name}.jsonl`),
      writesDeadLetters: !brokersWriteDeadLetters,
    };
    const failure = await agent.request({ command: 'run', options }).then(
      () => undefined,
      (error: Error) => error,
    );
    const lethal = this.#eventsOf(name).find(({ job }) => kindOf(job) === 'lethal');
    if (lethal) note(`${lethal.job} kills ${name} in attempt ${lethal.attempt}`);
    const isExpected = lethal || worker.state === 'killed' || (worker.state === 'closing' && !failure);
    if (!isExpected) this.violations.push({ rule: 'liveness', message: `${name} ended: ${failure?.message}` });
    await agent.close();
    this.#living.delete(worker);
    if (isExpected && !this.#isClosing) this.#spawn();
  }

  async #until(failure: string, condition: () => boolean): Promise<void> {
    await waitUntil(() => this.#isClosing || condition(), stepTimeoutMs, 100);
    if (this.#isClosing || !condition()) throw new Error(`${failure} within ${stepTimeoutMs} ms`);
  }

  #ask(command: FeederCommand): Promise<unknown> {
    const { cluster, shape, partitions, brokersWriteDeadLetters } = this.#options;
    const [servers, recordsFile] = [cluster.bootstrapServers, this.#pathOf('queue.json')];
    const options: FeederOptions = { servers, shape, partitions, recordsFile, brokersWriteDeadLetters };
    return this.#feeder.request({ command, options });
  }

  #agent(name: string, script: string, onMessage = (): void => {}): Agent {
    const { network } = this.#options.cluster;
    return new Agent({
      script: new URL(script, import.meta.url),
      commandPrefix: network.commandPrefix(client),
      errorFile: this.#pathOf(`${name}.txt`),
      onMessage,
      onStarted: (pid) => network.started(client, pid),
    });
  }

  /** A kill may leave an incomplete last line. */
  #eventsOf(name: string): JobEvent[] {
    const lines = this.#read(`${name}.jsonl`).split('\n');
    return lines.slice(0, -1).map((line) => JSON.parse(line));
  }

  #read(file: string): string {
    return existsSync(this.#pathOf(file)) ? readFileSync(this.#pathOf(file), 'utf8') : '';
  }

  #pathOf(file: string): string {
    return join(this.#options.cluster.directory, file);
  }
}
