import type { Runtime } from '@naru/runtime';
import type { CommonConfig } from '../config.ts';
import { IllegalStateError, type KafkaError } from '../errors.ts';
import type { ClientLogger } from '../logger.ts';
import type { KnownCluster } from './client-memory.ts';
import type { HostNames } from './host-names.ts';
import type { OngoingProblems } from './ongoing-problems.ts';

/** The state that the metadata cache, the connections and the calls of one `Cluster` share. */
export interface ClusterContext {
  readonly runtime: Runtime;
  readonly names: HostNames;
  /** From the metadata, and until that arrives, from other parts of the client. */
  readonly known: KnownCluster;
  readonly config: CommonConfig;
  readonly logger: ClientLogger;
  readonly problems: OngoingProblems;
  /** Aborts when the cluster is closed. */
  readonly closing: AbortSignal;
  readonly isClosed: boolean;
  nowMs(): number;
  retryPauseMs(attempt: number, error?: KafkaError): number;
}

export function closedError(): KafkaError {
  return new IllegalStateError('the client is closed');
}
