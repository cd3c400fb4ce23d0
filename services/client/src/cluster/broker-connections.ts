import type { RpcChannel } from '@naru/rpc';
import { RpcError, type UnaryMethod } from '@naru/rpc';
import { type Address, formatAddress } from '@naru/runtime';
import { AuthenticationError, NetworkError, SerializationError, UnsupportedVersionError } from '../errors.ts';
import { errorFromCall } from '../errors-from-wire.ts';
import type { KafkaChannel } from '../kafka/channel.ts';
import { credentialsOf } from '../sasl-option.ts';
import { parseBootstrapServers } from './addresses.ts';
import { authenticatorOf } from './authentication.ts';
import { BrokerLink, type LinkSettings } from './broker-link.ts';
import { type ClusterContext, closedError } from './cluster-context.ts';
import { emptyImage, type MetadataImage } from './metadata.ts';
import { tlsFailureOf } from './tls-failure.ts';
import type { Connector, Protocol } from './transport.ts';
import { type KnownProtocols, Transport } from './transport.ts';

/**
 * Time limit for one broker to respond to a request that any broker can handle. The next broker is tried afterwards.
 * If all brokers exceed the limit, it is doubled, up to `request.timeout.ms`.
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
  #rotation = 0;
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

  /**
   * Sends a request to each broker in turn until one responds. Fails with a `NetworkError` that lists all addresses.
   * No further broker is tried after `deadlineMs`.
   */
  async callAny<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    deadlineMs = Number.POSITIVE_INFINITY,
  ): Promise<Response> {
    const failures: string[] = [];
    const timeoutMs = this.#attemptMs;
    let rejections = 0;
    let timeouts = 0;
    for (const link of this.#candidates()) {
      if (timeouts > 0 && this.#context.nowMs() >= deadlineMs) break;
      const askedMs = this.#context.nowMs();
      // If brokers have responded before, only this broker may be frozen. The next broker is tried before anything is
      // logged.
      const logAfterMs = this.#image() === emptyImage ? undefined : frozenMs;
      const describe = (): string | undefined => {
        if (this.#unreachableReason !== undefined) return this.#unreachableReason;
        const isUsual = failures.length === 0 && this.#context.nowMs() - askedMs < usualResponseMs;
        if (isUsual) return undefined;
        const asked = `${formatAddress(link.address)} (no response yet)`;
        if (failures.length > timeouts) return unreachableMessage([...failures, asked]);
        return this.#image() === emptyImage
          ? `waiting for the first response from ${formatAddress(link.address)}`
          : slow;
      };
      this.#context.problems.report(unreachable, describe, { logAfterMs });
      try {
        const channel = await link.connect();
        const response = await channel.call(method, request, { timeoutMs });
        link.confirm();
        if (this.#context.nowMs() - askedMs < metadataAttemptMs) this.#attemptMs = metadataAttemptMs;
        this.#unreachableReason = undefined;
        this.#context.problems.clear(unreachable);
        return response;
      } catch (error) {
        if (this.#context.isClosed) throw closedError();
        const known = errorFromCall(error);
        if (known instanceof SerializationError || error instanceof UnsupportedVersionError) {
          this.#context.problems.clear(unreachable);
          throw known;
        }
        if (error instanceof RpcError && error.code === 'deadline-exceeded') {
          link.isSuspect = true;
          timeouts++;
        }
        if (known instanceof AuthenticationError || this.#isRejection(error)) rejections++;
        failures.push(describeFailure(link.address, known instanceof AuthenticationError ? known : error));
      }
    }
    const message = unreachableMessage(failures);
    const isSlow = timeouts === failures.length;
    if (isSlow)
      this.#attemptMs = Math.max(timeoutMs, Math.min(2 * timeoutMs, this.#context.config['request.timeout.ms']));
    this.#unreachableReason = isSlow ? slow : message;
    if (rejections === failures.length) throw new AuthenticationError(message);
    throw new NetworkError(message, { outcome: 'definite' });
  }

  /** Closes the links to addresses that the metadata no longer contains, for example after a broker has moved. */
  closeUnused(): void {
    const used = new Set([...this.#bootstrap, ...this.#image().brokers.values()].map(formatAddress));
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
   * servers in order, and brokers that failed recently come last. The first broker rotates, because a broker that is
   * disconnected from the coordinators keeps responding with stale metadata.
   */
  #candidates(): readonly BrokerLink[] {
    const known = [...this.#image().brokers.values()].map((info) => this.linkTo(info));
    const start = known.length === 0 ? 0 : this.#rotation++ % known.length;
    const rotated = [...known.slice(start), ...known.slice(0, start)];
    const all = [...new Set([...rotated, ...this.#bootstrap.map((address) => this.linkTo(address))])];
    const rank = (link: BrokerLink): number => {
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

function unreachableMessage(addresses: readonly string[]): string {
  return `no broker could be reached: ${addresses.join(', ')}`;
}
