import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { CertificateDirectory } from '../certificates/directory.ts';
import { command } from '../commands/kubernetes.ts';
import type { Owner } from './directory-owner.ts';
import { Kubectl } from './kubectl.ts';
import { type SecretOptions, updateSecrets } from './secrets.ts';

// The deployment tests use a real API server. This one keeps the Secrets in a map, and can fail between two writes.
const brokers = 'naru-broker-certificates';
let folder: string;
let stored: Record<string, Record<string, string>>;
let workloads: object[];
let writesLeft: number;
let output: string;
let place: Owner;

const staging: Owner = { namespace: 'staging', cluster: 'one', server: 'https://one' };
const elsewhere: Owner[] = [
  { ...staging, namespace: 'production' },
  { ...staging, cluster: 'two' },
  { ...staging, cluster: '', server: 'https://two' },
];

const kubectl = {
  get namespace() {
    return place.namespace;
  },
  scope: ['-n', 'any'],
  attempt: async ([verb, , name]: string[]) =>
    verb === 'config' ? place.server : name === 'kube-system' ? place.cluster : 'exists',
  get: async (kind: string) =>
    kind === 'secrets' ? Object.entries(stored).map(([name, data]) => ({ metadata: { name }, data })) : workloads,
  call: async (_: string[], { metadata, data }: { metadata: { name: string }; data: Record<string, string> }) => {
    if (writesLeft-- === 0) throw new Error('interrupted');
    stored = { ...stored, [metadata.name]: data };
  },
} as unknown as Kubectl;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'naru-secrets-'));
  [stored, workloads, writesLeft, output] = [{}, [], -1, ''];
  place = staging;
  process.chdir(folder);
  vi.spyOn(Kubectl, 'open').mockResolvedValue(kubectl);
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      output += text;
      return true;
    });
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
  process.chdir(import.meta.dirname);
  rmSync(folder, { recursive: true });
});

function run(checkout: string, options: Partial<SecretOptions> = {}): Promise<void> {
  const flags = { renewsAll: false, replacesAuthority: false, keepsKeyLocal: false, hasCertificates: true };
  return updateSecrets(kubectl, {
    directory: join(folder, checkout),
    days: 730,
    brokers: 3,
    domains: [],
    users: [],
    reuses: false,
    again: () => '',
    ...flags,
    ...options,
  });
}

const entry = (secret: string, key: string): string => atob(stored[secret]?.[key] ?? '');
const certificate = (id: number) => new X509Certificate(entry(brokers, `naru-broker-${id}.pem`));
const without = (...names: string[]) =>
  Object.fromEntries(Object.entries(stored).filter(([name]) => !names.includes(name)));
const openssl = (...argv: string[]) => execFileSync('openssl', argv, { cwd: folder, stdio: 'pipe' });

/** OpenSSL verifies every stored certificate as a client with this CA would. */
function expectTrustedBy(authority: string): void {
  writeFileSync(join(folder, 'trusted'), authority);
  const files = Object.entries(stored).flatMap(([name, data]) =>
    Object.keys(data).flatMap((key) => {
      writeFileSync(join(folder, name + key), entry(name, key));
      return key.endsWith('.pem') ? name + key : [];
    }),
  );
  expect(files.length).toBeGreaterThanOrEqual(8);
  openssl('verify', '-attime', `${Math.ceil(Date.now() / 1000)}`, '-CAfile', 'trusted', ...files);
}

function runBrokers(replicas: number): void {
  const spec = { volumes: [{ secret: { secretName: brokers } }] };
  workloads = [
    { kind: 'StatefulSet', metadata: { name: 'naru-broker' }, spec: { replicas } },
    {
      kind: 'Pod',
      metadata: { name: 'naru-broker-1' },
      spec,
      status: { conditions: [{ type: 'Ready', status: 'True' }] },
    },
  ];
}

test('another checkout changes nothing, receives the passwords, and prints none', async () => {
  await run('first', { users: ['shop'] });
  const before = stored;
  await run('second', { users: ['shop'] });
  expect(stored).toBe(before);
  expect(readFileSync(join(folder, 'second/users/shop'), 'utf8')).toBe(entry('naru-users', 'shop'));
  expect(output).not.toMatch(/[0-9a-f]{48}|BEGIN/);
});

