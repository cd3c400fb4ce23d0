import type { CallContext, StreamContext } from '@naru/rpc';
import type { Runtime } from '@naru/runtime';
import type { ClientSession } from '../../security/caller.ts';
import type { ClientQuotas } from '../../security/quotas/client-quotas.ts';
import type { QuotaClient } from '../../security/quotas/quota-ledger.ts';
import type { RequestTimer } from '../../traffic/request-metrics.ts';
import { ThrottledCalls } from '../grpc/throttled-calls.ts';
import type { Pausable } from './request-budget.ts';
import { Throttles } from './throttles.ts';

/** The quota identity of a gRPC client. */
export function grpcClient({ session, clientId }: StreamContext): QuotaClient {
  const caller = session as ClientSession;
  return {
    // The principal changes when the client authenticates.
    get principal() {
      return caller.principal;
    },
    clientId,
  };
}

/** The properties of a streamed request that quotas use. */
export interface StreamedRequest {
  /** Name of the API. */
  readonly api: string;
  readonly client: QuotaClient;
  readonly requestBytes: number;
}

/** A unary gRPC call. */
export interface Call {
  readonly api: string;
  readonly context: CallContext;
  readonly timer: RequestTimer;
}

/**
 * A throttled client is advised to limit each request to the bytes that its quota allows in this time. Otherwise it
 * would accumulate records while it waits, and its large writes would delay other clients.
 */
const requestMs = 50;

/** The APIs that create and delete partitions. */
const mutations: ReadonlySet<string> = new Set(['CreateTopics', 'DeleteTopics', 'CreatePartitions']);

/** Applies client quotas in both protocols by throttling connections, streams and calls. */
export class QuotaEnforcer {
  readonly quotas: ClientQuotas;
  readonly throttles: Throttles;
  readonly #throttledCalls = new ThrottledCalls();

  constructor(quotas: ClientQuotas, { clock, timers }: Pick<Runtime, 'clock' | 'timers'>) {
    this.quotas = quotas;
    const nowMs = (): number => clock.monotonicMs();
    this.throttles = new Throttles({ timers, nowMs, quotaVersion: () => quotas.version });
  }

  /** False in a cluster without quotas. */
  get isActive(): boolean {
    return this.quotas.isActive;
  }

  /**
   * Charges a request on arrival, and returns the throttle time. This cannot be deferred until the response, because
   * some clients send thousands of requests before they receive the first response.
   */
  arrived(api: string, client: QuotaClient, bytes: number): number {
    return api === 'Produce' ? this.quotas.produce.use(client, bytes) : 0;
  }

  /**
   * Charges the cost of a completed request, and returns the throttle time. A fetch is not throttled afterwards.
   * Instead, the next fetch returns no records while the client exceeds a quota.
   */
  served(api: string, client: QuotaClient, busyMs: number): number {
    const { request, mutation } = this.quotas;
    const byTimeMs = request.use(client, busyMs);
    if (api === 'Fetch') return 0;
    return mutations.has(api) ? Math.max(byTimeMs, mutation.waitMs(client)) : byTimeMs;
  }

  /**
   * Charges a streamed request, and pauses the stream while the client exceeds a quota. Returns the size that the
   * client's next requests should not exceed, or undefined if the client is within its quota.
   */
  recordRequest(
    { api, client, requestBytes }: StreamedRequest,
    timer: RequestTimer,
    stream: Pausable,
  ): number | undefined {
    const waitMs = this.arrived(api, client, requestBytes);
    this.#hold(waitMs, timer, stream);
    return waitMs === 0 ? undefined : this.quotas.produce.allowedIn(requestMs, client);
  }

  /** Charges the processing time of a completed request, and pauses the stream if necessary. */
  recordTime(api: string, client: QuotaClient, timer: RequestTimer, stream: Pausable): void {
    this.#hold(this.served(api, client, timer.busyMs), timer, stream);
  }

  /** Charges the records that are sent to a client, and pauses the stream if necessary. */
  recordFetch(client: QuotaClient, bytes: number, timer: RequestTimer | undefined, stream: Pausable): void {
    this.quotas.fetch.use(client, bytes);
    this.#hold(this.quotas.fetchWaitMs(client), timer, stream);
  }

  /** Starts a call once the client is within its quotas. Calls with records charge their bytes themselves. */
  async call<Result>({ api, context, timer }: Call, start: () => Promise<Result>): Promise<Result> {
    const { request, produce, fetch } = this.quotas;
    const client = grpcClient(context);
    const bytes = api === 'AlterSchedules' ? produce : api === 'ListSchedules' ? fetch : undefined;
    const waitMs = (): number => Math.max(request.waitMs(client), bytes?.waitMs(client) ?? 0);
    const connection = context.session as ClientSession;
    if (waitMs() === 0 && this.#throttledCalls.isEmpty(connection, api)) return start();
    const { pending } = await this.#throttledCalls.enter(connection, api, async () => {
      timer.throttleMs = waitMs();
      if (timer.throttleMs > 0) await this.throttles.delay(timer.throttleMs, context.signal);
      // The promise is wrapped, because the next call waits only until this call starts, not until it completes.
      return { pending: start() };
    });
    return pending;
  }

  /** Charges the processing time of a call after its handler has returned. */
  recordCall(context: CallContext, timer: RequestTimer): void {
    this.quotas.request.use(grpcClient(context), timer.busyMs);
  }

  #hold(waitMs: number, timer: RequestTimer | undefined, stream: Pausable): void {
    if (waitMs === 0) return;
    if (timer !== undefined) timer.throttleMs = Math.max(timer.throttleMs, waitMs);
    this.throttles.hold(stream, waitMs);
  }
}
