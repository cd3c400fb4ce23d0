import {
  type Api,
  apis,
  type Decoded,
  decodeResponse,
  type Encodable,
  encodeRequest,
  errorCodes,
  type Fields,
  FrameSplitter,
  ProtocolError,
  type VersionRange,
} from '@naru/kafka-protocol';
import { defaultRpcLimits, type NodeIdentity, RpcError, WrongPeerError } from '@naru/rpc';
import { type Address, type Connection, formatAddress, sleep } from '@naru/runtime';
import { checkClusterId } from '../authentication/expected-broker.ts';
import { SerializationError, UnsupportedVersionError } from '../errors.ts';
import { featureOf } from './features.ts';
import type { Throttle, Throttles } from './throttles.ts';

/** The first version of ApiVersions that reports features. Brokers support it since Kafka 2.4. */
const apiVersionsVersion = 3;
/** The first version in which the broker compares its ids with the expected ones (KIP-1242). */
const verifyingVersion = 5;
export const apiVersionsRequest = { clientSoftwareName: 'naru', clientSoftwareVersion: 'unknown' } as const;

/** The versions in which a request has the intended meaning; default: all versions. */
export interface WantedVersions extends Partial<VersionRange> {
  /** The feature that requires these versions, for the error message. */
  readonly feature?: string;
}

type ApiVersions = Decoded<typeof apis.apiVersions.response.fields>;

interface InFlightRequest {
  /** Throws `ProtocolError`. */
  complete(frame: Uint8Array): void;
  fail(error: RpcError): void;
}

/** One connection in Kafka's protocol. The broker handles the requests one at a time and responds in order. */
export class KafkaConnection {
  readonly remote: Address;
  /** Resolves with the reason when the connection has ended. */
  readonly ended: Promise<RpcError>;
  /** The monotonic time from which the connection must re-authenticate. */
  authenticationDueMs = 0;
  /** The monotonic time at which the last authentication completed; undefined before the first one. */
  authenticatedMs: number | undefined;
  /** The monotonic time until which a quota prevents requests on this connection. */
  throttledUntilMs = 0;
  /** Describes the quota that `throttledUntilMs` is due to. */
  throttleReason = '';
  /** Whom the connection is known to reach. */
  verified: NodeIdentity | undefined;
  /** The address comes from an earlier lookup. */
  isRemembered = false;
  /** Set by the current user of the connection, and called for each part of a response. */
  onReceived: ((bytes: number) => void) | undefined;
  readonly #throttles: Throttles;
  readonly #closing = new AbortController();
  readonly #socket: Connection;
  readonly #clientId: string;
  readonly #frames = new FrameSplitter(defaultRpcLimits.messageBytesMax);
  readonly #pending: InFlightRequest[] = [];
  readonly #versions = new Map<number, VersionRange>();
  readonly #features = new Map<string, number>();
  /** Resolves when the requests that are waiting for the end of a throttle have been written. */
  #lastDelayed: Promise<unknown> | undefined;
  #correlationId = 0;
  #responsesCount = 0;
  #endReason: RpcError | undefined;
  #onEnded: (reason: RpcError) => void = () => {};
  #onDrain: (() => void) | undefined;

  constructor(socket: Connection, remote: Address, clientId: string, throttles: Throttles) {
    this.remote = remote;
    this.#throttles = throttles;
    this.#socket = socket;
    this.#clientId = clientId;
    this.ended = new Promise((resolve) => {
      this.#onEnded = resolve;
    });
    socket.handle({
      onData: (bytes) => this.#onData(bytes),
      onDrain: () => this.#onDrain?.(),
      onClose: () => this.close(`the connection closed${this.#likelyCause()}`),
    });
  }

  get isClosed(): boolean {
    return this.#endReason !== undefined;
  }

  get canVerify(): boolean {
    return this.versionOf(apis.apiVersions, { min: verifyingVersion }) !== undefined;
  }

