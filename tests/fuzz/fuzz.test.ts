import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { withWrongLine } from '../simulation/mutants/wrong-line.ts';
import { Judge } from './engine/judge.ts';
import { keptInputs, loadTarget, targetNames } from './inputs.ts';
import { fuzzMutants } from './mutants.ts';

describe.each(targetNames)('%s', async (name) => {
  const target = await loadTarget(name);

  test('accepts the output of the encoders', async () => {
    for (const seed of target.seeds) {
      expect(await target.check(Buffer.from(seed)), Buffer.from(seed).toString('base64')).toBe(true);
    }
  });

  test('keeps the rules with all kept inputs', async () => {
    for (const { input, fault } of [{ input: Buffer.alloc(0), fault: '' }, ...keptInputs(name)]) {
      const hint = `${input.toString('base64')} ${fault}`;
      // A new judge measures the memory of its first input.
      expect((await new Judge(target, false).judge(input)).fault, hint).toBeUndefined();
    }
  });
});

test('every file with inputs has a target', () => {
  const files = readdirSync(join(import.meta.dirname, 'inputs')).filter((file) => !file.startsWith('.'));
  expect(targetNames).toEqual(expect.arrayContaining(files.map((file) => file.replace(/\.txt$/, ''))));
});

test.each(fuzzMutants)('the mutant $name fits the code', (mutant) => {
  const text = readFileSync(join(import.meta.dirname, '../..', mutant.file), 'utf8');
  expect(withWrongLine(mutant, text)).not.toBe(text);
  expect(targetNames).toContain(mutant.target);
});
