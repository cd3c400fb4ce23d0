import type { RpcChannel } from '@naru/rpc';
import { RpcError, type UnaryMethod } from '@naru/rpc';
import { type Address, formatAddress } from '@naru/runtime';
import { authenticatorOf } from '../authentication/authentication.ts';
import {
  AuthenticationError,
  DisconnectError,
  NetworkError,
  SerializationError,
  UnsupportedVersionError,
} from '../errors.ts';
import { errorFromCall } from '../errors-from-wire.ts';
import type { KafkaChannel } from '../kafka/channel.ts';
import { credentialsOf } from '../sasl-option.ts';
import { parseBootstrapServers } from './addresses.ts';
import { BrokerLink, type LinkSettings } from './broker-link.ts';
import { type ClusterContext, closedError } from './cluster-context.ts';
import { ClusterIdentity } from './cluster-identity.ts';
import { type Contender, firstResponse } from './first-response.ts';
import { emptyImage, type MetadataImage } from './metadata.ts';
import { overdueAfterMs } from './pending-request.ts';
import { tlsFailureOf } from './tls-failure.ts';
import type { Connector, Protocol } from './transport.ts';
import { type KnownProtocols, Transport } from './transport.ts';

/**
 * Time limit for one broker to respond to a request that any broker can handle. If all brokers exceed the limit,
 * it is doubled, up to `request.timeout.ms`.
 */
const metadataAttemptMs = 2_000;

/** The key in `OngoingProblems` that is used when no broker responds. */
const unreachable = 'brokers';

/** Names no address and no duration, so that it is logged once for all producers and consumers of an application. */
const slow = 'the brokers are slow to respond; waiting for them';

/** A broker that is shutting down, or its proxy, closes new connections for less than this time. */
const closingGraceMs = 5_000;

/** A request that has been in flight for less than this time is not reported as a problem. */
const usualResponseMs = 500;

/** An unresponsive broker delays a request by less than this time before another broker responds. */
const frozenMs = 4_000;

/** For this time after a broker was overtaken or has failed, it is asked last. */
const avoidedMs = 3_000;

/**
 * A single bootstrap address often leads to several brokers. While its first connection is not ready, further ones are
 * opened at this interval, because they may reach another broker.
 */
const spare = { intervalMs: 800, count: 2 } as const;

/** One request that any broker can handle. */
interface Round<Response> {
  readonly send: (channel: RpcChannel) => Promise<Response>;
  readonly deadlineMs: number;
  readonly objectTo: Objection<Response> | undefined;
  /** The links that were asked. The failure is undefined while the response is outstanding. */
  readonly asked: Map<BrokerLink, Failure | undefined>;
}

interface Failure {
  readonly text: string;
  readonly isTimeout: boolean;
  readonly isRejection: boolean;
  /** The broker accepted the connection, and then refused the request or closed the connection. */
  readonly isRefusal: boolean;
}

/** Returns the reason why a response counts as a failure of its broker. */
type Objection<Response> = (responded: Responded<Response>) => string | undefined;

export interface Responded<Response> {
  readonly response: Response;
  readonly address: Address;
}

/** The connections of one producer, consumer or admin to the brokers, by address. */
export class BrokerConnections {
  readonly #context: ClusterContext;
  readonly #image: () => MetadataImage;
  readonly #transport: Transport;
  readonly #settings: LinkSettings;
  readonly #bootstrap: readonly Address[];
  readonly #links = new Map<string, BrokerLink>();
  /** Links that use Kafka's protocol even if the cluster is a Naru cluster. */
  readonly #kafkaLinks = new Map<string, BrokerLink<KafkaChannel>>();
  /** The brokers that a broker with outdated metadata has named. */
  #referred: readonly Address[] = [];
  /** Called when a broker refuses a request before any metadata has named the other brokers. */
  onRefused: (() => void) | undefined;
  #rotation = 0;
  #sparesCount = 0;
  /** The time that the last request to any broker took. */
  #previousDelayMs = 0;
  #attemptMs = metadataAttemptMs;
  /** The failure of each address during the last round in which no broker responded. */
  #unreachableReason: string | undefined;
  /** The time since which brokers have closed every connection immediately after accepting it. */
  #closedSinceMs: number | undefined;

