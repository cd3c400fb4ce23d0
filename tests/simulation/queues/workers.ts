import { Client, type ConsumerRecord, PostponeError, UnrecoverableError, type Worker } from '@naru/client';
import { sleep } from '@naru/runtime';
import { SeededRandom, type SimulatedNode } from '@naru/runtime/simulated';
import type { ShareChecker } from '../checkers/shares.ts';
import type { RunLog } from '../swarm/run-log.ts';
import type { World } from '../swarm/world.ts';
import { lettersTopic, type QueueParameters, queueGroup } from './parameters.ts';

export interface WorkerContext {
  readonly world: World;
  readonly runLog: RunLog;
  readonly checker: ShareChecker;
  readonly parameters: QueueParameters;
  readonly topics: readonly string[];
  fail(error: unknown): void;
}

/**
 * The fraction of the jobs of each kind. A `slow` job outlasts its lock, a `stalling` job freezes its process (row 96),
 * and a `hanging` job does not return (row 97).
 */
const jobShares = { flaky: 0.08, failing: 0.015, invalid: 0.03, slow: 0.01, hanging: 0.002, stalling: 0.003 } as const;
/** In their first run on a machine, these jobs postpone themselves, pause their worker or begin its one outage. */
const waitingShares = { postponing: 0.03, pausing: 0.005, outage: 0.02 } as const;
const stuckMsMax = 5_000;
type JobKind = keyof typeof jobShares | keyof typeof waitingShares | 'poison' | 'plain';

/** A machine that runs the SDK's worker. */
export class QueueWorker {
  readonly node: SimulatedNode;
  /** Faults that matter only while the worker holds locks. */
  readonly atNextJob: (() => void)[] = [];
  readonly #context: WorkerContext;
  readonly #own: QueueParameters['workers'][number];
  readonly #pausesOnOutage: boolean;
  readonly #hasRateLimit: boolean;
  /** The runs of each job on this machine, because a postponement does not raise `attempt`. */
  readonly #runs = new Map<string, number>();
  #outageUntilMs: number | undefined;
  #stuckSinceMs: number | undefined;
  #worker: Worker | undefined;
  /** The supervisor does not start the process before this time. */
  #downUntilMs = 0;

  constructor(context: WorkerContext, index: number) {
    this.#context = context;
    this.#own = context.parameters.workers[index] as QueueParameters['workers'][number];
    this.node = context.world.node(context.world.workerHosts[index] as string);
    this.node.crash();
    const random = new SeededRandom(`${context.world.parameters.seed} worker ${index}`);
    this.#pausesOnOutage = random.chance(0.4);
    this.#hasRateLimit = random.chance(0.3);
  }

  supervise(): void {
    const { world, parameters, topics, runLog, checker, fail } = this.#context;
    if (this.node.alive) this.#restartIfStuck();
    if (this.node.alive || world.sim.nowMs < this.#downUntilMs) return;
    const { protocol, concurrency } = this.#own;
    const runtime = this.node.restart();
    const logger = runLog.loggerOf(this.node.name);
    this.#worker = new Client({ bootstrapServers: world.bootstrapServers, protocol, runtime, logger }).worker(
      {
        groupId: queueGroup,
        topics,
        concurrency,
        retry: { backoffMs: parameters.backoffMs },
        pauseOnOutage: this.#pausesOnOutage && { failedJobs: 3, probeIntervalMs: 30 },
        rateLimit: this.#hasRateLimit ? { jobs: 10, perMs: 50 } : undefined,
        jobTimeoutMs: 2 * parameters.lockMs,
        'request.timeout.ms': 3_000,
        ...(parameters.workerWritesLetters && { deadLetter: lettersTopic }),
        onSettled: (record, outcome) => checker.settled(this.node.name, record, outcome),
      },
      (record, { attempt }) => this.#run(record, attempt).catch(throwWithoutStack),
    );
    this.#worker.done.then(() => this.node.runtime === runtime && this.node.crash(), fail);
  }

  crash(downMs: number): void {
    this.#downUntilMs = this.#context.world.sim.nowMs + downMs;
    this.node.crash();
  }

