import type { Principal } from './principal.ts';
import type { Authenticator } from './sasl/authenticator.ts';

/** The client that sent a request. */
export interface Caller {
  readonly host: string;
  /** Name of the listener that received the request: responses contain its addresses, which the client can reach. */
  readonly listener: string;
  readonly principal: Principal;
  /** The login of the connection; undefined on a listener without logins. */
  readonly login?: Authenticator | undefined;
  /** The name that the client gives itself. */
  readonly clientId?: string;
  /** When its connection was accepted, by the monotonic clock. */
  readonly connectedMs?: number;
}

/** The client at the other end of a connection. Both protocols use it. */
export class ClientSession implements Caller {
  readonly host: string;
  readonly listener: string;
  readonly connectedMs: number;
  login: Authenticator | undefined;
  /** In our own protocol, a connection belongs to one client id; in Kafka's, each request names it. */
  clientId = '';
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

  /** The client has proved who it is. */
  authenticated(principal: Principal): void {
    this.#principal = principal;
  }
}
