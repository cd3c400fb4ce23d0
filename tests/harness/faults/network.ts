/**
 * A sender or receiver of messages: the name of a node, `client` (the workload) or `observer` (the harness, which is
 * never cut off).
 */
export type Endpoint = string;

export const client: Endpoint = 'client';
export const observer: Endpoint = 'observer';

export type NetworkKind = 'namespaces' | 'proxies';

/**
 * The network between the processes of one run. Each fault affects one direction, `from` → `to`. Processes notice it
 * only by silence: connections are neither reset nor refused.
 */
export interface ChaosNetwork {
  readonly kind: NetworkKind;
  /** Whether messages can be delayed. */
  readonly canDelay: boolean;
  /** The address that a node binds. */
  listenHost(endpoint: Endpoint): string;
  /** The address at which the others reach it. */
  advertisedHost(endpoint: Endpoint): string;
  /** Prefix of a command that must run at `endpoint`. */
  commandPrefix(endpoint: Endpoint): readonly string[];
  /** Reports which endpoint a process belongs to. */
  started(endpoint: Endpoint, pid: number): void;
  /** Drops everything that is sent from `from` to `to`. */
  cut(from: Endpoint, to: Endpoint): void;
  /** Delays everything that is sent from `from` to `to`, in order. */
  delay(from: Endpoint, to: Endpoint, delayMs: number): void;
  /** Removes all cuts and delays. Delayed data is then delivered. */
  heal(): void;
  close(): void;
}
