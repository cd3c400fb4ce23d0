// The directory of `secrets` belongs to one namespace of one Kubernetes cluster. Otherwise, read access to the Secrets
// of a second namespace would disclose the passwords and the CA key of the first.
import type { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { authoritySubject, hostsOf } from '../certificates/directory.ts';
import { readCertificates, writeAtomically } from '../certificates/pem-file.ts';
import type { Kubectl } from './kubectl.ts';
import type { SecretSet } from './secret-set.ts';

export const ownerFile = 'owner.json';

/** The name of a context identifies nothing, because each user chooses it. */
export interface Owner {
  readonly namespace: string;
  /** The uid of the namespace kube-system, or empty if the user may not read it. */
  readonly cluster: string;
  readonly server: string;
}

export async function ownerOf(kubectl: Kubectl): Promise<Owner> {
  const answers = await Promise.all([
    kubectl.attempt(['get', 'namespace', 'kube-system', '--output=jsonpath={.metadata.uid}']),
    kubectl.attempt(['config', 'view', '--minify', '--output=jsonpath={.clusters[0].cluster.server}']),
  ]);
  const [cluster = '', server = ''] = answers.map((answer) => (typeof answer === 'string' ? answer : ''));
  return { namespace: kubectl.namespace, cluster, server };
}

export function recordOwner(directory: string, owner: Owner): void {
  writeAtomically(join(directory, ownerFile), `${JSON.stringify(owner)}\n`);
}

/** Describes the other cluster that uses a directory, if there is one. */
export function otherOwner(directory: string, self: Owner, secrets: SecretSet): string | undefined {
  const recorded = readOwner(directory);
  if (recorded !== undefined) {
    const { namespace, cluster, server } = recorded;
    const isSame = cluster && self.cluster ? cluster === self.cluster : server === self.server;
    if (isSame) return namespace === self.namespace ? undefined : `the namespace ${namespace}`;
    return `the namespace ${namespace} of another Kubernetes cluster (${server})`;
  }
  const namespaces = formerNamespaces(directory);
  const other = namespaces.find((name) => name !== self.namespace);
  if (other !== undefined) return `the namespace ${other}`;
  const has = (file: string): boolean => existsSync(join(directory, file));
  const wasUsed = has(ownerFile) || (has('password') && (has('token') || namespaces.length > 0));
  return wasUsed && !isInstalled(directory, secrets) ? 'another installation' : undefined;
}

/** Keeps the evidence that a directory without an owner is shared, because a renewal replaces the certificates. */
export function recordSharing(directory: string): void {
  if (readOwner(directory) === undefined)
    writeAtomically(join(directory, ownerFile), `${JSON.stringify({ sharedBy: formerNamespaces(directory) })}\n`);
}

/** Releases up to 0.7.0 recorded no owner, but a broker's certificate names every namespace that has received it. */
function formerNamespaces(directory: string): string[] {
  const { sharedBy } = readRecord(directory);
  if (Array.isArray(sharedBy)) return sharedBy;
  if (ownAuthorityIn(directory) === undefined) return [];
  const hosts = hostsOf(readCertificates(join(directory, 'naru-broker-1.pem'))[0]);
  return hosts.flatMap((host) => /^naru\.([^.]+)\.svc$/.exec(host)?.[1] ?? []);
}

/** Whether the namespace has already received its Secrets from this directory. */
export function isInstalled(directory: string, secrets: SecretSet): boolean {
  const certificates = 'naru-broker-certificates';
  const isStored = (secret: string, key: string): boolean =>
    existsSync(join(directory, key)) && secrets.get(secret, key)?.equals(readFileSync(join(directory, key))) === true;
  const authority = ownAuthorityIn(directory);
  const isTrusted = readCertificates(secrets.get(certificates, 'ca.pem')).some(({ publicKey }) =>
    authority?.publicKey.equals(publicKey),
  );
  return isTrusted || isStored('naru-admin', 'password') || isStored('naru-metrics', 'token');
}

/** Returns a directory that this cluster can use. */
export function freeDirectory(self: Owner, secrets: SecretSet, mustBeNew: boolean): string {
  for (let number = 1; ; number += 1) {
    const directory = `certificates-${self.namespace}${number === 1 ? '' : `-${number}`}`;
    if (!existsSync(directory)) return directory;
    if (!mustBeNew && readOwner(directory) && otherOwner(directory, self, secrets) === undefined) return directory;
  }
}

/** The CA of a company may serve many clusters, so only one that Naru has created identifies a cluster. */
function ownAuthorityIn(directory: string): X509Certificate | undefined {
  return readCertificates(join(directory, 'ca.pem')).find(({ subject }) => subject === authoritySubject);
}

function readOwner(directory: string): Owner | undefined {
  const record = readRecord(directory);
  return typeof record.namespace === 'string' ? (record as Owner) : undefined;
}

function readRecord(directory: string): Partial<Owner> & { readonly sharedBy?: unknown } {
  try {
    return { ...JSON.parse(readFileSync(join(directory, ownerFile), 'utf8')) };
  } catch {
    return {};
  }
}
