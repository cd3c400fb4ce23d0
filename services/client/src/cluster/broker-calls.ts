import { type Api, apis, type Decoded, type Encodable, type Fields } from '@naru/kafka-protocol';
import { brokerMethods, type RpcChannel, type UnaryMethod } from '@naru/rpc';
import { peerTimers, sleep } from '@naru/runtime';
import { abortable } from '../abortable.ts';
import { DisconnectError, type KafkaError, TimeoutError } from '../errors.ts';
import { errorFromCall, errorFromCode } from '../errors-from-wire.ts';
import { apiVersionsRequest, type WantedVersions } from '../kafka/connection.ts';
import type { CallLimits } from '../kafka/connection-pool.ts';
import type { BrokerConnections } from './broker-connections.ts';
import type { BrokerLink } from './broker-link.ts';
import type { ClusterContext } from './cluster-context.ts';
import { type BrokerInfo, emptyImage, type MetadataImage } from './metadata.ts';
import type { MetadataCache } from './metadata-cache.ts';
import { whileOverdue } from './pending-request.ts';

/**
 * Selects the broker for a call; undefined while it is unknown. An overdue call is repeated when the result changes, so
 * the result must not depend on the order of the brokers, which differs between responses.
 */
export type Target = (image: MetadataImage) => BrokerInfo | undefined;

export const toController: Target = (image) => image.brokers.get(image.controllerId);
/** `BrokerCalls` replaces this choice when the broker fails or is silent. */
export const toAnyBroker: Target = (image) => image.brokers.values().next().value;

export function toBroker(id: number): Target {
  return (image) => image.brokers.get(id);
}

/** Asks other brokers whether the role for which a call was sent to this broker has moved. */
export type HasMoved = (brokerId: number) => Promise<boolean>;

/**
 * A broker that no role singles out is left if it does not respond on a new connection within this time. A change waits
 * longer than a read, because its repetition can have another result.
 */
const silentMs = { read: 300, change: 1_750 } as const;
const readName = /^(Describe|List|Metadata|ApiVersions|InitProducerId)/;

interface Attempt {
  readonly name: string;
  readonly target: Target;
  readonly info: BrokerInfo;
  readonly hasMoved: HasMoved | undefined;
}

/** Options of a call that is retried. */
export interface CallOptions<Response> {
  /** Monotonic milliseconds. */
  readonly deadlineMs: number;
  /** Returns the error that a response contains, if any. */
  readonly check?: (response: Response) => KafkaError | undefined;
  /** Called before a retry when the failed attempt may have been carried out. */
  readonly onUnknownOutcome?: () => void;
  /** For a role that the metadata does not show. Also called after a broken connection. */
  readonly hasMoved?: HasMoved;
}

/** Sends requests to particular brokers, and retries them with fresh metadata. */
export class BrokerCalls {
  readonly #context: ClusterContext;
  readonly #connections: BrokerConnections;
  readonly #metadata: MetadataCache;
  /** The choice for `toAnyBroker`. It is kept, so that a read sees the changes that this client has made. */
  #anyId = -1;
  /** The brokers that were found silent since the last response. If all are slow, the client becomes more patient. */
  #silentCount = 0;

  constructor(context: ClusterContext, connections: BrokerConnections, metadata: MetadataCache) {
    this.#context = context;
    this.#connections = connections;
    this.#metadata = metadata;
  }

  /** Sends a request to the broker that `target` selects. Retriable errors are retried until the deadline. */
  send<Request, Response>(
    target: Target,
    method: UnaryMethod<Request, Response>,
    request: Request,
    options: CallOptions<Response>,
  ): Promise<Response> {
    return this.exchange(nameOf(method), target, (channel, limits) => channel.call(method, request, limits), options);
  }