test('a renewal keeps the CA, all entries and all names, and an older checkout does not undo it', async () => {
  await run('first', { domains: ['logs.example.com'], brokers: 4 });
  await new CertificateDirectory(join(folder, 'first'), 730).update([{ name: 'connect', hosts: ['naru-connect'] }]);
  const authority = entry(brokers, 'ca.pem');
  const service = readFileSync(join(folder, 'first/connect.pem'), 'base64');
  stored['naru-connect'] = { 'ca.pem': btoa(authority), 'service.pem': service, password: btoa('kept') };
  const before = certificate(4);
  await run('second', { renewsAll: true });
  const renewed = stored;
  await run('first');
  expect(stored).toBe(renewed);
  expect(certificate(4).fingerprint).not.toBe(before.fingerprint);
  expect(certificate(4).subjectAltName).toBe(before.subjectAltName);
  expect(stored['naru-connect']?.['service.pem']).not.toBe(service);
  expect(entry('naru-connect', 'password')).toBe('kept');
  runBrokers(5);
  await run('third');
  expect(certificate(5).checkHost('broker-5.logs.example.com')).toBeDefined();
  expectTrustedBy(authority);
});

test('a run from a new checkout in each year keeps the certificates valid beyond the first CA', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  await run('first');
  for (let year = 1; year <= 11; year += 1) {
    const authority = entry(brokers, 'ca.pem');
    vi.setSystemTime(Date.now() + 365 * 86_400_000);
    await run(`year-${year}`);
    expect(certificate(1).verify(new X509Certificate(authority).publicKey)).toBe(true);
    expectTrustedBy(entry(brokers, 'ca.pem'));
  }
});

test.each([0, 1, 2])('a command that fails after %i writes can be repeated', async (writes) => {
  writesLeft = writes;
  await expect(run('first')).rejects.toThrow('interrupted');
  await run('second');
  expectTrustedBy(entry('naru-ca', 'ca.pem'));
  writesLeft = writes;
  await expect(run('new', { replacesAuthority: true })).rejects.toThrow('interrupted');
  await run('new', { replacesAuthority: true });
  expectTrustedBy(readFileSync(join(folder, 'new/ca.pem'), 'utf8'));
  const replaced = stored;
  await expect(run('second')).rejects.toThrow('is not the CA of the Secret');
  expect(stored).toBe(replaced);
});

test('a CA is replaced in three steps, each of which the previous bundle still verifies', async () => {
  await run('first');
  await new CertificateDirectory(join(folder, 'next'), 730).update([]);
  const [old, next] = [entry(brokers, 'ca.pem'), readFileSync(join(folder, 'next/ca.pem'), 'utf8')];
  for (const [step, bundle] of [old + next, next + old, next].entries()) {
    const trusted = entry(brokers, 'ca.pem');
    writeFileSync(join(folder, 'first/ca.pem'), bundle);
    if (step === 1) writeFileSync(join(folder, 'first/ca.key'), readFileSync(join(folder, 'next/ca.key')));
    await run('first', { replacesAuthority: true, renewsAll: step === 1 });
    expectTrustedBy(trusted);
  }
  await run('second', { renewsAll: true });
  expectTrustedBy(next);
});

test('without the key of the CA, a renewal fails until the first checkout has stored the key', async () => {
  await run('first', { keepsKeyLocal: true });
  const before = stored;
  await expect(run('second', { renewsAll: true })).rejects.toThrow('ca.key is not in');
  expect(output).toContain('Run this command once where the certificates were created');
  expect(stored).toBe(before);
  await run('first');
  await run('second', { renewsAll: true });
  expectTrustedBy(readFileSync(join(folder, 'first/ca.pem'), 'utf8'));
});

test('deleted Secrets return with the same CA, and a running cluster never receives a new one', async () => {
  await run('first');
  const authority = entry(brokers, 'ca.pem');
  runBrokers(3);
  stored = without(brokers, 'naru-coordinator-certificates');
  await run('second');
  expectTrustedBy(authority);
  stored = {};
  await expect(run('third')).rejects.toThrow('the cluster is running');
  expect(stored).toEqual({});
  await run('first');
  expectTrustedBy(authority);
});

test("a damaged entry is repaired, and the key of the user's own CA is not stored", async () => {
  mkdirSync(join(folder, 'own'));
  openssl(...'req -x509 -newkey ed25519 -nodes -days 999 -subj /CN=Own -keyout own/ca.key -out own/ca.pem'.split(' '));
  await run('own');
  const whole = entry(brokers, 'naru-broker-2.pem');
  for (const damaged of ['', 'text', whole.slice(0, -100)]) {
    stored[brokers] = { ...stored[brokers], 'naru-broker-2.pem': btoa(damaged) };
    await run('own');
    expect(entry(brokers, 'naru-broker-2.pem')).toBe(whole);
  }
  expect(stored).not.toHaveProperty('naru-ca');
});

