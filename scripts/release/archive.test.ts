import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { unpackTar } from 'modern-tar';
import { expect, onTestFinished, test } from 'vitest';
import { writeArchive } from './archive.ts';

test('an archive is written without a program of the system, with uniform permissions, owners and times', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'naru archive '));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [long, mtime] = [`naru/${'x'.repeat(150)}`, new Date('2026-01-02T03:04:05Z')];
  mkdirSync(join(directory, 'naru'), { mode: 0o700 });
  writeFileSync(join(directory, long), '', { mode: 0o600 });
  writeFileSync(join(directory, 'naru/run'), 'exit', { mode: 0o700 });
  await writeArchive(join(directory, 'archive'), directory, 'naru', mtime);
  const entries = await unpackTar(gunzipSync(readFileSync(join(directory, 'archive'))));
  expect(entries.map(({ header }) => header)).toMatchObject([
    { name: 'naru/', mode: 0o755, uid: 0, mtime },
    { name: 'naru/run', mode: 0o755, uid: 0, mtime, size: 4 },
    { name: long, mode: 0o644, uid: 0, mtime },
  ]);
});
