import { peerMethods, type replication } from '@naru/rpc';
import type { Clock, Timer } from '@naru/runtime';
import { forEachConcurrently } from '../../log/concurrently.ts';
import type { GateOptions } from './gate-context.ts';

type Request = replication.DescribeRangeRequest;
type Response = replication.DescribeRangeResponse;

const timeoutMs = 2_000;
/** The time for which a broker that has not responded is not asked. */
const silenceMs = 3_000;
/** The followers of one response also share their first fetch and their ISR change, which have the same limit. */
const rangesMax = 200;
/** The time for which a request that is not full waits for further ranges. */
const lingerMs = 50;
/** A broker starts no further range of a request after this time, so that a slow disk does not cause a timeout. */
const servingMs = 500;

interface Queue {
  readonly waiting: { readonly request: Request; readonly resolve: (response: Response | undefined) => void }[];
  linger?: Timer | undefined;
  isSending?: boolean;
}

/** Asks other brokers to describe ranges of their logs. The result is undefined if the broker does not respond. */
export class RangeRequests {
  readonly #options: GateOptions;
  /** Keyed by broker id. A log has at most one range in a queue. */
  readonly #queues = new Map<number, Queue>();
  /** Keyed by broker id. It has the broker epoch, so that a broker is asked as soon as it has restarted. */
  readonly #silent = new Map<number, { readonly epoch: number | undefined; readonly untilMs: number }>();

  constructor(options: GateOptions) {
    this.#options = options;
  }

  alone(brokerId: number, request: Request): Promise<Response | undefined> {
    return this.#unlessSilent(brokerId, () =>
      this.#options.peers.call(brokerId, peerMethods.describeRange, request, timeoutMs),
    );
  }

  /** Shares a request with the ranges of other logs. */
  together(brokerId: number, request: Request): Promise<Response | undefined> {
    const queue = this.#queues.get(brokerId) ?? { waiting: [] };
    this.#queues.set(brokerId, queue);
    return new Promise((resolve) => {
      queue.waiting.push({ request, resolve });
      this.#schedule(brokerId, queue);
    });
  }

  #schedule(brokerId: number, queue: Queue): void {
    if (queue.isSending) return;
    if (queue.waiting.length === 0) this.#queues.delete(brokerId);
    else if (queue.waiting.length >= rangesMax) void this.#send(brokerId, queue);
    else queue.linger ??= this.#options.runtime.timers.after(lingerMs, () => void this.#send(brokerId, queue));
  }

  async #send(brokerId: number, queue: Queue): Promise<void> {
    queue.linger?.cancel();
    queue.linger = undefined;
    queue.isSending = true;
    const ranges = queue.waiting.slice(0, rangesMax).map(({ request }) => request);
    const response = await this.#unlessSilent(brokerId, () =>
      this.#options.peers.call(brokerId, peerMethods.describeRanges, { ranges }, timeoutMs),
    );
    const described = response?.ranges.slice(0, ranges.length) ?? [];
    const settled = queue.waiting.splice(0, described.length || ranges.length);
    for (const [i, { resolve }] of settled.entries()) resolve(described[i]);
    queue.isSending = false;
    this.#schedule(brokerId, queue);
  }

  async #unlessSilent<Result>(brokerId: number, call: () => Promise<Result>): Promise<Result | undefined> {
    const { clock } = this.#options.runtime;
    const epoch = this.#options.image().brokers.get(brokerId)?.epoch;
    const silent = this.#silent.get(brokerId);
    if (silent !== undefined && silent.epoch === epoch && clock.monotonicMs() < silent.untilMs) return undefined;
    return call().catch(() => void this.#silent.set(brokerId, { epoch, untilMs: clock.monotonicMs() + silenceMs }));
  }
}

/** Serves `DescribeRanges`. The caller repeats the ranges that are missing at the end of the response. */
export async function serveRanges(
  clock: Clock,
  request: replication.DescribeRangesRequest,
  describe: (range: Request) => Promise<Response>,
): Promise<replication.DescribeRangesResponse> {
  const deadlineMs = clock.monotonicMs() + servingMs;
  const ranges: Response[] = [];
  await forEachConcurrently(request.ranges.slice(0, rangesMax).entries(), async ([i, range]) => {
    if (i === 0 || clock.monotonicMs() < deadlineMs) ranges[i] = await describe(range);
  });
  return { ranges };
}
