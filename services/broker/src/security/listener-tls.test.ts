import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Logger } from '@naru/observability';
import { CertificateAuthority, type CertificateOptions } from '@naru/runtime/certificates';
import { afterAll, expect, test, vi } from 'vitest';
import { ListenerTls, type ListenerTlsSettings } from './listener-tls.ts';

const directory = mkdtempSync(join(tmpdir(), 'naru-tls-'));
afterAll(() => rmSync(directory, { recursive: true }));

const authority = new CertificateAuthority();
const dayMs = 86_400_000;
const nowMs = Date.now();

function fileWith(name: string, text: string | Uint8Array): string {
  const path = join(directory, name);
  writeFileSync(path, text);
  return path;
}

function pem(options: Partial<CertificateOptions> = {}): string {
  const subject = [['CN', 'broker']] as const;
  const { certificate, key } = authority.issue({ subject, names: ['b1.example', '10.0.0.1'], ...options });
  return certificate + key;
}

function open(settings: Partial<ListenerTlsSettings>, host = 'b1.example') {
  const logger = { info: vi.fn(), warn: vi.fn(), error: vi.fn(), debug: vi.fn() };
  const defaults = {
    'ssl.principal.mapping.rules': 'DEFAULT',
    'ssl.allow.dn.changes': false,
    'ssl.allow.san.changes': false,
  };
  const tls = new ListenerTls({
    listener: 'SSL',
    settings: { ...defaults, ...settings },
    host,
    clock: { wallMs: () => nowMs, monotonicMs: () => 0 },
    logger: logger as unknown as Logger,
  });
  return { tls, logger };
}

test('a certificate with its key is used, from a file or from the settings, and for each of its names', () => {
  const location = fileWith('good.pem', pem({ untilMs: nowMs + 10 * dayMs }));
  expect(open({ 'ssl.keystore.location': location }).tls.daysLeft).toBeCloseTo(10, 1);
  expect(() => open({ 'ssl.keystore.location': location }, '10.0.0.1')).not.toThrow();
  const { certificate, key } = authority.issue({ subject: [['CN', 'x']], names: ['b1.example'] });
  // In a properties file, the lines of a certificate are often joined.
  const joined = { 'ssl.keystore.certificate.chain': certificate.replaceAll('\n', ' '), 'ssl.keystore.key': key };
  expect(() => open(joined)).not.toThrow();
});

const { key: otherKey } = authority.issue({ subject: [] });
const ownCertificate = pem().split(/(?=-----BEGIN PRIVATE)/)[0] ?? '';

test.each([
  ['no store', {}, "listener SSL needs 'ssl.keystore.location'"],
  ['a missing file', { 'ssl.keystore.location': '/no/such/file' }, 'cannot read /no/such/file: ENOENT'],
  ['a key of another certificate', fileWith('k.pem', ownCertificate + otherKey), 'a key that does not belong'],
  ['no key', fileWith('nokey.pem', ownCertificate), 'has no private key (BEGIN PRIVATE KEY)'],
  ['no certificate', fileWith('nocert.pem', otherKey), 'has no certificate (BEGIN CERTIFICATE)'],
  ['an ended certificate', fileWith('old.pem', pem({ fromMs: 0, untilMs: nowMs - 1_000 })), 'ended 20'],
  ['a future certificate', fileWith('new.pem', pem({ fromMs: nowMs + dayMs })), 'is not valid before 20'],
  ['another name', fileWith('name.pem', pem({ names: ['b2.example'] })), 'its certificate is for DNS:b2.example'],
  [
    'a truncated JKS file',
    fileWith('store.jks', Buffer.from('feedfeed0000', 'hex')),
    'store.jks cannot be used: it is incomplete',
  ],
  ['garbage', fileWith('garbage', Buffer.from('30820102ff', 'hex')), 'cannot be used'],
  [
    'foreign clients',
    { 'ssl.keystore.location': fileWith('ok.pem', pem()), 'ssl.client.auth': 'required' },
    "'ssl.client.auth' needs 'ssl.truststore.location'",
  ],
  [
    'an unknown cipher suite',
    { 'ssl.keystore.location': fileWith('ok2.pem', pem()), 'ssl.cipher.suites': ['TLS_RSA_WITH_RC4_128_MD5'] },
    'TLS_RSA_WITH_RC4_128_MD5, which is not supported',
  ],
])('%s is refused at the start with the reason', (_, given, reason) => {
  const settings = typeof given === 'string' ? { 'ssl.keystore.location': given } : given;
  expect(() => open(settings)).toThrow(reason);
});

test('a renewed file is used; one that cannot be used changes nothing and is logged once', () => {
  const location = fileWith('renewed.pem', pem({ untilMs: nowMs + dayMs }));
  const { tls, logger } = open({ 'ssl.keystore.location': location });
  const before = tls.source();
  tls.refresh();
  expect(tls.source()).toBe(before);
  for (const bad of ['', pem({ names: ['b1.example'] }), pem({ subject: [['CN', 'other']] })]) {
    fileWith('renewed.pem', `${bad}\n`);
    tls.refresh();
    tls.refresh();
    expect(tls.source()).toBe(before);
  }
  expect(logger.error).toHaveBeenCalledTimes(3);
  fileWith('renewed.pem', pem({ untilMs: nowMs + 90 * dayMs }));
  tls.refresh();
  expect(tls.daysLeft).toBeCloseTo(90, 1);
  expect(logger.info).toHaveBeenCalledWith(expect.anything(), 'the certificate was renewed');
});

test('another file can be named while the broker runs, and taken back', () => {
  const { tls } = open({ 'ssl.keystore.location': fileWith('first.pem', pem({ untilMs: nowMs + dayMs })) });
  const second = fileWith('second.pem', pem({ untilMs: nowMs + 5 * dayMs }));
  tls.refresh({ 'ssl.keystore.location': second });
  expect(tls.daysLeft).toBeCloseTo(5, 1);
  tls.refresh({ 'ssl.keystore.location': '/no/such/file' });
  expect(tls.daysLeft).toBeCloseTo(5, 1);
  tls.refresh({});
  expect(tls.daysLeft).toBeCloseTo(1, 1);
});

test('a client is known by its certificate, or anonymous without one', () => {
  const rules = 'RULE:^CN=(\\w+),OU=people$/$1/';
  const settings = { 'ssl.keystore.location': fileWith('p.pem', pem()), 'ssl.principal.mapping.rules': rules };
  const { tls } = open(settings);
  expect(tls.principalOf(undefined)).toBe('User:ANONYMOUS');
  expect(tls.principalOf({ subject: 'CN=alice,OU=people', names: [] })).toBe('User:alice');
  expect(tls.principalOf({ subject: 'CN=alice,OU=robots', names: [] })).toBeUndefined();
});
