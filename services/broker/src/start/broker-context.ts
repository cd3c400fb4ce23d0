import type { Logger, Metrics } from '@naru/observability';
import type { Runtime } from '@naru/runtime';
import type { ProcessLoad } from '@naru/service-process';
import type { BackupAdministration } from '../backup/administration.ts';
import type { BackupStore } from '../backup-core/backup-store.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { DynamicConfig } from '../config/dynamic-config.ts';
import type { ShareProgress } from '../groups/coordinator/share-progress.ts';
import type { DataDisks } from '../log/directories/data-disks.ts';
import type { LogMemory } from '../log/log-memory.ts';
import type { MemoryBudget } from '../memory/budget.ts';
import type { ClusterMembership } from '../metadata/membership.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import type { BrokerHealth } from '../observability/broker-conditions.ts';
import type { Recall } from '../operations/recall.ts';
import type { CheckedClock } from '../replication/checked-clock.ts';
import type { CleanupWitnesses } from '../replication/removal/cleanup-witnesses.ts';
import type { RemovalGate } from '../replication/removal/removal-gate.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { StoreUpkeep } from '../replication/tiering/saved-logs.ts';
import type { AuditLog } from '../security/audit-log.ts';
import type { ShareLeader } from '../shares/share-leader.ts';
import type { RequestMetrics } from '../traffic/request-metrics.ts';
import type { CoordinatorAccess } from './coordinator-runtime.ts';
import type { RunningParts } from './running-parts.ts';

/** The state that all startup steps share. */
export interface BrokerContext extends CoordinatorAccess {
  /** Every part receives the checked clock, unless it asks for `clock.host`. */
  readonly runtime: Runtime & { readonly clock: CheckedClock };
  readonly config: BrokerConfig;
  readonly dynamic: DynamicConfig;
  readonly logger: Logger;
  readonly audit: AuditLog | undefined;
  readonly metrics: Metrics;
  readonly requests: RequestMetrics;
  /** Undefined for a broker without a process of its own. */
  readonly load: ProcessLoad | undefined;
  readonly disks: DataDisks;
  readonly memory: MemoryBudget;
  readonly logMemory: LogMemory;
  readonly health: BrokerHealth;
  readonly failure: Failure;
  readonly parts: RunningParts;
  /** Parts that the storage and the HTTP port use, although they are created after them. */
  readonly late: {
    witnesses?: CleanupWitnesses;
    gate?: RemovalGate;
    replicas?: ReplicaManager;
    membership?: ClusterMembership;
    publisher?: MetadataPublisher;
    backup?: { readonly admin: BackupAdministration; readonly upkeep: StoreUpkeep; store(): BackupStore | undefined };
    shares?: ShareLeader;
    shareProgress?: ShareProgress;
    slowHosts?: { readonly isCutOff: boolean; readonly addedWaitMs: number; mayBeRunning(id: number): boolean };
    recall?: Recall;
    hasReadyPeer?: () => Promise<boolean>;
  };
}

/** A fatal error of the broker. Every listener is called once, even if it is added after the error. */
export class Failure {
  #error: Error | undefined;
  readonly #callbacks: ((error: Error) => void)[] = [];

  report(error: Error): void {
    if (this.#error !== undefined) return;
    this.#error = error;
    for (const callback of this.#callbacks) callback(error);
  }

  listen(callback: (error: Error) => void): void {
    if (this.#error !== undefined) callback(this.#error);
    else this.#callbacks.push(callback);
  }
}

/**
 * A broker with an unreliable disk must not lead any partition. It leaves the cluster immediately, so that other
 * brokers are elected (row 56).
 */
export function failStorage({ logger, late, failure }: BrokerContext, error: Error): void {
  logger.error({ err: error }, 'the disk failed; stopping this broker');
  late.replicas?.setSelf(undefined);
  late.membership?.stop().catch(() => {});
  failure.report(error);
}
