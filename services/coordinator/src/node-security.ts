import { ConfigError, type NodePrincipals, parsePrincipals, suggestPrincipals } from '@naru/config';
import { type NodeCertificate, openCertificate } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import { encryptedRuntime, type NetworkListenOptions, type PeerCertificate, type Runtime } from '@naru/runtime';
import { SslError } from '@naru/runtime/certificates';
import type { CoordinatorConfig } from './coordinator-config.ts';
import { ClientRoles, principalOf } from './listeners/client-roles.ts';

/** The TLS settings and the authorization rules of a coordinator. */
export interface NodeSecurity {
  /** Connects to the other coordinators. */
  readonly runtime: Runtime;
  /** The listen options of both ports. */
  readonly listening: NetworkListenOptions;
  readonly roles: ClientRoles;
  /** Undefined without TLS. */
  readonly certificate?: NodeCertificate;
  /** Returns the reason why the certificate does not belong to coordinator `nodeId`, or undefined if it does. */
  refusePeer(peer: PeerCertificate | undefined, nodeId: number): string | undefined;
}

/** Loads the certificate, if one is configured. Throws a `ConfigError` if other coordinators would reject it. */
export function openSecurity(runtime: Runtime, config: CoordinatorConfig, logger: Logger): NodeSecurity {
  const coordinators = parsePrincipals('coordinator.principals', config['coordinator.principals']);
  const roles = new ClientRoles({
    coordinators,
    requiresCertificate: config['security.protocol'] === 'SSL' && !config['port.unification'],
    brokers: parsePrincipals('broker.principals', config['broker.principals']),
    operators: parsePrincipals('operator.principals', config['operator.principals']),
  });
  const refusePeer = (peer: PeerCertificate | undefined, nodeId: number): string | undefined => {
    // A peer without a certificate has connected to a port that does not require one.
    if (peer === undefined || coordinators?.includes(principalOf(peer), nodeId)) return undefined;
    return `${principalOf(peer)} is not coordinator ${nodeId} by 'coordinator.principals'`;
  };
  const isEncrypted = config['security.protocol'] === 'SSL';
  const allowsPlaintext = config['port.unification'];
  if (!isEncrypted && !allowsPlaintext) return { runtime, listening: {}, roles, refusePeer };

  const certificate = certificateOf(runtime, config, logger);
  const { subject, source } = certificate;
  checkOwnPrincipal(config, coordinators, `User:${subject}`);
  if (allowsPlaintext) {
    const fix = 'remove port.unification when all nodes use TLS';
    logger.warn({}, `both ports also accept connections without TLS and without authentication: ${fix}`);
  }
  const encrypted = encryptedRuntime(runtime, source, (peer) => {
    if (peer !== undefined && coordinators?.includes(principalOf(peer))) return undefined;
    return `${peer === undefined ? 'it' : principalOf(peer)} is not a coordinator by 'coordinator.principals'`;
  });
  let settings = source();
  let required = { ...settings, clientCertificate: 'required' } as const;
  // Returns the same object until the settings change.
  const tls = (): typeof required => {
    const current = source();
    if (current !== settings) required = { ...current, clientCertificate: 'required' };
    settings = current;
    return required;
  };
  const listening = { tls, allowsPlaintext };
  return { runtime: isEncrypted ? encrypted : runtime, listening, roles, certificate, refusePeer };
}

function certificateOf({ clock }: Runtime, config: CoordinatorConfig, logger: Logger) {
  try {
    return openCertificate(config, { clock, logger });
  } catch (error) {
    if (!(error instanceof SslError)) throw error;
    throw new ConfigError(error.key, error.message);
  }
}

function checkOwnPrincipal(config: CoordinatorConfig, known: NodePrincipals | undefined, principal: string): void {
  const nodeId = config['node.id'];
  if (known?.includes(principal, nodeId)) return;
  const key = 'coordinator.principals';
  throw new ConfigError(
    key,
    `other coordinators would reject this node: its certificate belongs to ${principal}, which is not coordinator ` +
      `${nodeId} by '${key}': use another certificate, or set ${suggestPrincipals(key, principal, nodeId)}`,
  );
}
