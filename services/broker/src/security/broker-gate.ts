import type { NodePrincipals } from '@naru/config';
import type { Endpoint } from '../metadata/endpoint.ts';
import type { Caller } from './caller.ts';

export interface BrokerGateOptions {
  readonly listeners: readonly Pick<Endpoint, 'listener' | 'protocol'>[];
  /** The inter-broker listeners. */
  readonly interBroker: ReadonlySet<string>;
  /** The certificate principals that belong to brokers. */
  readonly principals: NodePrincipals | undefined;
}

/**
 * Decides which clients are treated as brokers. On a TLS listener, these are the clients that `broker.principals`
 * names. On an unencrypted inter-broker listener, all clients are treated as brokers. On any other listener, none are.
 */
export class BrokerGate {
  readonly #proving = new Set<string>();
  readonly #open = new Set<string>();
  readonly #principals: NodePrincipals | undefined;

  constructor({ listeners, interBroker, principals }: BrokerGateOptions) {
    this.#principals = principals;
    for (const { listener, protocol } of listeners) {
      if (protocol === 'SSL' && principals !== undefined) this.#proving.add(listener);
      if (protocol === 'PLAINTEXT' && interBroker.has(listener)) this.#open.add(listener);
    }
  }

  /** Whether other brokers are served on this listener. */
  isUsed(listener: string): boolean {
    return this.#proving.has(listener) || this.#open.has(listener);
  }

  /** Whether the client has authenticated as a broker. */
  hasProof({ listener, principal, isDelegated }: Caller): boolean {
    // A user may have the same name as the certificate of a broker.
    return !isDelegated && this.#proving.has(listener) && this.#principals?.includes(principal) === true;
  }

  /**
   * The reason why the client may not act as the given broker, or as any broker if `brokerId` is omitted. Undefined if
   * the client is permitted.
   */
  refusalOf({ listener, principal, isDelegated }: Caller, brokerId?: number): string | undefined {
    if (isDelegated) return `${principal} is a user of the console, not a broker`;
    if (this.#open.has(listener)) return undefined;
    if (this.#proving.has(listener) && this.#principals?.includes(principal, brokerId)) return undefined;
    const role = brokerId === undefined ? 'a broker' : `broker ${brokerId}`;
    return `${principal} on listener ${listener} is not ${role} by 'broker.principals'`;
  }
}
