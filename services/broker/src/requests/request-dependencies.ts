import type { CoordinatorStatus } from '@naru/coordinator-client';
import type { ReportedCondition } from '@naru/observability';
import type { broker } from '@naru/rpc';
import type { TurnScheduler } from '@naru/runtime';
import type { BackupAdministration } from '../backup/administration.ts';
import type { MemoryBudget } from '../memory/budget.ts';
import type { ProducerIds } from '../metadata/producer-ids.ts';
import type { MetadataCurrency } from '../replication/metadata-currency.ts';
import type { ScheduleCoordinator } from '../schedules/schedule-coordinator.ts';
import type { AuditLog } from '../security/audit-log.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { ClientQuotas } from '../security/quotas/client-quotas.ts';
import type { SignIn } from '../security/sasl/credential-check.ts';
import type {
  AclDependencies,
  AdminDependencies,
  DeleteRecordsDependencies,
  DescribeConfigsDependencies,
  DescribeLogDirsDependencies,
} from './admin/admin-dependencies.ts';
import type { FetchHandler } from './fetch/fetch.ts';
import type { GroupDependencies } from './groups/group-dependencies.ts';
import type { ProduceHandler } from './produce/produce.ts';
import type { ShareSessions } from './shares/share-sessions.ts';
import type { TransactionDependencies } from './transactions/transaction-dependencies.ts';

/** The dependencies of the handlers of client requests. */
export interface RequestDependencies {
  readonly authorizer: Authorizer;
  readonly audit: AuditLog | undefined;
  /** Undefined if users cannot sign in. */
  readonly signIn: SignIn | undefined;
  readonly memory: MemoryBudget;
  readonly currency: Pick<MetadataCurrency, 'check'>;
  readonly quotas: ClientQuotas;
  readonly scheduler: TurnScheduler;
  readonly produce: ProduceHandler;
  readonly fetch: FetchHandler;
  readonly shares: ShareSessions;
  readonly schedules: ScheduleCoordinator;
  readonly listOffsets: { handle(request: broker.ListOffsetsRequest): Promise<broker.ListOffsetsResponse> };
  readonly producerIds: ProducerIds;
  readonly backup: BackupAdministration;
  readonly admin: AdminDependencies;
  /** Undefined without an authorizer. */
  readonly acls: AclDependencies | undefined;
  readonly describe: DescribeConfigsDependencies;
  readonly health: {
    /** The unchecked clock, whose error the doctor reports. */
    readonly hostClock: { wallMs(): number };
    readonly conditions: { report(isWanted: (name: string) => boolean): ReportedCondition[] };
    readonly coordinators: { ask(): Promise<readonly { readonly status: CoordinatorStatus | undefined }[]> };
  };
  readonly groups: GroupDependencies;
  readonly transactions: TransactionDependencies;
  readonly logs: DeleteRecordsDependencies & DescribeLogDirsDependencies;
}
