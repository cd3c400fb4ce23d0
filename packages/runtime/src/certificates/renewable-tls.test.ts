import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CertificateAuthority, type KeyPair, newPrivateKey } from './authority.ts';
import { RenewableTls } from './renewable-tls.ts';
import type { SslValues } from './ssl-values.ts';

const dayMs = 86_400_000;
const startMs = Date.UTC(2040, 0);
const day = (days: number): number => startMs + days * dayMs;
const rootKey = newPrivateKey();
const rootUntil = (days: number) => new CertificateAuthority('root', { key: rootKey, untilMs: day(days) });
const root = rootUntil(900);
const issue = (days: number): KeyPair => root.issue({ subject: [['CN', 'node']], untilMs: day(days) });
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'naru-renewal-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function write(name: string, text: string): string {
  writeFileSync(join(folder, 'new'), text);
  renameSync(join(folder, 'new'), join(folder, name));
  return join(folder, name);
}

function twoFiles({ certificate, key }: KeyPair): SslValues {
  return { 'ssl.keystore.location': write('tls.crt', certificate), 'ssl.key.location': write('tls.key', key) };
}

test.each([
  ['tls.crt', 'certificate', 'tls.key', 'key'],
  ['tls.key', 'key', 'tls.crt', 'certificate'],
] as const)('the old pair stays in use while only %s is renewed', (firstFile, first, secondFile, second) => {
  const [old, renewed] = [issue(10), issue(90)];
  const tls = new RenewableTls(twoFiles(old));
  write(firstFile, renewed[first]);
  expect(() => tls.refresh()).toThrow('has a key that does not belong to the certificate');
  expect(tls.refresh()).toEqual([]);
  expect(tls.source()).toMatchObject(old);
  write(secondFile, renewed[second]);
  expect(tls.refresh()).toEqual(['the certificate was renewed']);
  expect(tls.source()).toMatchObject(renewed);
});

test('the files of a Kubernetes volume are reloaded, and only what has changed is reported', () => {
  let version = 0;
  const publish = ({ certificate, key }: KeyPair, ca: string): void => {
    mkdirSync(join(folder, `..${++version}`));
    for (const [name, text] of Object.entries({ certificate, key, ca })) write(`..${version}/${name}`, text);
    symlinkSync(`..${version}`, join(folder, '..next'));
    renameSync(join(folder, '..next'), join(folder, '..data'));
  };
  const linked = (name: string): string => {
    symlinkSync(`..data/${name}`, join(folder, name));
    return join(folder, name);
  };
  const [pair, both] = [issue(10), root.certificate + new CertificateAuthority().certificate];
  publish(pair, root.certificate);
  const keystore = { 'ssl.keystore.location': linked('certificate'), 'ssl.key.location': linked('key') };
  const tls = new RenewableTls({ ...keystore, 'ssl.truststore.location': linked('ca') });
  const before = tls.source();
  publish(pair, root.certificate);
  expect([tls.refresh(), tls.source() === before]).toEqual([[], true]);
  publish(pair, both);
  expect(tls.refresh()).toEqual(['the truststore was reloaded']);
  publish(issue(90), both);
  expect(tls.refresh()).toEqual(['the certificate was renewed']);
});

test('a certificate that arrives before it is valid is used as soon as the check accepts it', () => {
  let isValid = true;
  const tls = new RenewableTls(twoFiles(issue(10)), () => expect(isValid, 'not valid yet').toBe(true));
  isValid = false;
  twoFiles(issue(90));
  expect(() => tls.refresh()).toThrow('not valid yet');
  expect(tls.refresh()).toEqual([]);
  isValid = true;
  expect(tls.refresh()).toEqual(['the certificate was renewed']);
});

test('after a switch to a copy of the keystore, the copy is watched', () => {
  const pem = (pair: KeyPair): string => pair.certificate + pair.key;
  const old = pem(issue(10));
  const tls = new RenewableTls({ 'ssl.keystore.location': write('first', old) });
  expect(tls.replace({ 'ssl.keystore.location': write('second', old) })).toEqual([]);
  write('second', pem(issue(90)));
  expect(tls.refresh()).toEqual(['the certificate was renewed']);
});

function expiryOf(days: number, cas: string, trusted: string, nowMs = startMs) {
  const { certificate, key } = issue(days);
  const values = { 'ssl.keystore.certificate.chain': certificate + cas, 'ssl.keystore.key': key };
  return new RenewableTls({
    ...values,
    'ssl.truststore.certificates': trusted,
    'ssl.expiry.warning.days': 21,
  }).expiryAt(nowMs);
}

test('a certificate is reported ahead of its expiry and after it', () => {
  expect(expiryOf(22, '', '')).toBeUndefined();
  const text = "the certificate 'CN=node' expires in 20 days, at 2040-01-21T00:00:00Z";
  expect(expiryOf(20, '', '')).toEqual({ state: 'expiring', text });
  const expired = { state: 'expired', text: "the certificate 'CN=node' expired at 2040-01-21T00:00:00Z" };
  expect(expiryOf(20, '', '', day(20))).toEqual(expired);
});

test('a CA is reported whether it is in the keystore or in the truststore, unless it was renewed or is not used', () => {
  const [ending, unrelated] = [
    rootUntil(5).certificate,
    new CertificateAuthority('old', { untilMs: day(-1) }).certificate,
  ];
  const text = "the CA 'CN=root' of the certificate 'CN=node' expires in 5 days, at 2040-01-06T00:00:00Z";
  expect(expiryOf(90, ending, '')?.text).toBe(text);
  expect(expiryOf(90, '', ending)?.text).toBe(text);
  expect(expiryOf(90, ending, ending + root.certificate)).toBeUndefined();
  expect(expiryOf(90, '', unrelated + ending + root.certificate)).toBeUndefined();
  expect(expiryOf(90, '', unrelated)?.text).toContain("the last CA of the truststore, 'CN=old', expired");
});

// A step is the CA of the certificate, and the CAs of the truststore. `A` is the CA `a`, renewed with the same key.
test.each([
  ['a:a b:b', true],
  ['a:a a:b b:b', true],
  ['a:a b:a b:b', true],
  ['a:ac b:bc', true],
  ['a:a b:b b:b', true],
  ['a:a b:b b:ab', true],
  ['a:a b:b a:a', false],
  ['a:a b:b c:c a:a', false],
  ['a:a a:a', false],
  ['a:a A:A', false],
  ['a:a a:ab b:ab b:b', false],
  ['a:a a:ab b:b', false],
  ['a:a b:ab', false],
  ['a:c b:c', false],
  ['a:c b:b', false],
])('the files %s are adopted, and count as a replaced CA: %s', (steps, isReported) => {
  const all = { a: root, A: rootUntil(950), b: new CertificateAuthority('root'), c: new CertificateAuthority('root') };
  let tls: RenewableTls | undefined;
  for (const step of steps.split(' ')) {
    const [issuer = root, ...trusted] = [...step.replace(':', '')].map((name) => all[name as keyof typeof all]);
    const pair = issuer.issue({ subject: [['CN', 'node']] });
    const truststore = write('ca.crt', trusted.map(({ certificate }) => certificate).join(''));
    const values = { ...twoFiles(pair), 'ssl.truststore.location': truststore };
    tls ??= new RenewableTls(values);
    tls.refresh();
    expect(tls.source()).toMatchObject(pair);
  }
  const reports = [0, 0.9, 1].map((days) => tls?.replacedAuthorityAt(day(days)) !== undefined);
  expect(reports).toEqual([isReported, isReported, false]);
});
