import { RpcError, type RpcStream, type StreamEvents } from '@naru/rpc';
import { entriesOf } from '../../requests/limits/request-lists.ts';
import type { ResponseShare } from '../../requests/limits/response-memory.ts';
import type { QuotaClient } from '../../security/quotas/quota-ledger.ts';
import type { LaterWork, RequestMetrics, RequestTimer } from '../../traffic/request-metrics.ts';
import type { ClientLimits } from '../limits/client-limits.ts';
import type { QuotaEnforcer } from '../limits/quota-enforcer.ts';
import type { RequestBudget } from '../limits/request-budget.ts';
import type { SharedResources } from '../shared-resources.ts';
import { StreamBackpressure } from './stream-backpressure.ts';

/** How the requests of a stream are served. */
export interface StreamService<Request, Response> {
  /** Name of the API. */
  readonly api: string;
  readonly cost: (request: Request) => number;
  /** The size of a request for the purpose of quotas. */
  readonly bytes: (request: Request) => number;
  /** Borrows the request. Calls `done` once, with undefined when there is nothing to send. */
  readonly serve: (
    request: Request,
    done: (response: Response | undefined, work: LaterWork | undefined) => void,
  ) => void;
  /** Adds the recommended size of further requests to the response for a client that exceeds its quota. */
  readonly advise?: (response: Response, requestBytesMax: number) => Response;
}

/** Maximum number of in-flight requests on a stream. Only a faulty client exceeds it. */
const outstandingMax = 100_000;
/** Responses are small, and count against the broker's memory only when this many bytes of them are unread. */
const uncountedBytesMax = 16_384;

/**
 * A stream of requests whose responses are sent in any order and matched by correlation id. The stream is paused while
 * the broker's budget is exhausted or the client does not read its responses.
 */
export class RequestStream<Request, Response extends object> implements StreamEvents<Request> {
  readonly borrowsMessages = true;
  readonly #stream: RpcStream<Response, Request>;
  readonly #service: StreamService<Request, Response>;
  readonly #budget: RequestBudget;
  readonly #requests: RequestMetrics;
  readonly #quotas: QuotaEnforcer | undefined;
  readonly #client: QuotaClient;
  readonly #limits: ClientLimits | undefined;
  readonly #share: ResponseShare | undefined;
  readonly #backpressure: StreamBackpressure;
  #outstanding = 0;
  #isEnded = false;
  #isClosed = false;

  constructor(
    stream: RpcStream<Response, Request>,
    service: StreamService<Request, Response>,
    { budget, requests, quotas, clientLimits }: SharedResources,
    client: QuotaClient,
    share?: ResponseShare,
  ) {
    this.#stream = stream;
    this.#service = service;
    this.#budget = budget;
    this.#requests = requests;
    this.#quotas = quotas;
    this.#client = client;
    this.#limits = clientLimits;
    this.#share = share;
    this.#backpressure = new StreamBackpressure(stream);
  }

  onMessage(request: Request): void {
    if (this.#isClosed) return;
    if (this.#outstanding >= outstandingMax) {
      this.#stream.fail(new RpcError('resource-exhausted', `more than ${outstandingMax} requests are in flight`));
      return;
    }
    const problem = this.#limits?.entriesProblem(this.#service.api, entriesOf(request));
    if (problem !== undefined) {
      this.#stream.fail(new RpcError('invalid-argument', problem));
      return;
    }
    const cost = this.#service.cost(request);
    this.#outstanding++;
    this.#budget.take(cost, this.#backpressure);
    const timer = this.#requests.started(this.#service.api);
    let requestBytesMax: number | undefined;
    if (this.#quotas?.isActive) {
      const { api, bytes } = this.#service;
      const arrived = { api, client: this.#client, requestBytes: bytes(request) };
      requestBytesMax = this.#quotas.recordRequest(arrived, timer, this.#backpressure);
    }
    this.#service.serve(request, (response, work) => {
      timer.answered(response, work);
      const isAdvised = response !== undefined && requestBytesMax !== undefined;
      const advised = isAdvised ? this.#service.advise?.(response, requestBytesMax as number) : undefined;
      this.#complete(cost, timer, advised ?? response);
    });
    timer.handled();
  }

  onDrain(): void {
    this.#backpressure.drained();
  }

  onEnd(): void {
    this.#isEnded = true;
    this.#endWhenComplete();
  }

  onClose(): void {
    this.#isClosed = true;
    this.#backpressure.close();
    this.#budget.forget(this.#backpressure);
    this.#quotas?.throttles.forget(this.#backpressure);
  }

  #complete(cost: number, timer: RequestTimer, response: Response | undefined): void {
    this.#outstanding--;
    const quotas = this.#isClosed ? undefined : this.#quotas;
    if (quotas?.isActive) quotas.recordTime(this.#service.api, this.#client, timer, this.#backpressure);
    if (response !== undefined && !this.#isClosed && !this.#stream.send(response)) this.#backpressure.congested();
    if (this.#stream.pendingBytes > uncountedBytesMax) this.#share?.memory.add(this.#share.reader, 0);
    timer.sent();
    this.#budget.give(cost);
    this.#endWhenComplete();
  }

  #endWhenComplete(): void {
    if (this.#isEnded && this.#outstanding === 0 && !this.#isClosed) this.#stream.end();
  }
}
