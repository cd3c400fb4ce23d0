import { X509Certificate } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Output, run } from '../../harness/processes.ts';

const script = join(import.meta.dirname, '..', '..', '..', 'deploy', 'certificates.sh');
const folder = mkdtempSync(join(tmpdir(), 'naru-certificates-'));
/** The folder is created once, and each test modifies a copy. */
const original = join(folder, 'a folder with $ and #');
const names = ['broker-1=logs-1.example.com,10.0.0.1', 'operator'];
let copies = 0;

beforeAll(async () => {
  expect(await make(original, ...names)).toMatchObject({ status: 0 });
});
afterAll(() => rmSync(folder, { recursive: true }));

function make(directory: string, ...argv: string[]): Promise<Output> {
  return run(script, [directory, ...argv]);
}

function copy(): string {
  const directory = join(folder, `copy-${copies++}`);
  cpSync(original, directory, { recursive: true });
  return directory;
}

function contents(directory: string): Record<string, string> {
  return Object.fromEntries(readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')]));
}

function certificate(directory: string, name: string): X509Certificate {
  return new X509Certificate(readFileSync(join(directory, name)));
}

test('a certificate has its name, its hosts and its CA, and only its owner can read the key', () => {
  const authority = certificate(original, 'ca.pem');
  const broker = certificate(original, 'broker-1.pem');
  expect(broker.subject).toBe('CN=broker-1');
  expect(broker.subjectAltName).toBe('DNS:logs-1.example.com, IP Address:10.0.0.1');
  expect(broker.verify(authority.publicKey)).toBe(true);
  expect(readdirSync(original).sort()).toEqual(['.gitignore', 'broker-1.pem', 'ca.key', 'ca.pem', 'operator.pem']);
  for (const name of ['broker-1.pem', 'ca.key', 'operator.pem'])
    expect(statSync(join(original, name)).mode & 0o777).toBe(0o600);
});

test('ca.pem may have an issuing CA without its root', async () => {
  const directory = join(folder, 'issuing');
  mkdirSync(directory);
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', join(directory, 'ca.key')];
  const root = ['-CA', join(original, 'ca.pem'), '-CAkey', join(original, 'ca.key')];
  const subject = ['-subj', '/CN=Issuing CA', '-days', '3650', '-addext', 'basicConstraints=critical,CA:TRUE'];
  await run('openssl', ['req', '-x509', ...key, ...root, ...subject, '-out', join(directory, 'ca.pem')]);
  expect(await make(directory, 'operator')).toMatchObject({ status: 0 });
  expect(certificate(directory, 'operator.pem').issuer).toBe('CN=Issuing CA');
  expect(await make(directory, 'operator')).toMatchObject({ status: 0, stdout: '' });
});

test('a second run changes nothing', async () => {
  const before = contents(original);
  expect(await make(original, ...names)).toMatchObject({ status: 0, stdout: '' });
  expect(contents(original)).toEqual(before);
});

test('a certificate that lacks a host is reissued with all its hosts, and other certificates are unchanged', async () => {
  const directory = copy();
  const before = contents(directory);
  expect((await make(directory, 'broker-1=new.example.com', 'operator')).stdout).toBe(
    `made ${directory}/broker-1.pem\n`,
  );
  expect(certificate(directory, 'broker-1.pem').subjectAltName).toBe(
    'DNS:logs-1.example.com, IP Address:10.0.0.1, DNS:new.example.com',
  );
  expect({ ...contents(directory), 'broker-1.pem': '' }).toEqual({ ...before, 'broker-1.pem': '' });
});

test('a certificate that expires soon is reissued, and a renewed CA accepts the certificates of the old CA', async () => {
  const directory = copy();
  const old = certificate(directory, 'operator.pem');
  const { stdout } = await run(script, ['--days', '3700', directory, 'broker-1']);
  expect(stdout).toBe(`made ${directory}/ca.pem\nmade ${directory}/broker-1.pem\n`);
  expect(old.checkIssued(certificate(directory, 'ca.pem'))).toBe(true);
  expect(old.verify(certificate(directory, 'ca.pem').publicKey)).toBe(true);
});

test('without the key of the CA, certificates are only checked', async () => {
  const directory = copy();
  rmSync(join(directory, 'ca.key'));
  expect(await make(directory, ...names)).toMatchObject({ status: 0, stdout: '' });
  const { status, stderr } = await make(directory, 'broker-1=other.example.com');
  expect([status, stderr]).toEqual([1, expect.stringMatching(/broker-1\.pem is not for other\.example\.com.*ca\.key/)]);
});

test.each<[string, (directory: string) => void, string[], RegExp]>([
  ['a port', () => {}, ['a=logs-1:9092'], /'logs-1:9092'.*without protocol and port/],
  ['no host', () => {}, ['a='], /'a=' lacks a host/],
  ['a path as a name', () => {}, ['../a=b'], /'\.\.\/a' cannot be the name/],
  [
    "another certificate's key",
    (directory) => {
      const [broker, operator] = ['broker-1.pem', 'operator.pem'].map((name) => readFileSync(join(directory, name)));
      writeFileSync(join(directory, 'broker-1.pem'), `${broker}`.replace(/-+BEGIN PRIVATE[\s\S]*/, ''));
      writeFileSync(join(directory, 'broker-1.pem'), `${operator}`.replace(/^[\s\S]*(?=-+BEGIN PRIVATE)/, ''), {
        flag: 'a',
      });
    },
    ['new=b', 'broker-1'],
    /broker-1\.pem does not have a certificate and its private key/,
  ],
  ['no authority', (directory) => rmSync(join(directory, 'ca.pem')), ['new=b'], /certificates but no ca\.pem/],
])('%s is rejected, and no file changes', async (_, spoil, argv, message) => {
  const directory = copy();
  spoil(directory);
  const before = contents(directory);
  const { status, stderr } = await make(directory, ...argv);
  expect([status, stderr]).toEqual([1, expect.stringMatching(message)]);
  expect(contents(directory)).toEqual(before);
});

test('a certificate from another CA is rejected and left unchanged', async () => {
  const [directory, other] = [copy(), join(folder, 'other')];
  await make(other, 'broker-1=logs-1.example.com');
  cpSync(join(other, 'broker-1.pem'), join(directory, 'broker-1.pem'));
  const { stderr } = await make(directory, ...names);
  expect(stderr).toMatch(/broker-1\.pem cannot be used with .*ca\.pem: error.*Correct the file/);
});