  close(timeoutMs: number): void {
    this.node.runtime.timers.nextTurn(() => this.#worker?.close({ timeoutMs }).catch(this.#context.fail));
  }

  pause(durationMs: number): void {
    const { node } = this;
    const { lives } = node;
    node.pause();
    this.#context.world.sim.at(durationMs, () => node.lives === lives && node.resume());
  }

  describe(): string {
    return `${this.node.name} ${this.#own.protocol} ${this.node.alive ? JSON.stringify(this.#worker?.health()) : 'is down'}`;
  }

  /** A key waits for good once its job hangs in every worker. The operator then follows the worker's report. */
  #restartIfStuck(): void {
    const { nowMs } = this.#context.world.sim;
    const { reason = '', status } = this.#worker?.health() ?? {};
    this.#stuckSinceMs = reason.includes('has not returned') ? (this.#stuckSinceMs ?? nowMs) : undefined;
    if (status === 'stable' && nowMs - (this.#stuckSinceMs ?? nowMs) >= stuckMsMax) this.close(1_000);
  }

  async #run(record: ConsumerRecord, attempt: number): Promise<void> {
    const { checker, parameters, runLog } = this.#context;
    const { name, runtime } = this.node;
    const kind = this.#kindOf(record);
    const job = `${record.topic}-${record.partition}@${record.offset}`;
    const runs = (this.#runs.get(job) ?? 0) + 1;
    this.#runs.set(job, runs);
    this.atNextJob.shift()?.();
    checker.started(record, kind === 'plain');
    if (kind !== 'plain') runLog.write(name, `${job} is ${kind}`);
    await sleep(runtime.timers, kind === 'slow' ? 1.3 * parameters.lockMs : 15 * runtime.random.nextInt(2));
    if (kind === 'poison') this.crash(0);
    const isFirst = attempt === 1 && runs === 1;
    if (kind === 'poison' || (kind === 'hanging' && isFirst)) await new Promise(() => {});
    if (kind === 'stalling' && isFirst && parameters.hasStalls) this.pause(1.2 * parameters.lockMs);
    if (kind === 'invalid') throw new UnrecoverableError('the job is invalid');
    // With `pauseOnOutage`, the last jobs of a run would otherwise wait for a success forever.
    const givesUp = this.#pausesOnOutage && runs > parameters.deliveryLimit;
    if (kind === 'failing' && givesUp) throw new UnrecoverableError('the job has failed too often');
    if (runs === 1) this.#beginWait(kind);
    if (this.#context.world.sim.nowMs < (this.#outageUntilMs ?? 0)) throw new Error('the dependency is down');
    if (kind === 'failing' || (kind === 'flaky' && isFirst)) throw new Error('the job failed');
    checker.completed(name, record);
  }

  #beginWait(kind: JobKind): void {
    const { world, parameters } = this.#context;
    const { random, timers } = this.node.runtime;
    const durationMs = (): number => random.nextInt(Math.ceil(1.3 * parameters.lockMs));
    if (kind === 'postponing') throw new PostponeError(durationMs());
    if (kind === 'outage' && this.#pausesOnOutage) this.#outageUntilMs ??= world.sim.nowMs + durationMs();
    if (kind !== 'pausing') return;
    this.#worker?.pause();
    timers.after(durationMs(), () => this.#worker?.resume());
  }

  /** The kind depends only on the record's position, so it is the same in every delivery. */
  #kindOf({ topic, partition, offset }: ConsumerRecord): JobKind {
    const { world, parameters } = this.#context;
    let left = new SeededRandom(`${world.parameters.seed} ${topic} ${partition} ${offset}`).nextFloat();
    for (const [kind, share] of Object.entries({ ...jobShares, poison: parameters.poisonShare, ...waitingShares })) {
      left -= share;
      if (left < 0) return kind as JobKind;
    }
    return 'plain';
  }
}

/** A dead letter contains the stack, whose paths would make the course of a seed depend on the checkout. */
function throwWithoutStack(error: Error): never {
  throw Object.assign(error, { stack: undefined });
}
