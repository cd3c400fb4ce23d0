import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { serialize } from 'node:v8';
import { expect } from 'vitest';
import { run } from '../../harness/processes.ts';
import { checkOutRelease, isInHistory } from '../release-code.ts';
import { type Release, releases } from '../releases.ts';
import { compare, isBefore, type Observations, type Pair } from './compare.ts';
import { differences } from './differences.ts';

/** The factor for the number of generated inputs. */
export const size: number = Number(process.env.NARU_COMPARISON_SIZE ?? 1);
export const seed: number = Number(process.env.NARU_COMPARISON_SEED ?? size);
export const comparisonTimeoutMs: number = 600_000 * size;

/** The code of a release or of this checkout. Its command is `bin/naru` below `root`. */
export interface Code {
  readonly version: string;
  readonly root: string;
}

export const current: Code = { version: 'current', root: join(import.meta.dirname, '../../..') };

const oracles: readonly Release[] = Object.values(releases).filter(({ version }) => !isBefore(version, '0.3.0'));
export const hasOracles: boolean = oracles.every(isInHistory);

/** The releases that the current code is compared with, oldest first. */
export function releasedCode(): Code[] {
  return oracles.map((release) => ({ version: release.version, root: checkOutRelease(release) }));
}

/** Calls the default export of the module `probe` with `input` and `code`, in a process that loads that code. */
export async function runProbe(probe: URL, code: Code, input: unknown): Promise<Observations> {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-probe-'));
  const [inputFile, outputFile] = [join(directory.path, 'input'), join(directory.path, 'output')];
  writeFileSync(inputFile, serialize({ probe: probe.href, input, code }));
  const program = join(import.meta.dirname, 'probe-process.ts');
  const { status, stderr } = await run(process.execPath, [program, inputFile, outputFile], {
    timeoutMs: comparisonTimeoutMs,
  });
  if (status !== 0) throw new Error(`${probe} failed with the code of ${code.version}:\n${stderr}`);
  return JSON.parse(readFileSync(outputFile, 'utf8'));
}

/** Fails unless the list explains every difference between a release and the current code. */
export async function compareReleases(probe: string, observe: (code: Code) => Promise<Observations>): Promise<void> {
  const after = await observe(current);
  const pairs: Pair[] = [];
  for (const code of releasedCode()) pairs.push({ version: code.version, before: await observe(code), after });
  expectListed(probe, pairs);
}

/** Does the same for observations that depend on the release, such as those after an upgrade from it. */
export function expectListed(probe: string, pairs: readonly Pair[]): void {
  const { unexplained, unused } = compare(probe, pairs, differences, size > 1);
  const directory = process.env.NARU_TEST_LOGS;
  if (directory !== undefined) {
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, `${probe}.json`), JSON.stringify({ unexplained, pairs }, null, 1));
  }
  for (const { before } of pairs) expect(Object.keys(before).length, 'the number of observations').toBeGreaterThan(0);
  const examples = unexplained
    .filter((_, i) => i % Math.ceil(unexplained.length / 40) === 0)
    .map(({ version, key, before, after }) => `${key}\n  ${version}:   ${before}\n  current: ${after}\n`);
  const report = `differences of ${probe} that are not listed, with NARU_COMPARISON_SEED=${seed}:\n${examples.join('')}`;
  expect.soft(unexplained.length, report).toBe(0);
  // Only the default run and the larger one are known to generate the inputs that the entries are about.
  if (seed === size && size <= 2) expect.soft(unused, 'listed differences that were not observed').toEqual([]);
}
