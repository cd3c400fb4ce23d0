import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { CertificateDirectory } from './directory.ts';
import { readKey } from './pem-file.ts';
import { parseRequest } from './request.ts';

const ecKey = 'ec -pkeyopt ec_paramgen_curve:P-256';
const expired = { subject: [['CN', 'a']], fromMs: 0, untilMs: 1_000 } as const;
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'naru-certificates-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function openssl(command: string, subject?: string): string {
  const argv = [...command.split(' '), ...(subject === undefined ? [] : ['-subj', subject])];
  return execFileSync('openssl', argv, { cwd: folder, encoding: 'utf8', stdio: 'pipe' });
}

function createAuthority(key: string, days: number): void {
  const usage = '-addext keyUsage=critical,keyCertSign';
  openssl(`req -x509 -newkey ${key} -nodes -days ${days} ${usage} -keyout ca.key -out ca.pem`, '/CN=Naru authority');
}

function createKeystore(usage: string): void {
  const extensions = `-addext basicConstraints=CA:FALSE -addext extendedKeyUsage=${usage}`;
  const command = `req -x509 -newkey ${ecKey} -nodes -days 700 -CA ca.pem -CAkey ca.key ${extensions} -keyout -`;
  writeFileSync(join(folder, 'a.pem'), openssl(command, '/CN=a'));
}

/** Returns the names of the files that the command reports as written. */
async function update(...names: string[]): Promise<string[]> {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  try {
    await new CertificateDirectory(folder, 730).update(names.map(parseRequest));
    return write.mock.calls.map(([line]) => String(line).replace(`made ${folder}/`, '').trim());
  } finally {
    write.mockRestore();
  }
}

test.each([ecKey, 'rsa:2048', 'ed25519'])('a CA from OpenSSL is renewed with its key: %s', async (key) => {
  createAuthority(key, 100);
  createKeystore('serverAuth,clientAuth');
  writeFileSync(join(folder, 'old.crt'), readFileSync(join(folder, 'ca.pem')));
  expect(await update('a', 'b=b.example')).toEqual(['ca.pem', 'b.pem']);
  for (const authority of ['old.crt', 'ca.pem'])
    expect(openssl(`verify -x509_strict -CAfile ${authority} a.pem b.pem`)).toBe('a.pem: OK\nb.pem: OK\n');
});

test('every form of host is found in the certificate on the next run', async () => {
  const request = 'a=*.example.com,Node_1,10.0.0.1,::1,2001:db8::,2001:DB8::a:5';
  expect(await update(request)).toEqual(['ca.pem', 'a.pem']);
  expect(await update(request)).toEqual([]);
});

test('a certificate that is valid only for servers is rejected', async () => {
  createAuthority(ecKey, 3650);
  createKeystore('serverAuth');
  await expect(update('a')).rejects.toThrow('error INVALID_PURPOSE');
});

test('an expired certificate is renewed only if it is from the same CA', async () => {
  await update('a');
  const file = join(folder, 'a.pem');
  writeFileSync(file, Object.values(new CertificateAuthority('Naru authority').issue(expired)).join(''));
  await expect(update('a')).rejects.toThrow('cannot be used with');
  const own = new CertificateAuthority('Naru authority', { key: readKey(join(folder, 'ca.key')) });
  writeFileSync(file, Object.values(own.issue(expired)).join(''));
  expect(await update('a')).toEqual(['a.pem']);
});
