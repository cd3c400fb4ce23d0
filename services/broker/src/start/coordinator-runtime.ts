import { ConfigError } from '@naru/config';
import { type NodeCertificate, openCertificate } from '@naru/coordinator-client';
import type { Logger } from '@naru/observability';
import { encryptedRuntime, type Runtime } from '@naru/runtime';
import { SslError } from '@naru/runtime/certificates';
import type { BrokerConfig } from '../config/broker-config.ts';

export interface CoordinatorAccess {
  /** The runtime for connections to the coordinators. */
  readonly coordinatorRuntime: Runtime;
  /** Undefined if these connections do not use TLS. */
  readonly coordinatorCertificate: NodeCertificate | undefined;
}

/** Throws a `ConfigError` if the certificate cannot be used. */
export function coordinatorAccessOf(runtime: Runtime, config: BrokerConfig, logger: Logger): CoordinatorAccess {
  if (config['coordinator.security.protocol'] !== 'SSL') {
    return { coordinatorRuntime: runtime, coordinatorCertificate: undefined };
  }
  try {
    const certificate = openCertificate(config, { clock: runtime.clock, logger });
    return { coordinatorRuntime: encryptedRuntime(runtime, certificate.source), coordinatorCertificate: certificate };
  } catch (error) {
    if (!(error instanceof SslError)) throw error;
    throw new ConfigError(error.key, error.message);
  }
}
