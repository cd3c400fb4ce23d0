import { errorCodes } from '@naru/kafka-protocol';
import type { RpcStream, StreamEvents, shares } from '@naru/rpc';
import { entriesOf } from '../../requests/limits/request-lists.ts';
import type { ResponseShare } from '../../requests/limits/response-memory.ts';
import { type Delivery, emptyDelivery, type ShareSession } from '../../requests/shares/share-session.ts';
import type { ShareSessions } from '../../requests/shares/share-sessions.ts';
import type { Caller } from '../../security/caller.ts';
import type { QuotaClient } from '../../security/quotas/quota-ledger.ts';
import { invalidRequest, type ShareError } from '../../shares/core/share-rules.ts';
import type { RequestTimer } from '../../traffic/request-metrics.ts';
import type { SharedResources } from '../shared-resources.ts';
import { StreamBackpressure } from './stream-backpressure.ts';

/** Memory of the acknowledgements of one partition until they are replicated. */
const acknowledgementBytes = 1_024;
/** See `ShareSessionStart.revision`. */
const revision = 2;

export interface ShareStreamOptions extends SharedResources {
  readonly sessions: ShareSessions;
  readonly caller: Caller;
  readonly client: QuotaClient;
  readonly share: ResponseShare | undefined;
}

/** A member's gRPC stream, which carries its share session. */
export class ShareStream implements StreamEvents<shares.ShareFetchRequest> {
  readonly #stream: RpcStream<shares.ShareFetchResponse, shares.ShareFetchRequest>;
  readonly #options: ShareStreamOptions;
  readonly #backpressure: StreamBackpressure;
  #session: ShareSession | undefined;
  #requestId = 0;
  #unconfirmedCount = 0;
  #isEnding = false;
  #isClosed = false;

  constructor(stream: RpcStream<shares.ShareFetchResponse, shares.ShareFetchRequest>, options: ShareStreamOptions) {
    this.#stream = stream;
    this.#options = options;
    this.#backpressure = new StreamBackpressure(stream);
  }

  onMessage(request: shares.ShareFetchRequest): void {
    if (this.#isClosed) return;
    const { requests, quotas, client } = this.#options;
    const { requestId, demand, acknowledgements } = request;
    const timer = requests.started(demand === undefined ? 'ShareAcknowledge' : 'ShareFetch');
    this.#requestId = requestId;
    const session = this.#sessionFor(request);
    if ('error' in session) this.#fail(session);
    else session.checkGroup();
    if ('error' in session || this.#isClosed) return;
    for (const { topicId, partitions } of request.forgotten)
      for (const partition of partitions) session.forget({ topicId, partition });
    session.add(
      request.added.flatMap(({ topicId, partitions }) => partitions.map((partition) => ({ topicId, partition }))),
    );
    if (this.#isClosed) return;
    if (acknowledgements.length > 0) this.#acknowledge(session, request);
    if (demand !== undefined) {
      const maxBytes = quotas?.isActive
        ? Math.min(demand.maxBytes, quotas.quotas.fetch.windowOf(client))
        : demand.maxBytes;
      const respond = (delivery: Delivery): void => this.#send(requestId, true, delivery, timer);
      const isThrottled = (): boolean => quotas?.isActive === true && quotas.quotas.fetch.waitMs(client) > 0;
      session.demand({ ...demand, maxBytes, isThrottled, share: this.#options.share, respond });
    }
    timer.handled();
    if (quotas?.isActive && !this.#isClosed) quotas.recordTime('ShareFetch', client, timer, this.#backpressure);
  }

  onDrain(): void {
    this.#backpressure.drained();
  }

  onEnd(): void {
    this.#isEnding = true;
    this.#session?.close(false);
    if (this.#unconfirmedCount === 0 && !this.#isClosed) this.#stream.end();
  }

  onClose(): void {
    this.#close(true);
  }

  #sessionFor(request: shares.ShareFetchRequest): ShareSession | ShareError {
    const { clientLimits, sessions, caller } = this.#options;
    const { start, demand } = request;
    const problem = clientLimits?.entriesProblem('ShareFetch', entriesOf(request));
    if (problem !== undefined) return invalidRequest(problem);
    if (demand !== undefined && Math.min(demand.maxRecords, demand.maxBytes, demand.maxWaitMs) < 0) {
      return invalidRequest('The limits of a demand must not be negative.');
    }
    if (start === undefined)
      return this.#session ?? { error: 'SHARE_SESSION_NOT_FOUND', message: 'The first request must have `start`.' };
    if (this.#session !== undefined) return invalidRequest('Only the first request may have `start`.');
    if (!start.revision)
      return { error: 'UNSUPPORTED_VERSION', message: 'The worker is too old. Upgrade its SDK to 0.9.0 or later.' };
    const member = { ...start, isWorker: true };
    const session = sessions.refusalOf(member, caller) ?? sessions.open(member, caller);
    if ('error' in session) return session;
    session.closeListeners.add((error) => error && this.#fail(error));
    this.#session = session;
    return session;
  }

  #acknowledge(session: ShareSession, { requestId, acknowledgements }: shares.ShareFetchRequest): void {
    const { requests, budget } = this.#options;
    const timer = requests.started('ShareAcknowledge');
    const cost = acknowledgements.length * acknowledgementBytes;
    this.#unconfirmedCount++;
    budget.take(cost, this.#backpressure);
    session.acknowledge(acknowledgements, (partitions) => {
      this.#unconfirmedCount--;
      this.#send(requestId, false, { ...emptyDelivery, partitions }, timer);
      budget.give(cost);
      if (this.#isEnding) this.onEnd();
    });
    timer.handled();
  }

  #send(
    requestId: number,
    isDelivery: boolean,
    { partitions, hasMore, sizeBytes }: Delivery,
    timer: RequestTimer,
  ): void {
    if (this.#isClosed) return;
    const { share, quotas, client } = this.#options;
    const lockDurationMs = this.#session?.lockDurationMs ?? 0;
    const response = {
      requestId,
      errorCode: 0,
      errorMessage: '',
      isDelivery,
      partitions,
      lockDurationMs,
      hasMore,
      revision,
      readCommitted: this.#session?.isReadCommitted,
    };
    timer.answered(response);
    if (!this.#stream.send(response)) this.#backpressure.congested();
    if (this.#stream.pendingBytes > 0) share?.memory.add(share.reader, sizeBytes);
    if (quotas?.isActive) quotas.quotas.fetch.use(client, sizeBytes);
    timer.sent();
  }

  #fail({ error, message }: ShareError): void {
    const failure = { requestId: this.#requestId, errorCode: errorCodes[error], errorMessage: message };
    this.#stream.send({ ...emptyDelivery, ...failure, isDelivery: false, lockDurationMs: 0, revision });
    this.#close(false);
    this.#stream.end();
  }

  #close(hasCrashed: boolean): void {
    this.#isClosed = true;
    this.#session?.close(hasCrashed);
    this.#backpressure.close();
    this.#options.budget.forget(this.#backpressure);
    this.#options.quotas?.throttles.forget(this.#backpressure);
  }
}
