import { defineConfig, sslSettings } from '@naru/config';
import { openCertificate } from '@naru/coordinator-client';
import { silentLogger } from '@naru/observability';
import { encryptedRuntime, type Runtime } from '@naru/runtime';
import { SslError } from '@naru/runtime/certificates';
import { readPropertiesFile } from '../connection.ts';

const definition = defineConfig(sslSettings);

/**
 * Connects to coordinators that use TLS, with the certificate that the `--command-config` file names. Returns undefined
 * if the file names no certificate, in which case the coordinators cannot be queried.
 */
export function encryptedConnection(runtime: Runtime, commandConfig: string | undefined): Runtime | undefined {
  const given = Object.entries(readPropertiesFile(commandConfig)).filter(([key]) => key in definition.settings);
  const values = definition.parse(Object.fromEntries(given));
  try {
    return encryptedRuntime(runtime, openCertificate(values, { clock: runtime.clock, logger: silentLogger }).source);
  } catch (error) {
    if (error instanceof SslError) return undefined;
    throw error;
  }
}
