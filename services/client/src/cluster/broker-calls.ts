import type { Api, Decoded, Encodable, Fields } from '@naru/kafka-protocol';
import type { RpcChannel, UnaryMethod } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import { DisconnectError, type KafkaError, TimeoutError } from '../errors.ts';
import { errorFromCall } from '../errors-from-wire.ts';
import type { WantedVersions } from '../kafka/connection.ts';
import type { CallLimits } from '../kafka/connection-pool.ts';
import type { BrokerConnections } from './broker-connections.ts';
import type { BrokerLink } from './broker-link.ts';
import type { ClusterContext } from './cluster-context.ts';
import { type BrokerInfo, emptyImage, type MetadataImage } from './metadata.ts';
import type { MetadataCache } from './metadata-cache.ts';
import { unlessReplaced } from './pending-request.ts';

/** Selects the broker for a call; undefined while it is unknown. */
export type Target = (image: MetadataImage) => BrokerInfo | undefined;

export const toController: Target = (image) => image.brokers.get(image.controllerId);
export const toAnyBroker: Target = (image) => image.brokers.values().next().value;

export function toBroker(id: number): Target {
  return (image) => image.brokers.get(id);
}

/** Options of a call that is retried. */
export interface CallOptions<Response> {
  /** Monotonic milliseconds. */
  readonly deadlineMs: number;
  /** Returns the error that a response contains, if any. */
  readonly check?: (response: Response) => KafkaError | undefined;
  /** Called before a retry when the failed attempt may have been carried out. */
  readonly onUnknownOutcome?: () => void;
}

/** Sends requests to particular brokers, and retries them with fresh metadata. */
export class BrokerCalls {
  readonly #context: ClusterContext;
  readonly #connections: BrokerConnections;
  readonly #metadata: MetadataCache;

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
    const name = method.path.slice(method.path.lastIndexOf('/') + 1);
    return this.exchange(name, target, (channel, limits) => channel.call(method, request, limits), options);
  }

  /** Same as `send`, for a function that uses the channel itself. It must observe the limits. */
  exchange<Response>(
    name: string,
    target: Target,
    send: (channel: RpcChannel, limits: CallLimits) => Promise<Response>,
    options: CallOptions<Response>,
  ): Promise<Response> {
    return this.#retry(name, target, options, (info, signal) =>
      this.#attempt(this.#connections.linkTo(info), send, options.deadlineMs, signal),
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
        (channel, limits) => channel.send(api, request, limits, options.versions),
        options.deadlineMs,
        signal,
      ),
    );
  }

  /** Sends one attempt to one broker. Fails with a `KafkaError`. */
  async sendOnce<Request, Response>(
    brokerId: number,
    method: UnaryMethod<Request, Response>,
    request: Request,
    deadlineMs: number,
  ): Promise<Response> {
    const info = this.#metadata.image.brokers.get(brokerId);
    if (info === undefined)
      throw new DisconnectError(`broker ${brokerId} is not known`, { broker: brokerId, outcome: 'definite' });
    try {
      return await this.#attempt(
        this.#connections.linkTo(info),
        (channel, limits) => channel.call(method, request, limits),
        deadlineMs,
      );
    } catch (error) {
      throw errorFromCall(error, { broker: brokerId });
    }
  }

  async #retry<Response>(
    name: string,
    target: Target,
    options: CallOptions<Response>,
    send: (info: BrokerInfo, signal: AbortSignal) => Promise<Response>,
  ): Promise<Response> {
    let previous: KafkaError | undefined;
    for (let attempt = 1; ; attempt++) {
      const info = target(this.#metadata.image);
      if (info === undefined) {
        if (this.#metadata.image !== emptyImage) this.#reportCall(name, 'the responsible broker is not known');
        await this.#metadata.nextRefresh(options.deadlineMs).catch((error: KafkaError) => {
          throw withCause(error, previous);
        });
        continue;
      }
      let error: KafkaError | undefined;
      try {
        const response = await unlessReplaced(
          { runtime: this.#context.runtime, metadata: this.#metadata },
          info.id,
          () => target(this.#metadata.image)?.id,
          (signal) => send(info, signal),
        );
        error = options.check?.(response);
        if (error === undefined) {
          this.#context.problems.clear(name);
          return response;
        }
      } catch (cause) {
        error = errorFromCall(cause, { broker: info.id });
      }
      const pauseMs = this.#context.retryPauseMs(attempt);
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
    send: (channel: Channel, limits: CallLimits) => Promise<Response>,
    deadlineMs: number,
    signal?: AbortSignal,
  ): Promise<Response> {
    const context = this.#context;
    // The error of a closed link is retriable, so callers would otherwise retry until their deadline.
    context.closing.throwIfAborted();
    const channel = await link.connect();
    const timeoutMs = Math.max(1, Math.min(context.config['request.timeout.ms'], deadlineMs - context.nowMs()));
    const response = await send(channel, { timeoutMs, deadlineMs, ...(signal && { signal }) });
    link.confirm();
    return response;
  }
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
