import { errorCodes } from '@naru/kafka-protocol';
import { type rebalancer, rebalancerMethods, type UnaryMethod } from '@naru/rpc';
import { randomUuid, sleep } from '@naru/runtime';
import { toController } from '../../cluster/broker-calls.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { KafkaError, RebalanceRefusedError, UnsupportedVersionError } from '../../errors.ts';
import { isCount, isListOf, isObject, isPartition, isText, mustBe } from '../../usage.ts';
import type { AdminCallOptions } from '../admin-options.ts';
import type { CallRunner, TimeLimit } from '../call-runner.ts';
import { toError } from '../conversions.ts';
import { readSnapshot, replicaSizes, type SnapshotSources } from './cluster-snapshot.ts';
import { sumOf } from './placement.ts';
import { nameOf } from './plan-summary.ts';
import { planRebalance } from './planner.ts';
import {
  defaultRebalanceThrottle,
  isRebalancing,
  type PlannedMove,
  type RebalanceGoal,
  type RebalancePlan,
  type RebalanceProgress,
  type StartRebalanceOptions,
  type WaitForRebalanceOptions,
} from './rebalance-results.ts';
import { TimeEstimate } from './time-estimate.ts';

type Status = rebalancer.RebalanceStatus;

/** A broker that does not respond must not delay the report of the progress. */
const sizesTimeoutMs = 2_000;

const refusalCodes: readonly number[] = [
  errorCodes.INVALID_REPLICA_ASSIGNMENT,
  errorCodes.REASSIGNMENT_IN_PROGRESS,
  errorCodes.NO_REASSIGNMENT_IN_PROGRESS,
  errorCodes.POLICY_VIOLATION,
];

/**
 * Plans and controls the movement of replicas between brokers. The controller carries out a plan, so it continues
 * without this client. A cluster runs one rebalance at a time. Changes require the Alter permission on the cluster, and
 * all calls require Describe.
 */
export class Rebalancer {
  readonly #cluster: Cluster;
  readonly #calls: CallRunner;
  readonly #sources: SnapshotSources;
  readonly #estimate = new TimeEstimate();

  /** @internal Created by `Admin`. */
  constructor(cluster: Cluster, calls: CallRunner, sources: SnapshotSources) {
    this.#cluster = cluster;
    this.#calls = calls;
    this.#sources = sources;
  }

