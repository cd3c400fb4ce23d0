import type { ChangePolicy } from '@naru/http';
import { AuditLog, type Logger } from '@naru/observability';
import type { Runtime } from '@naru/runtime';
import type { CoordinatorConfig } from './coordinator-config.ts';

/**
 * With TLS, changes over the HTTP port require the token in `data.dir`, and are written to the audit log in the same
 * directory.
 */
export function openChangePolicy(
  { disk, clock, timers }: Runtime,
  config: CoordinatorConfig,
  logger: Logger,
): ChangePolicy & { close(): void } {
  const isSecured = config['security.protocol'] === 'SSL' || config['port.unification'];
  const directory = config['data.dir'];
  const audit = isSecured ? new AuditLog({ path: `${directory}/audit.log`, disk, clock, timers, logger }) : undefined;
  return { tokenDirectory: isSecured ? directory : undefined, audit, close: () => audit?.close() };
}
