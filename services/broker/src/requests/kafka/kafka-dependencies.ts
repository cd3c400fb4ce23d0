import type { Logger } from '@naru/observability';
import type { coordinator } from '@naru/rpc';
import type { LeaderConfirmation } from '../../replication/leader-confirmation.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { MetadataPropagation } from '../admin/metadata-propagation.ts';
import type { RequestDependencies } from '../request-dependencies.ts';

/** Access to the coordinators. */
export interface CoordinatorAccess {
  /** `coordinator.connect`. */
  readonly servers: readonly string[];
  readonly status: (address: string) => Promise<coordinator.StatusResponse>;
}

/**
 * Dependencies of Kafka's APIs: the handlers that they share with gRPC, and dependencies that only Kafka's protocol
 * needs.
 */
export interface KafkaDependencies extends RequestDependencies {
  readonly replicas: ReplicaManager;
  readonly leaders: LeaderConfirmation;
  /** `auto.create.topics.enable`. */
  readonly autoCreateTopics: boolean;
  /** For DescribeQuorum. */
  readonly coordinators: CoordinatorAccess;
  readonly propagation: Pick<MetadataPropagation, 'positions'>;
  readonly logger: Logger;
}
