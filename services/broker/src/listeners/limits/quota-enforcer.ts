import type { CallContext, StreamContext } from '@naru/rpc';
import type { Runtime } from '@naru/runtime';
import type { RequestTimer } from '../../observability/traffic/request-metrics.ts';
import type { ClientSession } from '../../security/caller.ts';
import type { ClientQuotas } from '../../security/quotas/client-quotas.ts';
import type { QuotaClient } from '../../security/quotas/quota-ledger.ts';
import { ThrottledCalls } from '../grpc/throttled-calls.ts';
import type { Pausable } from './request-budget.ts';
import { Throttles } from './throttles.ts';

/** The client of a connection in our own protocol. */
export function grpcClient({ session, clientId }: StreamContext): QuotaClient {
  const caller = session as ClientSession;
  return {
    // It changes with a login.
    get principal() {
      return caller.principal;
    },
    clientId,
  };
}

/** A request of a stream, as quotas see it. */
export interface StreamedRequest {
  /** Name of the API. */
  readonly api: string;
  readonly client: QuotaClient;
  readonly requestBytes: number;
}

/** A unary call of our own protocol. */
export interface Call {
  readonly api: string;
  readonly context: CallContext;
  readonly timer: RequestTimer;
}

/**
 * A client that is held back writes in small steps: its requests have what its quota allows in this time. Otherwise it
 * would gather records while it waits, and then keep the disk busy for others.
 */
const requestMs = 50;

/** These create and delete partitions. */
const mutations: ReadonlySet<string> = new Set(['CreateTopics', 'DeleteTopics', 'CreatePartitions']);

/** The quotas of clients, and the connections and streams that they hold back. */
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
   * Books a request that has arrived, and returns for how long its client must be held back. This cannot wait for the
   * answer: some clients send thousands of requests before they get the first one.
   */
  arrived(api: string, client: QuotaClient, bytes: number): number {
    return api === 'Produce' ? this.quotas.produce.use(client, bytes) : 0;
  }

  /**
   * Books what the request has cost when it is answered. A fetch is not held back afterwards: the next one is answered
   * without records while its client exceeds a quota.
   */
  served(api: string, client: QuotaClient, busyMs: number): number {
    const { request, mutation } = this.quotas;
    const byTimeMs = request.use(client, busyMs);
    if (api === 'Fetch') return 0;
    return mutations.has(api) ? Math.max(byTimeMs, mutation.waitMs(client)) : byTimeMs;
  }

  /**
   * Books a request of a stream, and reads no more from the stream while its client exceeds a quota. Returns the size
   * that the client's next requests should not exceed; undefined within the quota.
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

  /** The same for the time that the request has cost until it is answered. */
  recordTime(api: string, client: QuotaClient, timer: RequestTimer, stream: Pausable): void {
    this.#hold(this.served(api, client, timer.busyMs), timer, stream);
  }

  /** The same for records that are sent to a client. */
  recordFetch(client: QuotaClient, bytes: number, timer: RequestTimer | undefined, stream: Pausable): void {
    this.quotas.fetch.use(client, bytes);
    this.#hold(this.quotas.fetchWaitMs(client), timer, stream);
  }

  /** Starts a call when its client does not exceed its quota of time. */
  async call<Answer>({ api, context, timer }: Call, start: () => Promise<Answer>): Promise<Answer> {
    const { request } = this.quotas;
    const client = grpcClient(context);
    const connection = context.session as ClientSession;
    if (request.waitMs(client) === 0 && this.#throttledCalls.isEmpty(connection, api)) return start();
    const { answering } = await this.#throttledCalls.enter(connection, api, async () => {
      timer.throttleMs = request.waitMs(client);
      if (timer.throttleMs > 0) await this.throttles.delay(timer.throttleMs, context.signal);
      // In an object, because the next call waits for the start of this one and not for its answer.
      return { answering: start() };
    });
    return answering;
  }

  /** Books the time of a call when its handler has returned. */
  recordCall(context: CallContext, timer: RequestTimer): void {
    this.quotas.request.use(grpcClient(context), timer.busyMs);
  }

  #hold(waitMs: number, timer: RequestTimer | undefined, stream: Pausable): void {
    if (waitMs === 0) return;
    if (timer !== undefined) timer.throttleMs = Math.max(timer.throttleMs, waitMs);
    this.throttles.hold(stream, waitMs);
  }
}
