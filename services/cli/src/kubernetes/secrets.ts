import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ignoreInGit } from '@naru/runtime/node';
import { writeAtomically } from '../certificates/pem-file.ts';
import { CommandError } from '../command.ts';
import { remark } from '../flags.ts';
import { kubectlCommand, naruCommand } from './advice.ts';
import { type CertificateOptions, certificateSecrets, prepareCertificates } from './certificate-secrets.ts';
import {
  freeDirectory,
  isInstalled,
  otherOwner,
  ownerFile,
  ownerOf,
  recordOwner,
  recordSharing,
} from './directory-owner.ts';
import type { Kubectl } from './kubectl.ts';
import { findNodeSets } from './nodes.ts';
import { SecretSet } from './secret-set.ts';
import { report } from './waiting.ts';

export interface SecretOptions extends CertificateOptions {
  readonly hasCertificates: boolean;
  readonly users: readonly string[];
  /** Gives this cluster the directory of another one. */
  readonly reuses: boolean;
}

/** Creates what is missing, and renews certificates. It never changes a password or removes an entry. */
export async function updateSecrets(kubectl: Kubectl, options: SecretOptions): Promise<void> {
  const { directory, users, again } = options;
  const passwords = [
    { secret: 'naru-admin', folder: directory, keys: ['password'] },
    { secret: 'naru-metrics', folder: directory, keys: ['token'] },
    { secret: 'naru-users', folder: join(directory, 'users'), keys: users },
  ];
  const secrets = await SecretSet.read(kubectl, [...certificateSecrets, ...passwords.map(({ secret }) => secret)]);
  // A script that has already stored this entry must still be able to renew the certificates.
  if (users.includes('admin') && secrets.get('naru-users', 'admin') === undefined) {
    throw new CommandError(
      'the password of admin is in the Secret naru-admin, and a second one would lock out the tools. ' +
        `cluster.yaml may list admin without one. Run:${again({ user: users.filter((user) => user !== 'admin') })}`,
    );
  }
  const self = await ownerOf(kubectl);
  const other = options.reuses ? undefined : otherOwner(directory, self, secrets);
  if (other !== undefined) {
    const separately = again({ dir: freeDirectory(self, secrets, options.replacesAuthority) });
    // A cluster that already shares the directory may renew its certificates, but shares nothing more.
    const needsMore =
      options.replacesAuthority ||
      passwords.some(({ secret, keys }) => keys.some((key) => secrets.get(secret, key) === undefined)) ||
      (options.hasCertificates && secrets.get('naru-broker-certificates', 'ca.pem') === undefined);
    if (needsMore || !isInstalled(directory, secrets)) {
      throw new CommandError(
        `${directory} has the passwords and keys of ${other}, so nothing was changed. Add --reuse only if ` +
          `${self.namespace} replaces that cluster, as in a restore. Otherwise give it a directory of its own:${separately}`,
      );
    }
    recordSharing(directory);
    remark(
      `WARNING: ${self.namespace} shares passwords or keys with ${other}. See docs/operations/kubernetes-secrets.md#shared-secrets`,
    );
  }
  const conflict = adminConflict(kubectl, secrets);
  if (conflict !== undefined) remark(`WARNING: ${conflict}`);
  const cluster = {
    kubectl,
    sets: await findNodeSets(kubectl),
    secrets,
    newDirectory: freeDirectory(self, secrets, true),
  };
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  ignoreInGit(directory, ['*.pem', 'ca.key', 'password', 'token', 'users', ownerFile]);
  const certificates = options.hasCertificates ? await prepareCertificates(cluster, options) : [];
  if (other === undefined) recordOwner(directory, self);
  await createNamespace(kubectl);
  for (const [name, entries] of certificates) await secrets.update(name, entries);
  if (other !== undefined) return;
  for (const { secret, folder, keys } of passwords.filter(({ keys }) => keys.length > 0)) {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const entries = keys.map((key) => [key, passwordOf(join(folder, key), secret, secrets.get(secret, key))] as const);
    await secrets.update(secret, new Map(entries));
  }
}

/** Describes a second password of admin, which the Job of 0.7.0 may already have given to the cluster. */
export function adminConflict(kubectl: Kubectl, secrets: SecretSet): string | undefined {
  const [first, second] = [secrets.get('naru-admin', 'password'), secrets.get('naru-users', 'admin')];
  if (!first || !second || `${first}`.trimEnd() === `${second}`.trimEnd()) return undefined;
  return (
    'the Secret naru-users has a second password for admin, which can lock out the tools. Remove it, and ' +
    'restart a broker, which restores the password of naru-admin:' +
    kubectlCommand(kubectl, 'patch', 'secret', 'naru-users', '--type=merge', '--patch', '{"data":{"admin":null}}') +
    ['stop', 'start'].map((action) => naruCommand(kubectl, action, 'naru-broker-1')).join('')
  );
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