  /** Requests the broker's versions and features. Must precede all other requests. */
  async negotiate(expected?: NodeIdentity): Promise<void> {
    let response = expected && (await this.#greet(expected));
    response ??= await this.#call(apis.apiVersions, apiVersionsVersion, apiVersionsRequest);
    if (response.errorCode === errorCodes.UNSUPPORTED_VERSION) {
      this.#responsesCount = 0;
      response = await this.#call(apis.apiVersions, 0, apiVersionsRequest);
    }
    const { errorCode, apiKeys, finalizedFeatures } = response;
    if (errorCode !== 0) throw new RpcError('unavailable', `the broker rejected ApiVersions with code ${errorCode}`);
    for (const { apiKey, minVersion: min, maxVersion: max } of apiKeys) this.#versions.set(apiKey, { min, max });
    for (const { name, maxVersionLevel } of finalizedFeatures) this.#features.set(name, maxVersionLevel);
  }

  /** Fails with `WrongPeerError`. The connection must be authenticated. */
  async verify(expected: NodeIdentity): Promise<void> {
    if (this.canVerify && (await this.#greet(expected)) !== undefined) return;
    const { clusterId } = await this.call(apis.metadata, { topics: [] }, { min: 1 });
    checkClusterId(this.remote, expected, clusterId);
    this.verified = expected;
  }

  /** Returns undefined if the broker cannot make the comparison, for which it needs both ids. */
  async #greet(expected: NodeIdentity): Promise<ApiVersions | undefined> {
    const { clusterId, nodeId } = expected;
    if (clusterId === undefined || nodeId === undefined) return undefined;
    const response = await this.#call(apis.apiVersions, verifyingVersion, { ...apiVersionsRequest, clusterId, nodeId });
    if (response.errorCode === errorCodes.REBOOTSTRAP_REQUIRED) {
      throw new WrongPeerError(this.remote, expected, 'another broker');
    }
    if (response.errorCode !== errorCodes.NONE) return undefined;
    this.verified = expected;
    return response;
  }

  /** Returns the level that a cluster feature had when the connection was opened, or 0 if the feature is disabled. */
  featureLevel(name: string): number {
    return this.#features.get(name) ?? 0;
  }

  /** Returns the highest wanted version that both the client and the broker support. */
  versionOf({ key, versions: own }: Pick<Api, 'key' | 'versions'>, wanted: WantedVersions = {}): number | undefined {
    const offered = this.#versions.get(key);
    if (offered === undefined) return undefined;
    const version = Math.min(own.max, offered.max, wanted.max ?? own.max);
    return version >= Math.max(own.min, offered.min, wanted.min ?? 0) ? version : undefined;
  }

  /** Same as `versionOf`, but throws an `UnsupportedVersionError` that names the missing feature. */
  requiredVersion(api: Pick<Api, 'key' | 'name' | 'versions'>, wanted: WantedVersions = {}): number {
    const version = this.versionOf(api, wanted);
    if (version !== undefined) return version;
    const offered = this.#versions.get(api.key);
    const range = `${wanted.min ?? api.versions.min} to ${wanted.max ?? api.versions.max}`;
    const missing = offered ? `${api.name} in versions ${range}, only in ${offered.min} to ${offered.max}` : api.name;
    const feature = (offered && wanted.feature) ?? featureOf(api);
    const broker = `the broker at ${formatAddress(this.remote)}`;
    throw new UnsupportedVersionError(`${broker} does not support ${feature}: it does not offer ${missing}`);
  }

  /**
   * Waits while the client is throttled, and then sends the request. Fails with `UnsupportedVersionError`,
   * `SerializationError`, or an `RpcError` when the connection ends.
   */
  async call<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    request: Encodable<Request>,
    wanted?: WantedVersions,
  ): Promise<Decoded<Response>> {
    const version = this.requiredVersion(api, wanted);
    const delayed = this.#delayOf(api);
    if (delayed !== undefined) await delayed;
    return this.#call(api, version, request);
  }

  /** Resolves after `delayMs`. Fails as soon as the connection ends. */
  pause(delayMs: number): Promise<void> {
    return sleep(this.#throttles.runtime.timers, delayMs, this.#closing.signal);
  }

  /** Sends a request that has no response. Resolves when the connection can accept the next request. */
  async sendOnly<Request extends Fields>(
    api: Api<Request>,
    request: Encodable<Request>,
    wanted?: WantedVersions,
  ): Promise<void> {
    if (this.#write(api, this.requiredVersion(api, wanted), request)) return;
    await new Promise<void>((resolve) => {
      this.#onDrain = resolve;
    });
  }

  /** Requests in flight fail with an unknown outcome. */
  close(reason = 'this client closed the connection'): void {
    if (this.#endReason !== undefined) return;
    const error = new RpcError('unavailable', `${formatAddress(this.remote)}: ${reason}`);
    this.#endReason = error;
    this.#closing.abort(error);
    this.#socket.destroy();
    for (const request of this.#pending.splice(0)) request.fail(error);
    this.#onDrain?.();
    this.#onEnded(error);
  }

  /** Returns undefined if a request can be written immediately. Delayed requests keep their order. */
  #delayOf(api: Pick<Api, 'name'>): Promise<unknown> | undefined {
    this.#onThrottle(this.#throttles.of(api));
    const leftMs = (): number => this.throttledUntilMs - this.#throttles.runtime.clock.monotonicMs();
    if (this.#lastDelayed === undefined && leftMs() <= 0) return undefined;
    const delayed: Promise<unknown> = Promise.resolve(this.#lastDelayed).then(async () => {
      while (leftMs() > 0) await this.pause(leftMs());
      if (this.#lastDelayed === delayed) this.#lastDelayed = undefined;
    });
    this.#lastDelayed = delayed;
    return delayed;
  }

  #onThrottle(throttle: Throttle | undefined): void {
    if (throttle === undefined || throttle.untilMs <= this.throttledUntilMs) return;
    this.throttledUntilMs = throttle.untilMs;
    this.throttleReason = throttle.reason;
  }

  #call<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    version: number,
    request: Encodable<Request>,
  ): Promise<Decoded<Response>> {
    return new Promise((resolve, fail) => {
      this.#write(api, version, request);
      const expectedId = this.#correlationId;
      const complete = (frame: Uint8Array): void => {
        const { correlationId, response } = decodeResponse(api, versionIn(frame, api.key, version), frame);
        if (correlationId !== expectedId) throw new ProtocolError('malformed', 'it belongs to another request');
        this.#onThrottle(this.#throttles.record(api, version, response));
        resolve(response);
      };
      this.#pending.push({ complete, fail });
    });
  }

  #write<Request extends Fields>(api: Api<Request>, version: number, request: Encodable<Request>): boolean {
    if (this.#endReason !== undefined) throw this.#endReason;
    this.#correlationId = (this.#correlationId + 1) & 0x7fffffff;
    let chunks: Uint8Array[];
    try {
      chunks = encodeRequest(api, version, this.#correlationId, this.#clientId, request);
    } catch (cause) {
      throw new SerializationError(`the request cannot be written: ${(cause as Error).message}`, { cause });
    }
    return this.#socket.write(chunks);
  }

  #onData(bytes: Uint8Array): void {
    if (this.isClosed) return;
    this.onReceived?.(bytes.length);
    this.#frames.push(bytes);
    try {
      for (let frame = this.#frames.next(); frame !== undefined; frame = this.#frames.next()) {
        const [request] = this.#pending;
        if (request === undefined) throw new ProtocolError('malformed', 'no request is waiting for it');
        request.complete(frame);
        this.#pending.shift();
        this.#responsesCount++;
      }
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      const cause = this.#responsesCount === 0 ? this.#likelyCause() : '';
      this.close(`a response cannot be parsed: ${error.message}${cause}`);
    }
  }

  /**
   * Kafka gives no reason when the security settings do not match. The point at which it closes the connection
   * indicates which setting is wrong.
   */
  #likelyCause(): string {
    if (this.#responsesCount === 0)
      return "; check that the port belongs to a broker, and that 'security.protocol' matches its listener";
    return this.#responsesCount === 1 ? "; if the listener requires authentication, set 'sasl'" : '';
  }
}

/** A broker rejects a version of ApiVersions that it does not know with a response of version 0 (KIP-511). */
function versionIn(frame: Uint8Array, apiKey: number, requested: number): number {
  // The error code follows the four bytes of the correlation id.
  const isRejected = apiKey === apis.apiVersions.key && frame[4] === 0 && frame[5] === errorCodes.UNSUPPORTED_VERSION;
  return isRejected ? 0 : requested;
}
