// A mock of a hosted service: a proxy between the SDK and simulated brokers. The proxy responds to ApiVersions and to
// SASL requests itself, with the rules of Apache Kafka, and forwards all other requests.
import {
  type Api,
  allApis,
  apis,
  decodeResponse,
  encodeResponse,
  errorCodes,
  FrameSplitter,
  Reader,
  readClientId,
  readRequestStart,
} from '@naru/kafka-protocol';
import type { Connection, ConnectionHandler, Network, Runtime } from '@naru/runtime';

const defaultSource = 5;

export interface Service {
  /** The highest version of each API that the service offers. By default, every version is offered. */
  readonly versions?: Readonly<Record<string, number>>;
  /** Checks the first SASL message. Returns the session lifetime in milliseconds, or undefined to reject the client. */
  readonly authenticate?: (message: string) => number | undefined;
  /** Returns the time by which a response of the brokers is delayed. */
  readonly delayMs?: () => number;
  /** Replaces the defaults of these settings in DescribeConfigs. */
  readonly describedDefaults?: Readonly<Record<string, string>>;
  /** Called for each request that is forwarded. */
  readonly onRequest?: (apiName: string, version: number) => void;
}

/** Returns a runtime whose connections pass through the proxy. */
export function behindProxy(runtime: Runtime, service: Service): Runtime {
  const { network } = runtime;
  const proxied: Network = {
    kind: network.kind,
    hostName: network.hostName,
    listen: (...parameters) => network.listen(...parameters),
    connect: async (...parameters) => new ProxiedConnection(runtime, await network.connect(...parameters), service),
  };
  return Object.create(runtime, { network: { value: proxied } }) as Runtime;
}

class ProxiedConnection implements Connection {
  readonly remote: Connection['remote'];
  readonly pendingBytes = 0;
  readonly #runtime: Runtime;
  readonly #upstream: Connection;
  readonly #service: Service;
  /** The responses in the order of the requests. `bytes` is undefined until the broker has responded. */
  readonly #responses: { bytes: Uint8Array | undefined; dueMs: number; api: Api; apiVersion: number }[] = [];
  #handler: ConnectionHandler | undefined;
  #sessionEndMs: number | undefined;
  #reauthenticatedMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: Runtime, upstream: Connection, service: Service) {
    this.remote = upstream.remote;
    this.#runtime = runtime;
    this.#upstream = upstream;
    this.#service = service;
  }

  handle(handler: ConnectionHandler): void {
    this.#handler = handler;
    const frames = new FrameSplitter(100_000_000);
    const onData = (bytes: Uint8Array): void => {
      frames.push(bytes);
      for (let frame = frames.next(); frame !== undefined; frame = frames.next()) {
        const framed = Buffer.concat([Buffer.alloc(4), frame]);
        framed.writeInt32BE(frame.length);
        const response = this.#responses.find((one) => one.bytes === undefined);
        if (response === undefined) continue;
        const amended = response.api === apis.describeConfigs && this.#withDefaults(frame, response.apiVersion);
        this.#complete(response, amended || framed, this.#service.delayMs?.() ?? 0);
      }
    };
    this.#upstream.handle({ ...handler, onData });
  }

  /** The SDK writes one whole request in each call. */
  write(chunks: readonly Uint8Array[]): boolean {
    const reader = new Reader(Buffer.concat(chunks), 4);
    const { apiKey, apiVersion, correlationId } = readRequestStart(reader);
    const api = allApis.find(({ key }) => key === apiKey) as Api;
    readClientId(reader, apiVersion >= api.flexible.min);
    const request = api.request.decode(reader, apiVersion) as { acks?: number; authBytes?: Uint8Array };
    const isOffered = apiVersion <= this.#highest(api);
    const own = this.#ownResponse(api.name, request.authBytes, isOffered);
    const response = { bytes: undefined, dueMs: 0, api, apiVersion };
    if (request.acks !== 0) this.#responses.push(response);
    if (own !== undefined) {
      const encoded = encodeResponse(api, isOffered ? apiVersion : 0, correlationId, own as never);
      this.#complete(response, Buffer.concat(encoded), 1);
      return true;
    }
    if (!isOffered) throw new Error(`the service does not offer version ${apiVersion} of ${api.name}`);
    const isAdmitted = this.#service.authenticate === undefined || this.#nowMs < (this.#sessionEndMs ?? 0);
    if (!isAdmitted) this.destroy();
    else this.#service.onRequest?.(api.name, apiVersion);
    return !isAdmitted || this.#upstream.write(chunks);
  }

  pause = (): void => this.#upstream.pause();
  resume = (): void => this.#upstream.resume();
  end = (): void => this.#upstream.end();
  destroy = (): void => this.#upstream.destroy();

  get #nowMs(): number {
    return this.#runtime.clock.monotonicMs();
  }

  #highest({ name, versions }: Api): number {
    return this.#service.versions === undefined ? versions.max : (this.#service.versions[name] ?? -1);
  }

  #withDefaults(frame: Uint8Array, version: number): Uint8Array | undefined {
    const { describedDefaults } = this.#service;
    if (describedDefaults === undefined) return undefined;
    const { correlationId, response } = decodeResponse(apis.describeConfigs, version, frame);
    for (const entry of response.results.flatMap(({ configs }) => configs)) {
      const value = describedDefaults[entry.name];
      if (value !== undefined && entry.configSource === defaultSource) Object.assign(entry, { value });
    }
    return Buffer.concat(encodeResponse(apis.describeConfigs, version, correlationId, response));
  }

  #ownResponse(apiName: string, authBytes: Uint8Array | undefined, isOffered: boolean): object | undefined {
    if (apiName === apis.apiVersions.name) {
      if (!isOffered) return { errorCode: errorCodes.UNSUPPORTED_VERSION, apiKeys: [] };
      const apiKeys = allApis.map((api) => ({ apiKey: api.key, minVersion: 0, maxVersion: this.#highest(api) }));
      return { errorCode: 0, apiKeys: apiKeys.filter(({ maxVersion }) => maxVersion >= 0) };
    }
    if (apiName === apis.saslHandshake.name) {
      const isTooSoon = this.#nowMs - this.#reauthenticatedMs < 1_000;
      if (this.#sessionEndMs !== undefined) this.#reauthenticatedMs = this.#nowMs;
      return { errorCode: isTooSoon ? errorCodes.ILLEGAL_SASL_STATE : 0, mechanisms: ['PLAIN', 'OAUTHBEARER'] };
    }
    if (authBytes === undefined) return undefined;
    const sessionLifetimeMs = this.#service.authenticate?.(Buffer.from(authBytes).toString());
    const none = new Uint8Array();
    if (sessionLifetimeMs === undefined)
      return { errorCode: errorCodes.SASL_AUTHENTICATION_FAILED, errorMessage: 'Access denied', authBytes: none };
    this.#sessionEndMs = this.#nowMs + sessionLifetimeMs;
    return { errorCode: 0, authBytes: none, sessionLifetimeMs };
  }

  #complete(response: { bytes: Uint8Array | undefined; dueMs: number }, bytes: Uint8Array, delayMs: number): void {
    Object.assign(response, { bytes, dueMs: this.#nowMs + delayMs });
    this.#runtime.timers.after(delayMs + 0.001, () => {
      for (let [next] = this.#responses; next?.bytes && next.dueMs <= this.#nowMs; [next] = this.#responses) {
        this.#responses.shift();
        this.#handler?.onData(next.bytes);
      }
    });
  }
}
