import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { quoted } from '@naru/observability';

/** The super user that a secure cluster creates on its first start. */
export const firstUser = 'admin';
export const firstUserMechanism = 'SCRAM-SHA-512';
/** The name in the certificate with which `naru cluster status` and `naru doctor` query coordinators. */
export const operatorName = 'operator';

const principals = {
  'broker.principals': 'User:CN=broker-{id}',
  'coordinator.principals': 'User:CN=coordinator-{id}',
  'operator.principals': `User:CN=${operatorName}`,
};

/** Certificates, keys and the password of the first user. Only a secure cluster has this directory. */
export function securityDirectory(dataDirectory: string): string {
  return join(dataDirectory, 'security');
}

export function isSecured(dataDirectory: string): boolean {
  return existsSync(securityDirectory(dataDirectory));
}

/** The certificate that clients and nodes trust. */
export function authorityFile(dataDirectory: string): string {
  return join(securityDirectory(dataDirectory), 'ca.pem');
}

/** The certificate and key of a node, or of the operator. */
export function keystoreFile(dataDirectory: string, name: string): string {
  return join(securityDirectory(dataDirectory), `${name}.pem`);
}

/** The password of the first user. The file exists when the user does. */
export function passwordFile(dataDirectory: string): string {
  return join(securityDirectory(dataDirectory), 'password');
}

/** The settings with which clients and tools connect. */
export function clientFile(dataDirectory: string): string {
  return join(dataDirectory, 'client.properties');
}

/** Replaces the file atomically. Only its owner can read it. */
export function writePrivately(file: string, content: string): void {
  // A cluster must be able to start on a full disk.
  if (existsSync(file) && readFileSync(file, 'utf8') === content) return;
  const temporary = `${file}.new`;
  writeFileSync(temporary, content, { mode: 0o600, flush: true });
  renameSync(temporary, file);
}

/** Returns the path of a random token, which is created if it is missing. */
export function tokenFile(dataDirectory: string, name: string): string {
  const file = join(securityDirectory(dataDirectory), `${name}.token`);
  if (!existsSync(file)) writePrivately(file, randomBytes(24).toString('hex'));
  return file;
}

/** The headers with which the metrics and probes of a secure cluster name its topics. */
export function metricsHeaders(dataDirectory: string): Record<string, string> {
  if (!isSecured(dataDirectory)) return {};
  return { authorization: `Bearer ${readFileSync(tokenFile(dataDirectory, 'metrics'), 'utf8').trim()}` };
}

/** The properties that make a node part of a secure cluster. */
export function securityProperties(
  dataDirectory: string,
  { kind, name }: { readonly kind: 'broker' | 'coordinator'; readonly name: string },
): Record<string, string> {
  const tls = {
    'ssl.keystore.location': keystoreFile(dataDirectory, name),
    'ssl.truststore.location': authorityFile(dataDirectory),
  };
  if (kind === 'coordinator') return { ...tls, ...principals, 'security.protocol': 'SSL' };
  return {
    ...tls,
    'broker.principals': principals['broker.principals'],
    'coordinator.security.protocol': 'SSL',
    'listener.name.internal.ssl.client.auth': 'required',
    'sasl.enabled.mechanisms': firstUserMechanism,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'metrics.token.file': tokenFile(dataDirectory, 'metrics'),
    'super.users': `User:${firstUser}`,
  };
}

/**
 * Returns instructions for connecting clients. The text contains no passwords, only the names of the files that hold
 * them.
 */
export function clientSettingsText(dataDirectory: string, servers: string): string {
  const read = (file: string): string => `readFileSync(${JSON.stringify(resolve(file))}, "utf8")`;
  const mechanism = firstUserMechanism.toLowerCase();
  return `Connections use TLS, and clients must authenticate. The user ${firstUser} has all permissions.
Tools of Naru and Kafka:
  --bootstrap-server ${servers} --command-config ${quoted(clientFile(dataDirectory))}
Programs in Java: load ${clientFile(dataDirectory)} into the Properties of the client.
Programs in TypeScript:
  import { readFileSync } from "node:fs";
  const log = new Client({
    bootstrapServers: "${servers}",
    ssl: { ca: ${read(authorityFile(dataDirectory))} },
    sasl: { mechanism: "${mechanism}", username: "${firstUser}", password: ${read(passwordFile(dataDirectory))} },
  });
`;
}
