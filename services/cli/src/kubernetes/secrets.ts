import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ignoreInGit } from '@naru/runtime/node';
import { writeAtomically } from '../certificates/pem-file.ts';
import { remark } from '../flags.ts';
import { type CertificateOptions, certificateSecrets, prepareCertificates } from './certificate-secrets.ts';
import type { Kubectl } from './kubectl.ts';
import { findNodeSets } from './nodes.ts';
import { SecretSet } from './secret-set.ts';
import { report } from './waiting.ts';

export interface SecretOptions extends CertificateOptions {
  readonly hasCertificates: boolean;
  readonly users: readonly string[];
}

/** Creates what is missing, and renews certificates. It never changes a password or removes an entry. */
export async function updateSecrets(kubectl: Kubectl, options: SecretOptions): Promise<void> {
  const { directory, users } = options;
  const passwords = [
    { secret: 'naru-admin', folder: directory, keys: ['password'] },
    { secret: 'naru-metrics', folder: directory, keys: ['token'] },
    { secret: 'naru-users', folder: join(directory, 'users'), keys: users },
  ].filter(({ keys }) => keys.length > 0);
  const secrets = await SecretSet.read(kubectl, [...certificateSecrets, ...passwords.map(({ secret }) => secret)]);
  const cluster = { namespace: kubectl.namespace, sets: await findNodeSets(kubectl), secrets };
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  ignoreInGit(directory, ['*.pem', 'ca.key', 'password', 'token', 'users']);
  const certificates = options.hasCertificates ? await prepareCertificates(cluster, options) : [];
  await createNamespace(kubectl);
  for (const [name, entries] of certificates) await secrets.update(name, entries);
  for (const { secret, folder, keys } of passwords) {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const entries = keys.map((key) => [key, passwordOf(join(folder, key), secret, secrets.get(secret, key))] as const);
    await secrets.update(secret, new Map(entries));
  }
}

async function createNamespace(kubectl: Kubectl): Promise<void> {
  // A user who administers one namespace may not be allowed to read namespaces.
  const found = await kubectl.attempt(['get', 'namespace', kubectl.namespace, '--ignore-not-found', '--output=name']);
  if (found === '') report((await kubectl.call(['create', 'namespace', kubectl.namespace])).trimEnd());
}

function passwordOf(file: string, secret: string, stored: Buffer | undefined): Buffer {
  const local = existsSync(file) ? readFileSync(file) : Buffer.alloc(0);
  // Without a line break, the value also works in the environment of an application.
  const password = stored ?? (local.length > 0 ? local : Buffer.from(randomBytes(24).toString('hex')));
  if (local.length === 0) writeAtomically(file, password);
  else if (!local.equals(password))
    remark(`${file} differs from the Secret ${secret}, which keeps its value. Remove the file to receive that value`);
  return password;
}
