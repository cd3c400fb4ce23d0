import { type broker, RpcError, type RpcStream, type StreamEvents } from '@naru/rpc';
import type { FetchStreamSession } from '../../requests/fetch/fetch-stream-session.ts';
import type { ResponseShare } from '../../requests/limits/response-memory.ts';
import type { QuotaClient } from '../../security/quotas/quota-ledger.ts';
import type { RequestMetrics, RequestTimer } from '../../traffic/request-metrics.ts';
import type { ClientLimits } from '../limits/client-limits.ts';
import type { QuotaEnforcer } from '../limits/quota-enforcer.ts';
import type { RequestBudget } from '../limits/request-budget.ts';
import type { SharedResources } from '../shared-resources.ts';
import { StreamBackpressure } from './stream-backpressure.ts';

/**
 * Memory of a stream for a waiting fetch, and for each partition of its fetch session. Records are not counted, as they
 * are views of the log's memory.
 */
const wantBytes = 512;
const partitionBytes = 256;
const topicNameLengthMax = 249;

export type SendFetched = (partitions: broker.PartitionFetched[], recordBytes: number) => void;

/** A client's gRPC fetch stream. It owns the fetch session and accounts for the memory that the session uses. */
export class FetchStream implements StreamEvents<broker.FetchRequest> {
  readonly #stream: RpcStream<broker.FetchResponse, broker.FetchRequest>;
  readonly #budget: RequestBudget;
  readonly #backpressure: StreamBackpressure;
  readonly #session: FetchStreamSession;
  readonly #requests: RequestMetrics;
  readonly #quotas: QuotaEnforcer | undefined;
  readonly #client: QuotaClient;
  readonly #limits: ClientLimits | undefined;
  /** The timer of the fetch that is waiting. */
  #timer: RequestTimer | undefined;
  #takenBytes = 0;
  #isClosed = false;

  constructor(
    stream: RpcStream<broker.FetchResponse, broker.FetchRequest>,
    open: (send: SendFetched) => FetchStreamSession,
    { budget, requests, quotas, clientLimits }: SharedResources,
    client: QuotaClient,
    share?: ResponseShare,
  ) {
    this.#stream = stream;
    this.#budget = budget;
    this.#requests = requests;
    this.#quotas = quotas;
    this.#client = client;
    this.#limits = clientLimits;
    this.#backpressure = new StreamBackpressure(stream);
    this.#session = open((partitions, recordBytes) => {
      const timer = this.#timer;
      this.#timer = undefined;
      timer?.answered({ partitions });
      if (!stream.send({ partitions })) this.#backpressure.congested();
      if (stream.pendingBytes > 0) share?.memory.add(share.reader, recordBytes);
      if (quotas?.isActive) quotas.recordFetch(client, recordBytes, timer, this.#backpressure);
      timer?.sent();
      this.#account();
    });
  }

  onMessage(request: broker.FetchRequest): void {
    if (this.#isClosed) return;
    // Partition errors remain in the session until the client requests a response.
    const entries = request.partitions.length + request.forgotten.length + this.#session.refusalsCount;
    const keepsLongName =
      !request.wantData && request.partitions.some(({ topic }) => topic.length > topicNameLengthMax);
    const problem = keepsLongName
      ? `a topic name has at most ${topicNameLengthMax} characters`
      : this.#limits?.entriesProblem('Fetch', entries);
    if (problem !== undefined) {
      this.#stream.fail(new RpcError('invalid-argument', problem));
      this.#close();
      return;
    }
    const timer = request.wantData ? this.#requests.started('Fetch') : undefined;
    this.#timer ??= timer;
    const isAccepted = this.#session.handle(this.#limited(request));
    timer?.handled();
    if (timer !== undefined && this.#quotas?.isActive) this.#quotas.quotas.request.use(this.#client, timer.busyMs);
    if (!isAccepted) {
      this.#stream.fail(new RpcError('resource-exhausted', 'a fetch is already waiting on this stream'));
      this.#close();
    } else this.#account();
  }

  onDrain(): void {
    this.#backpressure.drained();
  }

  onEnd(): void {
    this.#close();
    this.#stream.end();
  }

  onClose(): void {
    this.#close();
  }

  /** Limits a response to the window of the client's quota. Only the first batch may exceed that limit. */
  #limited(request: broker.FetchRequest): broker.FetchRequest {
    if (!request.wantData || !this.#quotas?.isActive) return request;
    const maxBytes = Math.min(request.maxBytes, this.#quotas.quotas.fetch.windowOf(this.#client));
    return { ...request, maxBytes, minBytes: Math.min(request.minBytes, maxBytes) };
  }

  #account(): void {
    const { isWanted, partitionsCount } = this.#session;
    const bytes = (isWanted ? wantBytes : 0) + partitionsCount * partitionBytes;
    const more = bytes - this.#takenBytes;
    this.#takenBytes = bytes;
    if (more > 0) this.#budget.take(more, this.#backpressure);
    else if (more < 0) this.#budget.give(-more);
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#session.close();
    this.#backpressure.close();
    this.#budget.forget(this.#backpressure);
    this.#quotas?.throttles.forget(this.#backpressure);
    this.#account();
  }
}
