import { join } from 'node:path';
import type { ChangePolicy } from '@naru/http';
import { isSecured } from '../config/authorization-config.ts';
import { AuditLog } from '../security/audit-log.ts';
import type { BrokerContext } from './broker-context.ts';

/** If no path is configured, the audit log is enabled whenever TLS, authentication or authorization is enabled. */
export function openAuditLog(
  context: Pick<BrokerContext, 'runtime' | 'config' | 'logger' | 'parts'>,
): AuditLog | undefined {
  const { runtime, config, logger, parts } = context;
  const given = config['audit.log.file'];
  if (!given && !isSecured(config)) return undefined;
  const path = given || join(config.nodeDirectory, 'audit.log');
  const audit = new AuditLog({ path, ...runtime, logger });
  parts.started('audit log', () => audit.close());
  return audit;
}

/** On a secured broker, changes over the HTTP port need the token in the node's directory. */
export function changePolicyOf({ config, audit }: Pick<BrokerContext, 'config' | 'audit'>): ChangePolicy {
  return { tokenDirectory: isSecured(config) ? config.nodeDirectory : undefined, audit };
}
