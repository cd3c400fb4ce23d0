import type { Principal } from './principal.ts';
import type { Authenticator } from './sasl/authenticator.ts';

/** The client that sent a request. */
export interface Caller {
  readonly host: string;
  /**
   * The name of the listener that received the request. Responses contain this listener's addresses, which the client
   * can reach.
   */
  readonly listener: string;
  readonly principal: Principal;
  /** The SASL authenticator of the connection. Undefined on a listener without SASL. */
  readonly login?: Authenticator | undefined;
  /** The client id, which the client chooses. */
  readonly clientId?: string;
  /** The monotonic time at which the connection was accepted. */
  readonly connectedMs?: number;
  /** Whether a broker has opened the connection on behalf of the principal. See `requests/delegation.ts`. */
  readonly isDelegated?: boolean;
  /** Whether the client examines this broker, and knows that its metadata may be outdated. Metadata sets this. */
  isInspecting?: boolean;
}

/** The client at the other end of a connection. Both protocols use it. */
export class ClientSession implements Caller {
  host: string;
  isDelegated = false;
  readonly listener: string;
  readonly connectedMs: number;
  login: Authenticator | undefined;
  /** In Naru's gRPC protocol, a connection has one client id. In Kafka's protocol, each request carries it. */
  clientId = '';
  /** See `KafkaCaller`. */
  handshakeVersion: number | undefined;
  #principal: Principal;

  constructor(host: string, listener: string, principal: Principal, connectedMs = 0) {
    this.host = host;
    this.listener = listener;
    this.connectedMs = connectedMs;
    this.#principal = principal;
  }

  get principal(): Principal {
    return this.#principal;
  }

  /** Replaces the identity of a broker with that of a user, for the rest of the connection. */
  delegate(principal: Principal, host: string): void {
    this.#principal = principal;
    this.host = host;
    this.isDelegated = true;
  }

  /** Records the principal of a successful authentication. */
  authenticated(principal: Principal): void {
    this.#principal = principal;
  }
}
