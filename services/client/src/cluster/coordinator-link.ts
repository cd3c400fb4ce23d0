import { errorCodes } from '@naru/kafka-protocol';
import { groupMethods, type groups, type RpcChannel, type UnaryMethod } from '@naru/rpc';
import { type Address, afterPeerTimeout, formatAddress, type Timer } from '@naru/runtime';
import { abortable } from '../abortable.ts';
import { DisconnectError, type KafkaError, NotCoordinatorError, RetriableError } from '../errors.ts';
import { errorFromCall, errorFromCode } from '../errors-from-wire.ts';
import type { BrokerLink } from './broker-link.ts';
import type { Cluster } from './cluster.ts';
import { whileOverdue } from './pending-request.ts';

/**
 * While a call is in flight, the client checks at this interval whether the broker is still the coordinator. The
 * interval is shorter with a short session timeout.
 */
const probeIntervalMs = 3_000;
/** Time limit for the response to such a check. */
const probeTimeoutMs = 5_000;

/** The group or transactional id whose coordinator FindCoordinator looks up. */
export interface Coordinated {
  readonly kind: 'group' | 'transaction';
  /** The group id or the transactional id. */
  readonly id: string;
}

const keyTypes = { group: 0, transaction: 1 } as const;

export interface CoordinatorCallOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** The time for which the coordinator normally holds the request; default: 0. */
  readonly heldMs?: number;
  /** If false, the coordinator itself is not checked during the call; default: true. */
  readonly isProbed?: boolean;
  /**
   * Called when the coordinator responds to a check during the call, with the monotonic time at which the check was
   * sent.
   */
  readonly onAlive?: ((askedAtMs: number) => void) | undefined;
}

interface CoordinatorResponse {
  readonly errorCode: number;
  readonly errorMessage: string;
}

/**
 * The connection to the coordinator of a group or a transactional id. The coordinator is looked up on demand, and again
 * when it has moved or does not respond. The connection is separate from the connections for records, because a
 * heartbeat must neither queue behind megabytes of records nor fail when a fetch is cancelled.
 *
 * A JoinGroup may be in flight for minutes. The coordinator is checked in the meantime, so that a frozen or
 * disconnected coordinator does not block the client for that long. While a call is overdue, other brokers are asked
 * whether the coordinator has moved.
 */
export class CoordinatorLink {
  readonly #cluster: Cluster;
  readonly #of: Coordinated;
  readonly #probeIntervalMs: number;
  #link: BrokerLink | undefined;
  #isKnown = false;
  #nodeId = -1;
  #finding: Promise<BrokerLink> | undefined;
  #checking: Promise<void> | undefined;
  /** The duration of the last call that the coordinator had no reason to hold. */
  #previousDelayMs = 0;
  #isClosed = false;

  constructor(cluster: Cluster, of: Coordinated, sessionTimeoutMs = Number.POSITIVE_INFINITY) {
    this.#cluster = cluster;
    this.#of = of;
    this.#probeIntervalMs = Math.min(probeIntervalMs, sessionTimeoutMs / 3);
  }

  /** Broker id of the coordinator; -1 while it is unknown. */
  get nodeId(): number {
    return this.#isKnown ? this.#nodeId : -1;
  }

