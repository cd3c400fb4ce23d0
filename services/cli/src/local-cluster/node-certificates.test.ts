import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { prepareCertificates } from './node-certificates.ts';
import { authorityFile, securityDirectory } from './security-files.ts';

const data = mkdtempSync(join(tmpdir(), 'naru-certificates-'));
afterAll(() => rmSync(data, { recursive: true, force: true }));

const yearMs = 365 * 86_400_000;
const nowMs = Date.now();

/** Returns the contents of the files after a start at this time. */
function startAt(ms: number, nodes = ['broker-1', 'coordinator-1']): readonly string[] {
  prepareCertificates(data, nodes, ms);
  const directory = securityDirectory(data);
  return readdirSync(directory).map((name) => readFileSync(join(directory, name), 'utf8'));
}

test('certificates are kept while they are valid for a year, and then replaced', () => {
  const first = startAt(nowMs);
  expect(first).toHaveLength(4);
  expect(startAt(nowMs + 8.9 * yearMs)).toEqual(first);
  const second = startAt(nowMs + 9.1 * yearMs);
  expect(second.filter((file) => first.includes(file))).toEqual([]);
  expect(startAt(nowMs + 17 * yearMs)).toEqual(second);
});

test('a node without a certificate from the CA receives one', () => {
  const before = startAt(nowMs);
  expect(startAt(nowMs, ['broker-1', 'broker-2', 'coordinator-1'])).toHaveLength(before.length + 1);
  const authority = readFileSync(authorityFile(data), 'utf8');
  // Simulates a crash that left certificates from two CAs.
  writeFileSync(authorityFile(data), before.find((file) => !file.includes('PRIVATE KEY')) as string);
  const after = startAt(nowMs);
  expect(after).not.toContain(authority);
  expect(startAt(nowMs)).toEqual(after);
});