const secrets = (...flags: string[]): Promise<number> => command.run(['-n', 'any', 'secrets', ...flags]);
const storedValues = (): string[] => Object.values(stored).flatMap((data) => Object.values(data));

/** Expects a refusal that changes no Secret, and runs the commands that it advises. */
async function followRefusal(flags: readonly string[], reason: string): Promise<void> {
  const before = stored;
  output = '';
  await secrets(...flags).then(
    () => expect.unreachable(),
    (error: Error) => {
      output += error.message;
    },
  );
  expect(output).toContain(reason);
  expect(stored).toBe(before);
  for (const line of output.match(/^ {2}.*/gm) ?? expect.unreachable()) {
    const [program, , ...words] = line.trim().split(' ');
    if (program === 'naru') await command.run(words);
    else stored = without(/delete secret (.*)/.exec(line)?.[1] ?? '');
  }
}

const directories = [true, false].flatMap((hasOwner) =>
  [[], ['--without-certificates']].map((flags) => ({ hasOwner, flags: ['--user=shop', ...flags] })),
);

test.each(directories)('no other cluster receives a secret without --reuse: %j', async ({ hasOwner, flags }) => {
  await secrets(...flags);
  const [original, known] = [stored, storedValues()];
  if (!hasOwner) rmSync('certificates/owner.json');
  for (place of elsewhere) {
    stored = {};
    await followRefusal(flags, '--reuse');
    await followRefusal(flags, '--reuse');
    expect(Object.keys(stored)).toEqual(Object.keys(original));
    expect(storedValues().filter((value) => known.includes(value))).toEqual([]);
    known.push(...storedValues());
  }
  [stored, place] = [original, { ...staging, server: 'https://tunnel' }];
  await secrets(...flags, '--user=billing');
  [stored, place] = [{}, { ...staging, namespace: 'restored' }];
  await secrets(...flags, '--reuse');
  for (const name of ['naru-admin', 'naru-users', 'naru-ca']) expect(stored[name]).toEqual(original[name]);
  await secrets(...flags, '--user=new');
});

test.each([true, false])(
  'clusters that share a directory renew, and share nothing more (owner: %s)',
  async (hasOwner) => {
    // With equal dates, the stored certificates replace those that name both namespaces.
    vi.useFakeTimers({ toFake: ['Date'] });
    await secrets('--local-ca-key');
    const original = stored;
    [stored, place] = [{}, { ...staging, namespace: 'production' }];
    await secrets('--local-ca-key', '--reuse', '--user=shop');
    const password = entry('naru-users', 'shop');
    if (!hasOwner) rmSync('certificates/owner.json');
    [stored, place] = [original, staging];
    const { fingerprint } = certificate(1);
    await secrets('--local-ca-key', '--renew');
    expect(certificate(1).fingerprint).not.toBe(fingerprint);
    expect(output).toContain('shares passwords or keys with the namespace production');
    await followRefusal(['--user=shop'], '--reuse');
    expect([password, '']).not.toContain(entry('naru-users', 'shop'));
  },
);

test('a directory with passwords that the user has chosen is accepted', async () => {
  mkdirSync('certificates');
  writeFileSync('certificates/password', 'chosen');
  await secrets();
  expect(entry('naru-admin', 'password')).toBe('chosen');
});

test('the advice of every other refusal works', async () => {
  await followRefusal(['--user=admin', '--user=shop'], 'lock out');
  expect(Object.keys(stored['naru-users'] ?? {})).toEqual(['shop']);
  const authority = entry(brokers, 'ca.pem');
  await new CertificateDirectory('foreign', 730).update([]);
  await followRefusal(['--dir=foreign', '--renew'], 'is not the CA');
  stored[brokers] = { ...stored[brokers], 'ca.pem': btoa('text') };
  await followRefusal([], 'is not a certificate');
  expectTrustedBy(authority);
  stored = without('naru-ca');
  await followRefusal(['--dir=keyless', '--renew'], 'No certificate can be issued');
  runBrokers(3);
  stored = {};
  await followRefusal(['--dir=empty'], 'the cluster is running');
  expectTrustedBy(entry('naru-ca', 'ca.pem'));
});

test('a script that has already stored a password for admin still renews the certificates', async () => {
  await secrets();
  stored['naru-users'] = { admin: btoa('second') };
  const { fingerprint } = certificate(1);
  await secrets('--user=admin', '--renew');
  expect(certificate(1).fingerprint).not.toBe(fingerprint);
  expect(output).toMatch(/WARNING.*second password/);
});