  /**
   * Sends one attempt. Throws a `KafkaError`, which is retriable if the coordinator is unreachable, has moved or is
   * loading. Responses with any other error code are returned, because only the caller can interpret them.
   */
  async call<Request, Response extends CoordinatorResponse>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    options: CoordinatorCallOptions,
  ): Promise<Response> {
    let link: BrokerLink | undefined;
    let nodeId = this.#nodeId;
    try {
      options.signal?.throwIfAborted();
      link = await this.#find();
      nodeId = this.#nodeId;
      const channel = await this.#connect(link, options.signal);
      const { timeoutMs } = options;
      const response = await this.#watched(link, options, (signal) =>
        channel.call(method, request, { timeoutMs, signal }),
      );
      link.confirm();
      link.checkRole(response);
      this.#checkCoordinator(response);
      return response;
    } catch (cause) {
      if (options.signal?.aborted) throw options.signal.reason;
      const error = errorFromCall(cause, { broker: nodeId });
      // A broker that is cut off from the others would name itself again.
      if (error.retriable && link !== undefined) this.#cluster.connections.suspect(nodeId);
      // An unresponsive coordinator may have been replaced.
      if (error.retriable && error.code !== errorCodes.COORDINATOR_LOAD_IN_PROGRESS) this.#forget(link);
      throw error;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#link?.close();
  }

  #checkCoordinator({ errorCode, errorMessage }: CoordinatorResponse): void {
    const isElsewhere =
      errorCode === errorCodes.NOT_COORDINATOR ||
      errorCode === errorCodes.COORDINATOR_NOT_AVAILABLE ||
      errorCode === errorCodes.COORDINATOR_LOAD_IN_PROGRESS;
    if (isElsewhere) throw errorFromCode(errorCode, errorMessage, { broker: this.#nodeId });
  }

  #connect(link: BrokerLink, signal: AbortSignal | undefined): Promise<RpcChannel> {
    if (link.isReady(this.#nodeId)) return link.connect(this.#nodeId);
    return this.#watched(link, { signal, isProbed: false }, (cancelled) =>
      abortable(link.connect(this.#nodeId), cancelled),
    );
  }

  #find(): Promise<BrokerLink> {
    if (this.#isKnown && this.#link !== undefined) return Promise.resolve(this.#link);
    this.#finding ??= this.#lookUp()
      .then((found) => this.#use(found))
      .finally(() => {
        this.#finding = undefined;
      });
    return this.#finding;
  }

  async #lookUp(): Promise<groups.Coordinator> {
    return coordinatorIn(await this.#cluster.connections.callAny(groupMethods.findCoordinator, this.#lookup()));
  }

  /** Changes to the successor of an overdue coordinator, which ends all calls to the latter. */
  async #followMove(link: BrokerLink): Promise<void> {
    if (link !== this.#link) return;
    this.#cluster.connections.suspect(this.#nodeId);
    const found = await this.#lookUp();
    if (link === this.#link && found.nodeId !== this.#nodeId) this.#use(found);
  }

  #use(found: groups.Coordinator): BrokerLink {
    if (this.#isClosed) throw new DisconnectError('the client is closed');
    const address: Address = { host: found.host, port: found.port };
    if (this.#link === undefined || formatAddress(this.#link.address) !== formatAddress(address)) {
      void this.#link?.close();
      this.#link = this.#cluster.connections.dedicatedLink(address);
    }
    this.#nodeId = found.nodeId;
    this.#isKnown = true;
    return this.#link;
  }

  #lookup(): groups.FindCoordinatorRequest {
    return { keyType: keyTypes[this.#of.kind], keys: [this.#of.id] };
  }

  /** Called when a response indicates that the coordinator has moved. The next call looks up the coordinator again. */
  moved(): void {
    this.#forget(this.#link);
  }

  #forget(link: BrokerLink | undefined): void {
    if (link === undefined || link === this.#link) this.#isKnown = false;
  }

  /** Cancels the call if the coordinator does not respond to a check, or if another broker has taken over. */
  async #watched<Response>(
    link: BrokerLink,
    options: Omit<CoordinatorCallOptions, 'timeoutMs'>,
    call: (signal: AbortSignal) => Promise<Response>,
  ): Promise<Response> {
    const { timers } = this.#cluster.runtime;
    const { channel } = link;
    const { heldMs = 0, isProbed = true } = options;
    const [broker, sentMs] = [this.#nodeId, this.#cluster.nowMs()];
    options.signal?.throwIfAborted();
    const cancelled = new AbortController();
    const onAbort = (): void => cancelled.abort(options.signal?.reason);
    options.signal?.addEventListener('abort', onAbort, { once: true });
    let timer: Timer | undefined;
    let hasEnded = false;
    const schedule = (): void => {
      if (channel === undefined || !isProbed) return;
      timer = afterPeerTimeout(timers, this.#probeIntervalMs, () => {
        const askedAtMs = this.#cluster.nowMs();
        this.#probe(channel).then(
          () => {
            options.onAlive?.(askedAtMs);
            if (!hasEnded) schedule();
          },
          (error: KafkaError) => cancelled.abort(error),
        );
      });
    };
    schedule();
    const expectation = { heldMs, previousDelayMs: this.#previousDelayMs, intervalMsMax: probeIntervalMs };
    const watch = whileOverdue(this.#cluster, expectation, async () => {
      this.#checking ??= this.#followMove(link).finally(() => {
        this.#checking = undefined;
      });
      await this.#checking;
      if (link === this.#link) return;
      const message = `broker ${broker} did not respond, and broker ${this.#nodeId} has replaced it`;
      cancelled.abort(new DisconnectError(message, { broker }));
    });
    try {
      return await call(cancelled.signal);
    } catch (error) {
      throw cancelled.signal.aborted ? cancelled.signal.reason : error;
    } finally {
      hasEnded = true;
      if (heldMs === 0 && channel !== undefined) this.#previousDelayMs = this.#cluster.nowMs() - sentMs;
      watch.cancel();
      timer?.cancel();
      options.signal?.removeEventListener('abort', onAbort);
    }
  }

  async #probe(channel: RpcChannel): Promise<void> {
    let found: groups.Coordinator;
    try {
      const options = { timeoutMs: probeTimeoutMs };
      found = coordinatorIn(await channel.call(groupMethods.findCoordinator, this.#lookup(), options));
    } catch (cause) {
      throw new DisconnectError(`the ${this.#of.kind} coordinator is not responding`, { broker: this.#nodeId, cause });
    }
    if (found.nodeId === this.#nodeId) return;
    throw new NotCoordinatorError(`the ${this.#of.kind} is coordinated by broker ${found.nodeId} now`, {
      broker: this.#nodeId,
    });
  }
}

/** Whether another broker than this one now coordinates one of the keys. */
export async function hasCoordinatorMoved(
  cluster: Cluster,
  lookup: groups.FindCoordinatorRequest,
  brokerId: number,
): Promise<boolean> {
  const { coordinators } = await cluster.connections.callAny(groupMethods.findCoordinator, lookup);
  return coordinators.some(({ errorCode, nodeId }) => errorCode === 0 && nodeId !== brokerId);
}

function coordinatorIn(response: groups.FindCoordinatorResponse): groups.Coordinator {
  const [found] = response.coordinators;
  if (found === undefined) throw new RetriableError('the response contains no coordinator');
  if (found.errorCode !== 0) throw errorFromCode(found.errorCode, found.errorMessage);
  return found;
}