  /** `image` returns the current metadata. Throws `ConfigError` for invalid bootstrap servers. */
  constructor(context: ClusterContext, protocols: KnownProtocols, image: () => MetadataImage) {
    const { runtime, config, logger } = context;
    this.#context = context;
    this.#image = image;
    this.#bootstrap = parseBootstrapServers(config['bootstrap.servers']);
    const credentials = credentialsOf(config);
    this.#settings = {
      connectTimeoutMs: config['socket.connection.setup.timeout.ms'],
      backoffMs: config['reconnect.backoff.ms'],
      backoffMaxMs: config['reconnect.backoff.max.ms'],
      authenticate: credentials && authenticatorOf(credentials, runtime, logger),
      peers: new ClusterIdentity(context, {
        bootstrap: this.#bootstrap,
        hasMetadata: () => image() !== emptyImage,
        link: (address, isChecked) =>
          isChecked
            ? this.dedicatedLink(address)
            : new BrokerLink(runtime, this.#transport, address, { ...this.#settings, peers: undefined }),
        onReplaced: () => this.#closeExcept([]),
      }),
    };
    this.#transport = new Transport(runtime, config, this.#settings.authenticate, protocols, ({ untilMs, reason }) =>
      context.problems.report(reason, () => reason, { expiryMs: untilMs - context.nowMs() }),
    );
  }

  /** The protocol of the cluster; undefined until a broker has responded. */
  get protocol(): Protocol | undefined {
    return this.#transport.protocol;
  }

  /** Returns the connection to a broker's current address; undefined if the metadata does not contain the broker. */
  link(brokerId: number): BrokerLink | undefined {
    const info = this.#image().brokers.get(brokerId);
    return info === undefined || this.#context.isClosed ? undefined : this.linkTo(info);
  }

  /** Returns the shared link to an address. */
  linkTo(address: Address): BrokerLink {
    return this.#linkIn(this.#links, this.#transport, address);
  }

  /** Returns the shared link to an address for requests that exist only in Kafka's protocol. */
  kafkaLinkTo(address: Address): BrokerLink<KafkaChannel> {
    return this.#linkIn(this.#kafkaLinks, this.#transport.kafka, address);
  }

  /** Creates a link that is not shared. The caller must close it. */
  dedicatedLink(address: Address): BrokerLink {
    return new BrokerLink(this.#context.runtime, this.#transport, address, this.#settings);
  }

  /** Adds brokers to those that are asked until the next metadata arrives. Returns true if one of them is new. */
  refer(brokers: readonly Address[]): boolean {
    const known = new Set(
      [...this.#bootstrap, ...this.#image().brokers.values(), ...this.#referred].map(formatAddress),
    );
    const added = brokers.filter((address) => !known.has(formatAddress(address)));
    this.#referred = [...this.#referred, ...added];
    return added.length > 0;
  }

  /** Asks other brokers first, until this broker responds. */
  suspect(brokerId: number): void {
    const link = this.link(brokerId);
    if (link !== undefined) link.isSuspect = true;
  }

  /**
   * Sends a request that may be repeated to one broker, and also to the next whenever a broker fails or is overdue.
   * Fails with a `NetworkError` that lists all addresses. An overdue broker is the last one after `deadlineMs`.
   */
  async callAny<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    deadlineMs?: number,
  ): Promise<Response> {
    return (await this.askAny(method, request, deadlineMs)).response;
  }

  /** Same as `callAny`, and also returns the address that has responded. */
  async askAny<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    deadlineMs = Number.POSITIVE_INFINITY,
    objectTo?: Objection<Response>,
  ): Promise<Responded<Response>> {
    const { problems, runtime, config } = this.#context;
    if (this.#context.isClosed) throw closedError();
    const timeoutMs = this.#attemptMs;
    const send = (channel: RpcChannel): Promise<Response> => channel.call(method, request, { timeoutMs });
    const round: Round<Response> = { send, deadlineMs, objectTo, asked: new Map() };
    const startMs = this.#context.nowMs();
    // If brokers have responded before, only one broker may be frozen. The others are tried before anything is logged.
    const logAfterMs = this.#image() === emptyImage ? undefined : frozenMs;
    problems.report(unreachable, () => this.#describe(round, startMs), { logAfterMs });
    const first = await firstResponse(runtime.timers, this.#contenders(round)).catch((error: unknown) => {
      problems.clear(unreachable);
      throw error;
    });
    if (first !== undefined) {
      this.#unreachableReason = undefined;
      problems.clear(unreachable);
      return first;
    }
    const failures = [...round.asked.values()] as Failure[];
    const message = unreachableMessage(round);
    const isSlow = failures.every(({ isTimeout }) => isTimeout);
    if (isSlow) this.#attemptMs = Math.max(timeoutMs, Math.min(2 * timeoutMs, config['request.timeout.ms']));
    this.#unreachableReason = isSlow ? slow : message;
    if (failures.every(({ isRejection }) => isRejection)) throw new AuthenticationError(message);
    if (this.#image() === emptyImage && failures.some(({ isRefusal }) => isRefusal)) this.onRefused?.();
    throw new NetworkError(message, { outcome: 'definite' });
  }

  *#contenders<Response>(round: Round<Response>): Generator<Contender<Responded<Response>>> {
    const links = this.#candidates();
    const only = links.length === 1 && this.#image() === emptyImage ? links[0] : undefined;
    const headStartMs = only === undefined ? overdueAfterMs(this.#previousDelayMs) : spare.intervalMs;
    for (const link of links) {
      yield { headStartMs, ask: (isDecided) => this.#ask(link, round, isDecided) };
      // The broker has failed or is overdue.
      link.avoidedUntilMs = this.#context.nowMs() + avoidedMs;
      if (round.asked.get(link)?.isTimeout === false) continue;
      link.isSuspect = true;
      if (this.#context.nowMs() >= round.deadlineMs) return;
    }
    while (this.#sparesCount < spare.count && only?.isFirstAttempt && !this.#context.isClosed) {
      this.#sparesCount++;
      const link = this.dedicatedLink(only.address);
      yield { headStartMs, ask: (isDecided) => this.#ask(link, round, isDecided).finally(() => void link.close()) };
    }
  }

  async #ask<Response>(
    link: BrokerLink,
    { send, objectTo, asked }: Round<Response>,
    isDecided: () => boolean,
  ): Promise<Responded<Response> | undefined> {
    const askedMs = this.#context.nowMs();
    asked.set(link, undefined);
    let isConnected = false;
    try {
      const channel = await link.connect();
      isConnected = true;
      if (isDecided()) return undefined;
      this.#context.closing.throwIfAborted();
      const sentMs = this.#context.nowMs();
      const response = await send(channel);
      // A broker that was overtaken remains suspect.
      if (isDecided()) return undefined;
      const responded = { response, address: link.address };
      const objection = objectTo?.(responded);
      if (objection !== undefined) {
        link.isSuspect = true;
        const text = `${formatAddress(link.address)} (${objection})`;
        asked.set(link, { text, isTimeout: false, isRejection: false, isRefusal: false });
        return undefined;
      }
      link.confirm();
      this.#previousDelayMs = this.#context.nowMs() - sentMs;
      if (this.#context.nowMs() - askedMs < metadataAttemptMs) this.#attemptMs = metadataAttemptMs;
      return responded;
    } catch (error) {
      if (this.#context.isClosed) throw closedError();
      const known = errorFromCall(error);
      if (known instanceof SerializationError || error instanceof UnsupportedVersionError) throw known;
      const isRefusal = isConnected && known instanceof DisconnectError;
      if (isRefusal) link.isSuspect = true;
      asked.set(link, {
        isRefusal,
        text: describeFailure(link.address, known instanceof AuthenticationError ? known : error),
        isTimeout: error instanceof RpcError && error.code === 'deadline-exceeded',
        isRejection: known instanceof AuthenticationError || this.#isRejection(error),
      });
      return undefined;
    }
  }

  #describe<Response>(round: Round<Response>, startMs: number): string | undefined {
    if (this.#unreachableReason !== undefined) return this.#unreachableReason;
    if ([...round.asked.values()].some((failure) => failure?.isTimeout === false)) return unreachableMessage(round);
    if (this.#context.nowMs() - startMs < usualResponseMs) return undefined;
    const addresses = new Set([...round.asked.keys()].map(({ address }) => formatAddress(address)));
    return this.#image() === emptyImage ? `waiting for the first response from ${[...addresses].join(', ')}` : slow;
  }

  /** Closes the links to addresses that the metadata no longer contains, for example after a broker has moved. */
  closeUnused(): void {
    this.#referred = [];
    this.#closeExcept([...this.#bootstrap, ...this.#image().brokers.values()]);
  }

  #closeExcept(addresses: readonly Address[]): void {
    const used = new Set(addresses.map(formatAddress));
    for (const links of [this.#links, this.#kafkaLinks]) {
      for (const [key, link] of links) {
        if (used.has(key)) continue;
        links.delete(key);
        void link.close();
      }
    }
  }

  /** Stops the timers of the transport and starts to close every link. Returns one promise for each link. */
  close(): Promise<void>[] {
    this.#transport.close();
    return [...this.#links.values(), ...this.#kafkaLinks.values()].map((link) => link.close());
  }

  #linkIn<Channel extends RpcChannel>(
    links: Map<string, BrokerLink<Channel>>,
    connector: Connector<Channel>,
    address: Address,
  ): BrokerLink<Channel> {
    const key = formatAddress(address);
    let link = links.get(key);
    if (link === undefined) {
      link = new BrokerLink(this.#context.runtime, connector, address, this.#settings);
      links.set(key, link);
    }
    return link;
  }

  /**
   * Returns the brokers to ask for metadata. Open connections come first, then the known brokers and the bootstrap
   * servers in order, and brokers that failed recently come last. The first broker rotates, because the metadata of one
   * broker can lag behind.
   */
  #candidates(): readonly BrokerLink[] {
    const known = [...this.#image().brokers.values()].map((info) => this.linkTo(info));
    const start = known.length === 0 ? 0 : this.#rotation++ % known.length;
    const rotated = [...known.slice(start), ...known.slice(0, start)];
    const others = [...this.#bootstrap, ...this.#referred].map((address) => this.linkTo(address));
    const all = [...new Set([...rotated, ...others])];
    const rank = (link: BrokerLink): number => {
      // A silent follower makes all leaders suspect, so a broker's own silence counts for more.
      if (link.avoidedUntilMs > this.#context.nowMs()) return 4;
      if (link.isSuspect) return 3;
      if (link.channel !== undefined) return 0;
      return link.pauseMs === 0 ? 1 : 2;
    };
    return all.sort((a, b) => rank(a) - rank(b));
  }

  /**
   * Whether the broker rejects this client. Connections that are closed immediately count as a rejection only after
   * several seconds, and only if no broker has ever responded.
   */
  #isRejection(error: unknown): boolean {
    const isFinal = tlsFailureOf(error)?.isFinal;
    if (isFinal !== 'perhaps' || this.#image() !== emptyImage) {
      this.#closedSinceMs = undefined;
      return isFinal === 'yes';
    }
    this.#closedSinceMs ??= this.#context.nowMs();
    return this.#context.nowMs() - this.#closedSinceMs >= closingGraceMs;
  }
}

/** Describes why an address cannot be used. */
function describeFailure(address: Address, error: unknown): string {
  const name = formatAddress(address);
  if (error instanceof RpcError && error.code === 'unimplemented')
    return `${name} (it speaks gRPC but is not a broker)`;
  const reason = tlsFailureOf(error)?.text ?? (error instanceof Error ? error.message : String(error));
  return `${name} (${reason.replace(`cannot connect to ${name}: `, '').replace(`${name}: `, '')})`;
}

function unreachableMessage({ asked }: Pick<Round<unknown>, 'asked'>): string {
  const texts = [...asked].map(
    ([link, failure]) => failure?.text ?? `${formatAddress(link.address)} (no response yet)`,
  );
  return `no broker could be reached: ${[...new Set(texts)].join(', ')}`;
}
