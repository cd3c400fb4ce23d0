import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { UsageError } from '../../harness/command-line.ts';
import { OutDirectory } from './out-directory.ts';

describe('the output directory', () => {
  let path: string;
  beforeEach(() => {
    path = mkdtempSync(join(tmpdir(), 'naru chaos out-'));
  });
  afterEach(() => rmSync(path, { recursive: true }));

  test('files of earlier harnesses stay, and numbers continue', () => {
    mkdirSync(join(path, '007-steady-kill-leader'));
    const out = new OutDirectory(path);
    expect([out.next('a/b'), out.next('c/d')].map((one) => basename(one))).toEqual(['008-a-b', '009-c-d']);
  });

  test('only one harness at a time can use it; dead ones do not count', () => {
    const out = new OutDirectory(path);
    expect(() => new OutDirectory(path)).toThrow(`process ${process.pid} uses ${path}; choose another directory`);
    out.close();
    new OutDirectory(path).close();
    writeFileSync(join(path, 'harness'), `${process.pid}.1`);
    new OutDirectory(path).close();
  });

  test('two harnesses without --out use different directories', () => {
    vi.stubEnv('TMPDIR', path);
    const [one, other] = [OutDirectory.usual(), OutDirectory.usual()];
    expect([one.path, other.path].map((taken) => basename(taken))).toEqual(['naru-chaos', `naru-chaos-${process.pid}`]);
    for (const out of [one, other]) out.close();
    vi.unstubAllEnvs();
  });

  test('a directory that cannot be created is a usage error', () => {
    writeFileSync(join(path, 'file'), '');
    expect(() => new OutDirectory(join(path, 'file', 'out'))).toThrow(UsageError);
  });
});
