import { RpcError } from '@naru/rpc';

/** The result of the last attempt at one coordinator. */
type Attempt = { readonly kind: 'no-response' | 'no-leader' | 'other-leader' | 'refused'; readonly reason: string };

/**
 * Describes for operators why no coordinator serves a session. A process shares one instance among all its sessions and
 * reads it when it reports conditions. A session that cannot connect does not report anything itself.
 */
export class CoordinatorReach {
  readonly #attempts = new Map<string, Attempt>();
  #isTrying = false;

  /** One line with the cause and the fix. Undefined while a session is connected or no session is being opened. */
  get trouble(): string | undefined {
    if (!this.#isTrying) return undefined;
    const attempts = [...this.#attempts];
    const details = detailsOf(attempts);
    if (attempts.every(([, { kind }]) => kind === 'no-response')) {
      return `cannot reach the coordinators ${details}; retrying`;
    }
    if (attempts.some(([, { kind }]) => kind === 'refused'))
      return `no coordinator serves this node: ${details}; retrying`;
    if (attempts.some(([, { kind }]) => kind === 'other-leader'))
      return `cannot reach the leader of the coordinators: ${details}; retrying`;
    const runningCount = attempts.filter(([, { kind }]) => kind === 'no-leader').length;
    if (runningCount > attempts.length / 2 && runningCount < attempts.length) {
      const fix = "start it, wait for recovery.wait.max.ms, or run 'naru coordinator elect'";
      return `the coordinators have no leader, and may be waiting for a missing one (${fix}): ${details}; retrying`;
    }
    return `the coordinators have no leader, which requires a running majority: ${details}; retrying`;
  }

  /** @internal */
  trying(server: string): void {
    this.#isTrying = true;
    if (!this.#attempts.has(server)) this.#attempts.set(server, { kind: 'no-response', reason: 'no response yet' });
  }

  /** @internal */
  failed(server: string, kind: Attempt['kind'], reason: string): void {
    this.#attempts.set(server, { kind, reason });
  }

  /** @internal Called when a session is connected or has ended. */
  settled(): void {
    this.#isTrying = false;
    this.#attempts.clear();
  }
}

/** `a:1, b:1: connection refused, c:1: timed out`. */
function detailsOf(attempts: readonly (readonly [server: string, Attempt])[]): string {
  const servers = new Map<string, string[]>();
  for (const [server, { reason }] of attempts) servers.set(reason, [...(servers.get(reason) ?? []), server]);
  return [...servers].map(([reason, some]) => `${some.join(', ')}: ${reason}`).join('; ');
}

/** Returns the reason without the address, which the message already contains. */
export function reasonOf(error: Error): string {
  if (error instanceof RpcError && error.code === 'unimplemented') return 'it is not a coordinator';
  if (/Protocol error|does not speak HTTP\/2/.test(error.message)) {
    return 'it does not use the protocol of a Naru coordinator; it may be ZooKeeper, or it may expect TLS';
  }
  return error.message.replace(/^cannot connect to \S+: /, '').replace(/ \(E[A-Z_]+\)$/, '');
}
