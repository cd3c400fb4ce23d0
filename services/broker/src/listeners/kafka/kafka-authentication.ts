import {
  type Api,
  encodeResponse,
  FrameSplitter,
  ProtocolError,
  Reader,
  readClientId,
  readRequestStart,
} from '@naru/kafka-protocol';
import type { Connection, ConnectionHandler } from '@naru/runtime';
import { apiVersionsKey, unsupportedApiVersions } from '../../requests/kafka/api-versions.ts';
import type { KafkaResult } from '../../requests/kafka/kafka-api.ts';
import type { KafkaRegistry } from '../../requests/kafka/registry.ts';
import { isAllowedBeforeAuthentication, saslHandshakeKey } from '../../requests/kafka/sasl.ts';
import type { ClientSession } from '../../security/caller.ts';
import type { Authenticator } from '../../security/sasl/authenticator.ts';

export interface KafkaAuthenticationOptions {
  readonly registry: KafkaRegistry;
  readonly session: ClientSession;
  readonly login: Authenticator;
  /** Called with the bytes that follow the authentication exchange. */
  readonly onDone: (rest: readonly Uint8Array[]) => void;
  /** Called when the connection closes before authentication completes. `reason` is undefined if the peer closed it. */
  readonly onClose: (reason: string | undefined) => void;
}

/**
 * Handles a Kafka protocol connection until its client has authenticated. It accepts only three APIs, one request at a
 * time, and uses little memory. No other part of the broker receives data from an unauthenticated client.
 *
 * After SaslHandshake version 0, SASL tokens are preceded only by their length.
 */
export class KafkaAuthentication implements ConnectionHandler {
  readonly #connection: Connection;
  readonly #options: KafkaAuthenticationOptions;
  readonly #frames: FrameSplitter;
  #receivedBytes = 0;
  #isBusy = false;
  #isReading = false;
  #isClosed = false;
  #areTokensBare = false;

  constructor(connection: Connection, options: KafkaAuthenticationOptions) {
    this.#connection = connection;
    this.#options = options;
    this.#frames = new FrameSplitter(options.login.rules.receivedBytesMax);
  }

  start(head: readonly Uint8Array[]): void {
    this.#connection.handle(this);
    for (const bytes of head) this.onData(bytes);
  }

  onData(bytes: Uint8Array): void {
    if (this.#isClosed) return;
    this.#receivedBytes += bytes.length;
    this.#frames.push(bytes);
    const { receivedBytesMax } = this.#options.login.rules;
    if (this.#receivedBytes > receivedBytesMax)
      this.close(`sent more than ${receivedBytesMax} bytes before authenticating`);
    else this.#read();
  }

  onClose(): void {
    this.#closed(undefined);
  }

  close(reason: string): void {
    if (this.#isClosed) return;
    this.#connection.destroy();
    this.#closed(reason);
  }

  #closed(reason: string | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#options.onClose(reason);
  }

  #read(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    const { login } = this.#options;
    this.#orClose(() => {
      while (!this.#isBusy && !this.#isClosed) {
        const frame = this.#frames.next();
        if (frame === undefined) return;
        this.#isBusy = true;
        if (this.#areTokensBare) this.#respondBare(frame).catch(() => this.close('authentication failed unexpectedly'));
        // The messages of an exchange wait for their turn in the authenticator.
        else if (login.isUnderWay) this.#serve(frame);
        else void login.inTurn(() => this.#orClose(() => this.#serve(frame)));
      }
    });
    this.#isReading = false;
  }

  #orClose(step: () => void): void {
    try {
      step();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.close(error.message);
    }
  }

  #serve(frame: Uint8Array): void {
    const reader = new Reader(frame);
    const { apiKey, apiVersion, correlationId } = readRequestStart(reader);
    const api = this.#options.registry.get(apiKey);
    if (api === undefined || !isAllowedBeforeAuthentication(apiKey)) {
      throw new ProtocolError('unsupported', `sent ${api?.api.name ?? `API key ${apiKey}`} without authenticating`);
    }
    const { min, max } = api.versions;
    if (apiVersion < min || apiVersion > max) {
      if (apiKey !== apiVersionsKey) throw new ProtocolError('unsupported', `${api.api.name} version ${apiVersion}`);
      const response = unsupportedApiVersions(this.#options.registry.values()) as never;
      this.#complete({ api: api.api, version: 0, correlationId }, { kind: 'response', response });
      return;
    }
    const { flexible, request } = api.api;
    const clientId = readClientId(reader, apiVersion >= flexible.min && apiVersion <= flexible.max) ?? '';
    const { host, listener, principal, login } = this.#options.session;
    if (apiKey === apiVersionsKey) this.#options.session.handshakeVersion = apiVersion;
    api.serve({
      request: request.decode(reader, apiVersion) as never,
      version: apiVersion,
      caller: { host, listener, principal, clientId, login },
      respond: (result: KafkaResult<never>) => {
        this.#areTokensBare = apiKey === saslHandshakeKey && apiVersion === 0;
        this.#complete({ api: api.api, version: apiVersion, correlationId }, result);
      },
    });
  }

  #complete(request: RequestHeader, result: KafkaResult<never>): void {
    if (this.#isClosed) return;
    if (result.kind !== 'response') {
      this.close(result.kind === 'close' ? result.reason : 'its request has no response');
      return;
    }
    const { api, version, correlationId } = request;
    this.#connection.write(encodeResponse(api, version, correlationId, result.response));
    this.#continue(result.closing);
  }

  async #respondBare(token: Uint8Array): Promise<void> {
    const result = await this.#options.login.respond(token);
    if (this.#isClosed) return;
    if (result.kind !== 'refused') {
      const length = Buffer.alloc(4);
      length.writeInt32BE(result.token.length);
      this.#connection.write([length, result.token]);
    }
    this.#continue(result.kind === 'refused' ? 'authentication failed' : undefined);
  }

  #continue(closing: string | undefined): void {
    this.#isBusy = false;
    if (closing !== undefined) {
      this.#connection.end();
      // The reason for an authentication failure has already been logged.
      this.#closed(this.#options.login.isRefused ? undefined : closing);
    } else if (this.#options.login.isDue) this.#read();
    else {
      this.#isClosed = true;
      this.#options.onDone(this.#frames.rest());
    }
  }
}

interface RequestHeader {
  readonly api: Api;
  readonly version: number;
  readonly correlationId: number;
}
