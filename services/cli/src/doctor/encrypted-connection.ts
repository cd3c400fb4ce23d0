import { defineConfig, readProperties, sslSettings, withKafkaNames } from '@naru/config';
import { openCertificate } from '@naru/coordinator-client';
import { silentLogger } from '@naru/observability';
import { encryptedRuntime, type Runtime } from '@naru/runtime';
import { SslError, type SslValues } from '@naru/runtime/certificates';
import { withProviders } from '../config-providers.ts';
import { readBytes } from '../text-file.ts';

const definition = defineConfig(sslSettings);

export interface ClientTls {
  readonly values: SslValues;
  /** Whether connections to brokers use TLS. */
  readonly isEnabled: boolean;
}

/** The TLS settings in the `--command-config` file, as the client understands them. The client prints the remarks. */
export function clientTlsOf(commandConfig: string | undefined): ClientTls {
  const written = commandConfig === undefined ? {} : readProperties(readBytes(commandConfig)).values;
  const properties = withKafkaNames(withProviders(written));
  const given = Object.entries(properties).filter(([key]) => key in definition.settings);
  const isEnabled = /SSL$/i.test(String(properties['security.protocol']).trim());
  return { values: definition.parse(Object.fromEntries(given)), isEnabled };
}

/**
 * Connects to coordinators that use TLS, with the certificate that the `--command-config` file names. Returns undefined
 * if the file names no certificate, in which case the coordinators cannot be queried.
 */
export function encryptedConnection(runtime: Runtime, commandConfig: string | undefined): Runtime | undefined {
  const { values } = clientTlsOf(commandConfig);
  try {
    return encryptedRuntime(runtime, openCertificate(values, { clock: runtime.clock, logger: silentLogger }).source);
  } catch (error) {
    if (error instanceof SslError) return undefined;
    throw error;
  }
}
