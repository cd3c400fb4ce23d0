import type { Logger } from '@naru/observability';
import type { Rpc } from '@naru/rpc';
import type { MemoryBudget } from '../memory/budget.ts';
import type { AuditLog } from '../security/audit-log.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { ListenerTls } from '../security/listener-tls.ts';
import type { AuthenticationRules } from '../security/sasl/authenticator.ts';
import type { Cluster } from '../start/cluster.ts';
import type { Activity } from '../start/history.ts';

/** The parts of a broker that only its console needs from outside. */
export interface ConsoleParts extends Activity {
  readonly logger: Logger;
  readonly cluster: Cluster;
  readonly rpc: Rpc;
  readonly memory: Pick<MemoryBudget, 'hasRoomForConsole'>;
  readonly audit: AuditLog | undefined;
  readonly authorizer: Authorizer;
  /** By listener. */
  readonly tls: ReadonlyMap<string, ListenerTls>;
  readonly logins: ReadonlyMap<string, AuthenticationRules>;
}
