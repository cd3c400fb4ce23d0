import type { NodePrincipals } from '@naru/config';
import type { PeerCertificate } from '@naru/runtime';
import type { WriteStep } from '../tree/command.ts';

/** Each broker registers under this path with its id, for the lifetime of its session. */
const registrations = '/brokers/ids/';
const idPattern = /^(?:0|[1-9]\d{0,9})$/;

export interface ClientRolesOptions {
  readonly brokers: NodePrincipals | undefined;
  /** The principals of operators' tools. */
  readonly operators: NodePrincipals | undefined;
  /** Coordinators have the same permissions as operators. */
  readonly coordinators: NodePrincipals | undefined;
  /** This coordinator accepts only connections with a certificate. */
  readonly requiresCertificate?: boolean;
}

/**
 * Authorizes clients by their certificates. Brokers may use the tree and register themselves. Operators may also change
 * the membership. A client without a certificate has connected to a port that does not require one, and has all
 * permissions.
 */
export class ClientRoles {
  readonly #options: ClientRolesOptions;

  constructor(options: ClientRolesOptions) {
    this.#options = options;
  }

  /** Returns the reason why the client may not use the coordinator at all, or undefined if it may. */
  refuseClient(peer: PeerCertificate | undefined): string | undefined {
    if (peer === undefined || this.#isOperator(peer) || this.#isBroker(peer)) return undefined;
    return `${principalOf(peer)} is neither in 'broker.principals' nor in 'operator.principals' of the coordinator`;
  }

  /**
   * Returns the reason why `relay` may not open a session on behalf of `client`. Only a coordinator may act for another
   * subject.
   */
  refuseRelay(relay: PeerCertificate | undefined, client: PeerCertificate | undefined): string | undefined {
    const { coordinators, requiresCertificate } = this.#options;
    if (relay !== undefined && coordinators?.includes(principalOf(relay)) !== true) {
      return `${principalOf(relay)} is not a coordinator by 'coordinator.principals'`;
    }
    if (client === undefined && requiresCertificate) return 'the leader accepts only clients with a certificate';
    return this.refuseClient(client);
  }

  /** Returns the reason why the client may not change the membership or the leader. */
  refuseAdministration(peer: PeerCertificate | undefined): string | undefined {
    if (peer === undefined || this.#isOperator(peer)) return undefined;
    return `${principalOf(peer)} is not in 'operator.principals' of the coordinator`;
  }

  /** Returns the reason why the client may not perform this write. */
  refuseWrite(peer: PeerCertificate | undefined, steps: readonly WriteStep[]): string | undefined {
    if (peer === undefined || this.#isOperator(peer)) return undefined;
    for (const step of steps) {
      if (step.kind !== 'create' || !step.path.startsWith(registrations)) continue;
      const id = step.path.slice(registrations.length);
      if (idPattern.test(id) && !step.sequential && this.#isBroker(peer, Number(id))) continue;
      return `${principalOf(peer)} is not broker ${id} by 'broker.principals' of the coordinator`;
    }
    return undefined;
  }

  #isOperator(peer: PeerCertificate): boolean {
    const { operators, coordinators } = this.#options;
    const principal = principalOf(peer);
    return operators?.includes(principal) === true || coordinators?.includes(principal) === true;
  }

  #isBroker(peer: PeerCertificate, id?: number): boolean {
    return this.#options.brokers?.includes(principalOf(peer), id) === true;
  }
}

export function principalOf({ subject }: PeerCertificate): string {
  return `User:${subject}`;
}
