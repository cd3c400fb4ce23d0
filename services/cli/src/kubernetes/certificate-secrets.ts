// The Secrets are the original, and the directory is a working copy. The command brings the directory up to date, lets
// `naru certificates` renew it, and returns the files that the Secrets should have.
import type { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { authoritySubject, CertificateDirectory, hostsOf } from '../certificates/directory.ts';
import { readCertificates, readKey, writeAtomically } from '../certificates/pem-file.ts';
import { CommandError } from '../command.ts';
import { remark } from '../flags.ts';
import { type Again, kubectlCommand } from './advice.ts';
import type { Kubectl } from './kubectl.ts';
import { type NodeSet, type Role, roles, usualCoordinators } from './nodes.ts';
import type { SecretSet } from './secret-set.ts';

export interface CertificateOptions {
  readonly directory: string;
  readonly days: number;
  /** Brokers 1 to this number receive a certificate, besides the brokers that exist. */
  readonly brokers: number;
  readonly domains: readonly string[];
  readonly renewsAll: boolean;
  readonly replacesAuthority: boolean;
  readonly keepsKeyLocal: boolean;
  readonly again: Again;
}

interface Cluster {
  readonly kubectl: Kubectl;
  /** A directory for advice, which does not exist yet. */
  readonly newDirectory: string;
  readonly sets: readonly NodeSet[];
  readonly secrets: SecretSet;
}

/** The file `NAME.pem` of the directory, and its entry in a Secret. */
interface Keystore {
  readonly name: string;
  readonly secret: string;
  readonly key: string;
  readonly hosts: readonly string[];
}

/** No pod mounts this Secret. */
const authoritySecret = 'naru-ca';
const secretOf = (role: Role): string => `naru-${role}-certificates`;
const nodeSecrets = roles.map(secretOf);
const services = ['connect', 'schema-registry'];
export const certificateSecrets = [authoritySecret, ...nodeSecrets, ...services.map((name) => `naru-${name}`)];

/** Returns the entries of each Secret, in the order in which the Secrets must be written. */
export async function prepareCertificates(
  cluster: Cluster,
  options: CertificateOptions,
): Promise<Map<string, Map<string, Buffer>>> {
  const { directory, days, renewsAll, replacesAuthority } = options;
  const { secrets } = cluster;
  if (!replacesAuthority) fetchAuthority(cluster, options);
  const keystores = [...serviceKeystores(secrets), ...roles.flatMap((role) => nodeKeystores(cluster, role, options))];
  const requests = keystores.map(({ name, secret, key, hosts }) => {
    const stored = secrets.get(secret, key);
    if (!replacesAuthority && readKey(stored) !== undefined) copyUnlessOlder(stored, join(directory, `${name}.pem`));
    return { name, hosts: [...new Set([...hosts, ...hostsIn(stored)])] };
  });
  const isOwnAuthority = (): boolean => readCertificates(join(directory, 'ca.pem'))[0]?.subject === authoritySubject;
  const hasKey = (): boolean => existsSync(join(directory, 'ca.key'));
  if (isOwnAuthority() && !hasKey()) {
    remark(
      `No certificate can be issued, because neither ${directory} nor the Secret ${authoritySecret} has the key of the CA. ` +
        `Run this command once where the certificates were created. ${replacementAdvice(cluster, options)}`,
    );
  }
  await new CertificateDirectory(directory, days, { renewsAll }).update(requests);
  const result = new Map<string, Map<string, Buffer>>();
  const add = (secret: string, key: string, file = key): void => {
    result.set(secret, (result.get(secret) ?? new Map()).set(key, readFileSync(join(directory, file))));
  };
  // This Secret comes first, so that of two concurrent installations only one continues. The key of the user's own CA
  // may protect more than this cluster.
  if (hasKey() && isOwnAuthority() && !options.keepsKeyLocal)
    for (const key of ['ca.pem', 'ca.key']) add(authoritySecret, key);
  for (const { name, secret, key } of keystores) {
    add(secret, 'ca.pem');
    add(secret, key, `${name}.pem`);
  }
  return result;
}

function replacementAdvice({ newDirectory }: Cluster, { again }: CertificateOptions): string {
  const command = again({ dir: newDirectory, 'replace-ca': true });
  return `If the key is lost, create a new CA, which locks out all clients until they trust it:${command}`;
}

/** Gives the directory the CA that the nodes trust, and refuses a directory with another CA. */
function fetchAuthority(cluster: Cluster, options: CertificateOptions): void {
  const { kubectl, sets, secrets, newDirectory } = cluster;
  const { directory, again } = options;
  const [file, keyFile] = [join(directory, 'ca.pem'), join(directory, 'ca.key')];
  const hasAuthority = (name: string): boolean => secrets.get(name, 'ca.pem') !== undefined;
  const sources = (nodeSecrets.some(hasAuthority) ? nodeSecrets : [authoritySecret]).filter(hasAuthority);
  for (const name of sources) {
    const stored = secrets.get(name, 'ca.pem');
    if (readCertificates(stored).length === 0)
      throw new CommandError(
        `ca.pem in the Secret ${name} is not a certificate. Create that Secret again:` +
          kubectlCommand(kubectl, 'delete', 'secret', name) +
          again(),
      );
    if (existsSync(file) && publicKeysIn(file) !== publicKeysIn(stored)) {
      throw new CommandError(
        `${file} is not the CA of the Secret ${name}, so no Secret was changed. --replace-ca installs the CA of the ` +
          `directory, and locks out all clients that do not trust it. To keep the cluster's CA, run:${again({ dir: newDirectory })}`,
      );
    }
    copyUnlessOlder(stored, file);
  }
  const [authority] = readCertificates(file);
  if (authority === undefined && usesCertificates(sets)) {
    throw new CommandError(
      `the cluster is running, but neither ${directory} nor a Secret has its CA. Use the --dir of its installation. ` +
        replacementAdvice(cluster, options),
    );
  }
  if (authority !== undefined && sources.length === 0)
    remark(`The namespace ${kubectl.namespace} receives the existing CA in ${directory}`);
  const storedKey = secrets.get(authoritySecret, 'ca.key');
  const key = readKey(storedKey);
  if (storedKey && key && !existsSync(keyFile) && authority?.checkPrivateKey(key)) writeAtomically(keyFile, storedKey);
}

function usesCertificates(sets: readonly NodeSet[]): boolean {
  const ready = sets.flatMap(({ nodes }) => nodes).filter(({ state }) => state === 'ready');
  return ready.some(({ role, pod }) => pod?.spec.volumes?.some(({ secret }) => secret?.secretName === secretOf(role)));
}

/** Identifies a bundle of CAs. A renewed CA keeps its key. */
function publicKeysIn(source: string | Buffer | undefined): string {
  return readCertificates(source)
    .map(({ publicKey }) => publicKey.export({ type: 'spki', format: 'pem' }))
    .join('');
}

/** A newer file comes from the user's own CA or from an interrupted run. A damaged file is reported later. */
function copyUnlessOlder(stored: Buffer | undefined, file: string): void {
  const issuedMs = (source: string | Buffer | undefined): number => Date.parse(leafOf(source)?.validFrom ?? '');
  if (stored !== undefined && issuedMs(stored) >= (existsSync(file) ? issuedMs(file) : 0))
    writeAtomically(file, stored);
}

function leafOf(source: string | Buffer | undefined): X509Certificate | undefined {
  const certificates = readCertificates(source);
  return certificates.find(({ ca }) => !ca) ?? certificates[0];
}

function hostsIn(stored: Buffer | undefined): string[] {
  return hostsOf(leafOf(stored));
}

function nodeKeystores({ kubectl, sets, secrets }: Cluster, role: Role, options: CertificateOptions): Keystore[] {
  const { namespace } = kubectl;
  const secret = secretOf(role);
  const replicas = sets.find((each) => each.role === role)?.set.spec.replicas ?? 0;
  const length = Math.max(replicas, role === 'broker' ? options.brokers : usualCoordinators);
  const storedIds = secrets
    .keysOf(secret)
    .flatMap((key) => new RegExp(`^naru-${role}-(\\d+)\\.pem$`).exec(key)?.[1] ?? []);
  // A new broker receives the external names that the first broker has.
  const known = hostsIn(secrets.get(secret, 'naru-broker-1.pem')).flatMap(
    (host) => /^broker-1\.(.+)/.exec(host)?.[1] ?? [],
  );
  return [...new Set([...Array.from({ length }, (_, index) => `${index + 1}`), ...storedIds])].map((id) => {
    const name = `naru-${role}-${id}`;
    const external = [...options.domains, ...(storedIds.includes(id) ? [] : known)].map(
      (domain) => `broker-${id}.${domain}`,
    );
    const hosts =
      role === 'coordinator'
        ? [`${name}.naru-coordinators`]
        : [`${name}.naru-brokers.${namespace}.svc`, 'naru', `naru.${namespace}.svc`, 'localhost', ...external];
    return { name, secret, key: `${name}.pem`, hosts };
  });
}

/** The certificates of Connect and of the schema registry are renewed if they exist. */
function serviceKeystores(secrets: SecretSet): Keystore[] {
  const trusted = [authoritySecret, ...nodeSecrets].map((name) => publicKeysIn(secrets.get(name, 'ca.pem')));
  return services.flatMap((name) => {
    const [secret, key] = [`naru-${name}`, 'service.pem'];
    if (secrets.get(secret, key) === undefined) return [];
    if (trusted.includes(publicKeysIn(secrets.get(secret, 'ca.pem')))) return [{ name, secret, key, hosts: [] }];
    remark(`The Secret ${secret} is not renewed, because its ca.pem differs from that of the brokers`);
    return [];
  });
}