  /** Makes a plan and changes nothing. Throws `RebalanceRefusedError` if the goal cannot be reached safely. */
  plan(goal: RebalanceGoal, options: AdminCallOptions = {}): Promise<RebalancePlan> {
    return this.#calls.run('rebalancer.plan', options, async (limit) => {
      mustBe(isGoal(goal), `rebalancer.plan takes a goal: ${goalForms}`);
      // Apache Kafka and earlier releases have no rebalances, but they can execute the moves as reassignments.
      const status = await this.#describe(limit).catch((error: unknown) => {
        if (error instanceof UnsupportedVersionError) return undefined;
        throw error;
      });
      if (status !== undefined && isRebalancing(status)) {
        throw new RebalanceRefusedError(`The ${status.description} is in progress. Wait for it or cancel it.`);
      }
      const snapshot = await readSnapshot(this.#sources, goal, limit);
      return planRebalance({ ...snapshot, drained: status?.drainedBrokers ?? [] }, goal);
    });
  }

  /** Passes a plan to the controller. Throws `RebalanceRefusedError` if the cluster no longer matches the plan. */
  start(plan: RebalancePlan, options: StartRebalanceOptions = {}): Promise<RebalanceProgress> {
    return this.#calls.run('rebalancer.start', options, async (limit) => {
      const isPlan = isObject(plan) && isGoal(plan.goal) && isText(plan.description) && isListOf(isMove, plan.moves);
      mustBe(isPlan, 'rebalancer.start takes the result of rebalancer.plan');
      const { goal, description } = plan;
      const start = {
        description,
        moves: plan.moves.map((move) => ({ ...move, from: [...move.from], to: [...move.to] })),
        drain: goal.kind === 'drain' ? [...goal.brokers] : [],
        include: goal.kind === 'rebalance' ? [...(goal.include ?? [])] : [],
      };
      const throttle = wireThrottle(options.throttle ?? defaultRebalanceThrottle);
      return this.#alter({ id: randomUuid(this.#cluster.runtime.random), start, throttle }, options, limit);
    });
  }

  /** Returns the current or most recent rebalance, or undefined if the cluster has never had one. */
  progress(options: AdminCallOptions = {}): Promise<RebalanceProgress | undefined> {
    return this.#calls.run('rebalancer.progress', options, async (limit) => {
      const status = await this.#describe(limit);
      return status && this.#progressOf(status);
    });
  }

  /** Resolves when no rebalance is in progress, with the last result of `progress`. It outlasts outages. */
  async wait(options: WaitForRebalanceOptions = {}): Promise<RebalanceProgress | undefined> {
    const { onProgress, onError, intervalMs = 500, signal } = options;
    for (;;) {
      try {
        const progress = await this.progress({ signal });
        if (progress !== undefined) onProgress?.(progress);
        if (progress === undefined || !isRebalancing(progress)) return progress;
      } catch (error) {
        if (!(error instanceof KafkaError && error.retriable)) throw error;
        onError?.(error);
      }
      await sleep(this.#cluster.runtime.timers, intervalMs, signal);
    }
  }

  /**
   * Changes the throttle to `bytesPerSecond` for each receiving broker, or removes it with `Infinity`. Throws
   * `RebalanceRefusedError` if no rebalance is in progress.
   */
  setThrottle(bytesPerSecond: number, options: AdminCallOptions = {}): Promise<RebalanceProgress> {
    return this.#calls.run('rebalancer.setThrottle', options, async (limit) =>
      this.#alter({ throttle: wireThrottle(bytesPerSecond), id: await this.#currentId(limit) }, options, limit),
    );
  }

  /**
   * Drops the queued moves and reverts the active ones. Finished moves remain. Throws `RebalanceRefusedError` if no
   * rebalance is in progress.
   */
  cancel(options: AdminCallOptions = {}): Promise<RebalanceProgress> {
    return this.#calls.run('rebalancer.cancel', options, async (limit) =>
      this.#alter({ cancel: true, id: await this.#currentId(limit) }, options, limit),
    );
  }

  async #currentId(limit: TimeLimit): Promise<string> {
    const status = await this.#describe(limit);
    if (status !== undefined && isRebalancing(status)) return status.id;
    throw new RebalanceRefusedError('No rebalance is in progress.', { code: errorCodes.NO_REASSIGNMENT_IN_PROGRESS });
  }

  #describe(limit: TimeLimit): Promise<Status | undefined> {
    return this.#send(rebalancerMethods.describeRebalance, {}, limit);
  }

  async #alter(
    change: Partial<rebalancer.AlterRebalanceRequest>,
    { validateOnly = false }: AdminCallOptions,
    limit: TimeLimit,
  ): Promise<RebalanceProgress> {
    const request = { id: '', start: undefined, cancel: false, throttle: 0, validateOnly, ...change };
    return this.#progressOf((await this.#send(rebalancerMethods.alterRebalance, request, limit)) as Status);
  }

  async #send<Request>(
    method: UnaryMethod<Request, rebalancer.RebalanceResponse>,
    request: Request,
    limit: TimeLimit,
  ): Promise<Status | undefined> {
    const { status } = await this.#cluster.calls.send(toController, method, request, {
      deadlineMs: limit.deadlineMs(),
      check: ({ errorCode: code, errorMessage }) =>
        refusalCodes.includes(code) ? new RebalanceRefusedError(errorMessage, { code }) : toError(code, errorMessage),
    });
    return status;
  }

  /** The controller knows which moves are done. Only the receiving brokers know how far the active ones are. */
  async #progressOf(status: Status): Promise<RebalanceProgress> {
    const { backlogs, ...shown } = status;
    const copied = await Promise.all(backlogs.map(({ brokerId }) => this.#copiedBy(brokerId, status.active)));
    const backlog = Math.max(0, ...backlogs.map(({ sizeBytes }, index) => sizeBytes - (copied[index] as number)));
    const isProceeding = status.state === 'running' && status.obstacles.length === 0;
    return {
      ...shown,
      state: status.state as RebalanceProgress['state'],
      throttle: status.throttle || undefined,
      bytesDone: status.bytesDone + sumOf(copied, (bytes) => bytes),
      remainingMs: isProceeding ? this.#estimate.remainingMs(status, backlog, this.#cluster.nowMs()) : undefined,
    };
  }

  async #copiedBy(id: number, active: readonly PlannedMove[]): Promise<number> {
    const own = active.filter(({ from, to }) => to.includes(id) && !from.includes(id));
    if (own.length === 0) return 0;
    try {
      const directories = await this.#calls.run('describeLogDirs', { timeoutMs: sizesTimeoutMs }, (limit) =>
        this.#sources.logs.describeDirs([id], limit),
      );
      const sizes = replicaSizes(directories.get(id) ?? []);
      return sumOf(own, (move) => Math.min(move.sizeBytes, sizes.get(nameOf(move)) ?? 0));
    } catch (error) {
      if (error instanceof KafkaError) return 0;
      throw error;
    }
  }
}

function wireThrottle(rate: number): number {
  if (rate === Number.POSITIVE_INFINITY) return 0;
  mustBe(isCount(rate) && rate > 0, 'the throttle is a whole number of bytes per second above 0, or Infinity');
  return rate;
}

const goalForms =
  "{ kind: 'rebalance' }, { kind: 'drain', brokers: [2] } or " +
  "{ kind: 'replication-factor', topics: ['orders'], replicationFactor: 3 }";

function isGoal(goal: unknown): boolean {
  if (!isObject(goal)) return false;
  const { kind, topics, brokers, include = [], replicationFactor: factor } = goal;
  const hasSome = (isValid: (item: unknown) => boolean, list: unknown): boolean =>
    isListOf(isValid, list) && (list as unknown[]).length > 0;
  if (kind === 'drain') return hasSome(isCount, brokers) && topics === undefined;
  if (brokers !== undefined) return false;
  if (kind === 'rebalance') return (topics === undefined || hasSome(isText, topics)) && isListOf(isCount, include);
  return kind === 'replication-factor' && hasSome(isText, topics) && isCount(factor) && factor > 0;
}

function isMove(move: PlannedMove): boolean {
  return isPartition(move) && isListOf(isCount, move.from) && isListOf(isCount, move.to) && isCount(move.sizeBytes);
}
