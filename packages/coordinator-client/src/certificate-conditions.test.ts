import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Conditions, conditionTableOf, type Logger } from '@naru/observability';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { expect, onTestFinished, test, vi } from 'vitest';
import { watchCertificates } from './certificate-conditions.ts';
import { openCertificate } from './node-certificate.ts';

const dayMs = 86_400_000;

test('a node warns of an expiry until its certificate is renewed, and of a replaced CA for a day', () => {
  const folder = mkdtempSync(join(tmpdir(), 'naru-expiry-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const authority = new CertificateAuthority('CA', { untilMs: 1_000 * dayMs });
  const file = join(folder, 'node.pem');
  const issue = (day: number, issuer = authority): void => {
    writeFileSync(`${file}.ca`, issuer.certificate);
    const { certificate, key } = issuer.issue({ subject: [['CN', 'node']], fromMs: 0, untilMs: day * dayMs });
    writeFileSync(file, `${'\n'.repeat(day)}${certificate}${key}`);
  };
  let [nowMs, check] = [0, (): void => {}];
  const clock = { wallMs: () => nowMs, monotonicMs: () => nowMs };
  const after = (_: number, callback: () => void) => {
    check = callback;
    return { cancel: () => {} };
  };
  const logger = { info: vi.fn(), warn: vi.fn(), error: vi.fn() } as unknown as Logger;
  issue(30);
  const trust = { 'ssl.truststore.location': `${file}.ca`, 'ssl.expiry.warning.days': 21 };
  const certificate = openCertificate({ ...trust, 'ssl.keystore.location': file }, { clock, logger });
  const conditions = new Conditions(conditionTableOf('coordinator'), { clock, timers: { after }, logger });
  watchCertificates(conditions, () => [certificate.expiry(), certificate.expiry(), certificate.replacedAuthority()]);
  const on = (day: number): string[] => {
    nowMs = day * dayMs;
    check();
    check();
    return conditions.current.map(({ severity, name }) => `${severity} ${name}`);
  };

  expect(on(8)).toEqual([]);
  expect(on(10)).toEqual(['warning certificate-expiring']);
  expect(logger.warn).toHaveBeenCalledWith(
    { condition: 'certificate-expiring' },
    "the certificate 'CN=node' expires in 20 days, at 1970-01-31T00:00:00Z: renew it before new connections fail",
  );
  expect(on(31)).toEqual(['warning certificate-expired']);
  issue(200);
  expect(on(32)).toEqual([]);
  expect(logger.info).toHaveBeenCalledExactlyOnceWith({ subject: 'CN=node' }, 'the certificate was renewed');
  issue(300, new CertificateAuthority('other', { untilMs: 1_000 * dayMs }));
  expect(on(33)).toEqual(['warning ca-replaced']);
  expect(logger.warn).toHaveBeenLastCalledWith(
    { condition: 'ca-replaced' },
    expect.stringMatching(/'CN=CA' .* was replaced by 'CN=other' .* restore the previous files/),
  );
  expect(on(34)).toEqual([]);
});