  /** Same as `send`, for a function that uses the channel itself. It must observe the limits. */
  exchange<Response>(
    name: string,
    target: Target,
    send: (channel: RpcChannel, limits: CallLimits) => Promise<Response>,
    options: CallOptions<Response>,
  ): Promise<Response> {
    return this.#retry(name, target, options, (info, signal) =>
      this.#attempt(this.#connections.linkTo(info), requiredId(target, info), send, options.deadlineMs, signal),
    );
  }

  /**
   * Same as `send`, for a request that is declared in `@naru/kafka-protocol`. The request uses Kafka's protocol with
   * both Naru and Kafka brokers, in the highest version that the client and the broker support.
   */
  sendKafka<Request extends Fields, Response extends Fields>(
    target: Target,
    api: Api<Request, Response>,
    request: Encodable<Request>,
    options: CallOptions<Decoded<Response>> & { readonly versions?: WantedVersions },
  ): Promise<Decoded<Response>> {
    return this.#retry(api.name, target, options, (info, signal) =>
      this.#attempt(
        this.#connections.kafkaLinkTo(info),
        requiredId(target, info),
        (channel, limits) => channel.send(api, request, limits, options.versions).then(unlessIsolated),
        options.deadlineMs,
        signal,
      ),
    );
  }

  /** Requests the versions and features of a broker. */
  apiVersions(target: Target, deadlineMs: number): Promise<Decoded<typeof apis.apiVersions.response.fields>> {
    return this.sendKafka(target, apis.apiVersions, apiVersionsRequest, {
      deadlineMs,
      check: ({ errorCode }) => (errorCode === 0 ? undefined : errorFromCode(errorCode, '')),
    });
  }

  /** Sends one attempt to a broker id or a target. Fails with a `KafkaError`. */
  async sendOnce<Request, Response>(
    to: number | Target,
    method: UnaryMethod<Request, Response>,
    request: Request,
    deadlineMs: number,
    hasMoved?: HasMoved,
  ): Promise<Response> {
    const target = typeof to === 'number' ? toBroker(to) : to;
    const info = this.#choose(target);
    if (info === undefined) {
      const broker = typeof to === 'number' ? to : undefined;
      const who = broker === undefined ? 'the responsible broker' : `broker ${broker}`;
      throw new DisconnectError(`${who} is not known`, { broker, outcome: 'definite' });
    }
    const link = this.#connections.linkTo(info);
    try {
      return await this.#unlessReplaced({ name: nameOf(method), target, info, hasMoved }, (signal) =>
        this.#attempt(
          link,
          requiredId(target, info),
          (channel, limits) => channel.call(method, request, limits),
          deadlineMs,
          signal,
        ),
      );
    } catch (error) {
      throw errorFromCall(error, { broker: info.id });
    }
  }

  /** Makes `toAnyBroker` select the broker after this one, by default after its current choice. */
  passOver(brokerId = this.#anyId): void {
    const ids = [...this.#metadata.image.brokers.keys()].sort((a, b) => a - b);
    if (brokerId === this.#anyId) this.#anyId = ids.find((id) => id > brokerId) ?? ids[0] ?? -1;
  }

  #choose(target: Target): BrokerInfo | undefined {
    const { image } = this.#metadata;
    if (target !== toAnyBroker) return target(image);
    const info =
      image.brokers.get(this.#anyId) ??
      [...image.brokers.values()].find((one) => !this.#connections.linkTo(one).isSuspect) ??
      target(image);
    this.#anyId = info?.id ?? -1;
    return info;
  }

  /** Cancels an overdue attempt as soon as another broker can take it, long before `request.timeout.ms`. */
  async #unlessReplaced<Response>(
    attempt: Attempt,
    send: (signal: AbortSignal) => Promise<Response>,
  ): Promise<Response> {
    const { info, hasMoved } = attempt;
    const replaced = new AbortController();
    let probe: BrokerLink | undefined;
    let hasEnded = false;
    const isSilent = async (): Promise<boolean> => {
      if (hasEnded) return false;
      probe ??= this.#connections.dedicatedLink(info);
      return this.#isSilent(probe, attempt.name, replaced.signal);
    };
    const watch = whileOverdue(this.#context, {}, async () => {
      this.#connections.suspect(info.id);
      if (!(await (hasMoved?.(info.id) ?? this.#isReplaced(attempt, isSilent)))) return;
      const message = `broker ${info.id} did not respond, and another broker has replaced it`;
      replaced.abort(new DisconnectError(message, { broker: info.id, outcome: 'indefinite' }));
    });
    try {
      const response = await abortable(send(replaced.signal), replaced.signal);
      this.#silentCount = 0;
      return response;
    } finally {
      hasEnded = true;
      watch.cancel();
      if (probe !== undefined) replaced.abort();
      void probe?.close();
    }
  }

  async #isReplaced({ target, info }: Attempt, isSilent: () => Promise<boolean>): Promise<boolean> {
    const metadata = this.#metadata;
    // Kafka reports a random broker as the controller, which forwards changes. Another id alone is thus no election.
    const isArbitrary = target === toAnyBroker || (target === toController && this.#connections.protocol === 'kafka');
    if (isArbitrary && metadata.image.brokers.has(info.id)) {
      metadata.requestRefresh();
      if (metadata.image.brokers.size === 1 || !(await isSilent())) return false;
    }
    await metadata.nextRefresh(this.#context.nowMs() + silentMs.change);
    if (target !== toAnyBroker) return (target(metadata.image)?.id ?? info.id) !== info.id;
    this.#silentCount++;
    return true;
  }

  /** Uses a connection of its own, because the request could wait behind slow calls on the shared one. */
  async #isSilent(link: BrokerLink, name: string, signal: AbortSignal): Promise<boolean> {
    if (link.isSuspect) return true;
    const limitMs = Math.max(silentMs.read * 2 ** this.#silentCount, readName.test(name) ? 0 : silentMs.change);
    const responded = new AbortController();
    const request = { topics: [], allTopics: false };
    link.isSuspect = true;
    link
      .connect()
      .then((channel) => channel.call(brokerMethods.metadata, request))
      // A refusal, for example at a connection limit, is no silence either.
      .catch(() => undefined)
      .then(() => {
        link.isSuspect = false;
        responded.abort();
      });
    await abortable(sleep(peerTimers(this.#context.runtime.timers), limitMs, responded.signal), signal).catch(() =>
      responded.abort(),
    );
    return link.isSuspect && !signal.aborted;
  }

  async #retry<Response>(
    name: string,
    target: Target,
    options: CallOptions<Response>,
    send: (info: BrokerInfo, signal: AbortSignal) => Promise<Response>,
  ): Promise<Response> {
    const { hasMoved } = options;
    let previous: KafkaError | undefined;
    for (let attempt = 1; ; attempt++) {
      const info = this.#choose(target);
      if (info === undefined) {
        if (this.#metadata.image !== emptyImage) this.#reportCall(name, 'the responsible broker is not known');
        await this.#metadata.nextRefresh(options.deadlineMs).catch((error: KafkaError) => {
          throw withCause(error, previous);
        });
        continue;
      }
      let error: KafkaError | undefined;
      try {
        const response = await this.#unlessReplaced({ name, target, info, hasMoved }, (signal) => send(info, signal));
        error = options.check?.(response);
        if (error === undefined) {
          this.#context.problems.clear(name);
          return response;
        }
      } catch (cause) {
        error = errorFromCall(cause, { broker: info.id });
        if (error instanceof DisconnectError) {
          this.passOver(info.id);
          hasMoved?.(info.id).catch(() => undefined);
        }
      }
      const pauseMs = this.#context.retryPauseMs(attempt, error);
      if (!error.retriable || this.#context.nowMs() + pauseMs >= options.deadlineMs) {
        this.#context.problems.clear(name);
        throw withCause(error, previous);
      }
      if (error.outcome === 'indefinite') options.onUnknownOutcome?.();
      if (!(error instanceof TimeoutError)) previous = error;
      this.#reportCall(name, error.message);
      this.#metadata.requestRefresh();
      await sleep(this.#context.runtime.timers, pauseMs, this.#context.closing);
    }
  }

  #reportCall(name: string, reason: string): void {
    this.#context.problems.report(name, () => `${name} is being retried: ${reason}`);
  }

  async #attempt<Channel extends RpcChannel, Response>(
    link: BrokerLink<Channel>,
    brokerId: number | undefined,
    send: (channel: Channel, limits: CallLimits) => Promise<Response>,
    deadlineMs: number,
    signal: AbortSignal,
  ): Promise<Response> {
    const context = this.#context;
    // The error of a closed link is retriable, so callers would otherwise retry until their deadline.
    context.closing.throwIfAborted();
    const channel = await link.connect(brokerId);
    signal.throwIfAborted();
    const timeoutMs = Math.max(1, Math.min(context.config['request.timeout.ms'], deadlineMs - context.nowMs()));
    const response = await send(channel, { timeoutMs, deadlineMs, signal });
    link.confirm();
    link.checkRole(response);
    return response;
  }
}

/** Every broker forwards requests to the controller, so a tunnel to a single broker is enough for them. */
function requiredId(target: Target, { id }: BrokerInfo): number | undefined {
  return target === toAnyBroker || target === toController ? undefined : id;
}

/** An isolated broker responds to Kafka's Metadata only with the other brokers. */
function unlessIsolated<Response extends object>(response: Response): Response {
  if (!('isIsolated' in response && response.isIsolated)) return response;
  throw new DisconnectError('the broker is cut off from the cluster', { outcome: 'definite' });
}

function nameOf({ path }: { readonly path: string }): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

/** Adds the previous error to a timeout, because the previous error is usually the more informative of the two. */
export function withCause(timeout: KafkaError, previous: KafkaError | undefined): KafkaError {
  if (previous === undefined || !(timeout instanceof TimeoutError)) return timeout;
  const { broker, outcome } = timeout;
  return new TimeoutError(`${timeout.message}; the last error: ${previous.message}`, {
    broker,
    outcome,
    cause: previous,
  });
}
