import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { addUser, parseBrokerConfig } from '@naru/broker';
import { formatProperties, parseProperties } from '@naru/config';
import { createNodeRuntime } from '@naru/runtime/node';
import { withProviders } from '../config-providers.ts';
import {
  authorityFile,
  clientFile,
  firstUser,
  firstUserMechanism,
  keystoreFile,
  operatorName,
  passwordFile,
  writePrivately,
} from './security-files.ts';

/**
 * Creates the first user and the client settings file if they are missing. The coordinators must be running.
 * `brokerProperties` is the file of a broker whose certificate the coordinators accept.
 */
export async function prepareFirstUser(dataDirectory: string, brokerProperties: string): Promise<void> {
  const file = passwordFile(dataDirectory);
  if (!existsSync(file)) {
    const password = randomBytes(24).toString('base64url');
    const config = parseBrokerConfig(withProviders(parseProperties(readFileSync(brokerProperties))));
    await addUser(createNodeRuntime(), config, { name: firstUser, password, mechanism: firstUserMechanism });
    writePrivately(file, password);
  }
  writeClientProperties(dataDirectory, readFileSync(file, 'utf8').trim());
}

/**
 * The certificates are embedded in the file so that the file can be copied. Settings that a user added are preserved.
 */
function writeClientProperties(dataDirectory: string, password: string): void {
  const file = clientFile(dataDirectory);
  const existing = existsSync(file) ? parseProperties(readFileSync(file)) : {};
  const [, certificate = '', key = ''] =
    /^(.*?-----END CERTIFICATE-----\n)(.*)$/s.exec(readFileSync(keystoreFile(dataDirectory, operatorName), 'utf8')) ??
    [];
  const settings = {
    'security.protocol': 'SASL_SSL',
    'sasl.mechanism': firstUserMechanism,
    'sasl.jaas.config': `org.apache.kafka.common.security.scram.ScramLoginModule required username="${firstUser}" password="${password}";`,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.certificates': readFileSync(authorityFile(dataDirectory), 'utf8'),
    // Brokers do not request this certificate. `naru doctor` presents it to the coordinators.
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.certificate.chain': certificate,
    'ssl.keystore.key': key,
  };
  writePrivately(file, formatProperties({ ...existing, ...settings }));
}
