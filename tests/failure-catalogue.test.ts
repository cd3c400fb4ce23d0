import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { cells } from './chaos/cells.ts';
import { invariants } from './invariants.ts';
import { mutants } from './simulation/mutants/mutants.ts';
import { backupKinds, faultKinds } from './simulation/swarm/schedule.ts';

const root = join(import.meta.dirname, '..');
const files = ['packages', 'services', 'tests'].flatMap((folder) =>
  readdirSync(join(root, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.parentPath.includes('node_modules'))
    .map((entry) => join(entry.parentPath, entry.name)),
);
const faults: readonly string[] = [...cells.map((cell) => cell.fault.name), ...faultKinds, ...backupKinds];

interface Row {
  readonly row: number;
  readonly fields: Readonly<Record<string, string>>;
  readonly code: string;
  readonly guard: string;
}

/** `### Row 57: torn tail or corruption`, up to the next heading. */
const rowPattern = /^### Row (\d+): \S.*\n((?:(?!#).*\n)*)/gm;
const rows = [...readFileSync(join(root, 'docs/internals/failure-catalogue.md'), 'utf8').matchAll(rowPattern)].map(
  ([, row, section]): Row => {
    const fields = fieldsOf(section as string);
    return { row: Number(row), fields, code: fields.Code ?? '', guard: fields.Guard ?? '' };
  },
);

/** `- **Rule:** …`, which may go on in indented lines. */
function fieldsOf(section: string): Readonly<Record<string, string>> {
  const found = section.matchAll(/^- \*\*(\w+):\*\* (.*(?:\n {2}.*)*)/gm);
  return Object.fromEntries([...found].map(([, name, text]) => [name, text?.replace(/\n\s+/g, ' ')]));
}

const spans = (text: string): string[] => [...text.matchAll(/`([^`]+)`/g)].map(([, span]) => span as string);
const isFile = (span: string): boolean => /\.(ts|txt)$/.test(span);
/** Paths are shortened to an end that is unique. */
const filesNamed = (span: string): string[] => files.filter((file) => file.endsWith(`/${span}`));
const textOf = (span: string): string => readFileSync(filesNamed(span)[0] as string, 'utf8');
const numbersIn = (text: string): number[] => [...text.matchAll(/\d+/g)].map(Number);
/** Whether a comment or a title cites the row: `row 7`, `rows 7, 8`, `rows 57 and 63`, `rows 39-42`. */
const cites = (text: string, row: number): boolean =>
  [...text.matchAll(/\brows? (\d+(?:(?:, | and |–|-)\d+)*)/gi)].some(([, list]) => {
    const numbers = numbersIn(list as string);
    const isRange = /\d[–-]\d/.test(list as string);
    return numbers.includes(row) || (isRange && row > Math.min(...numbers) && row < Math.max(...numbers));
  });

/** Documented behaviour (14, 95), requests that do not exist (19). */
const withoutCode = [14, 19, 95];

describe('docs/internals/failure-catalogue.md', () => {
  test('has rows 1 to 122 in order', () => {
    expect(rows.map(({ row }) => row)).toEqual(Array.from({ length: 122 }, (_, i) => i + 1));
  });

  test.each(rows)('row $row has a source, a rule, code and a guard', ({ fields }) => {
    expect(Object.keys(fields)).toEqual(['Source', 'Rule', 'Code', 'Guard']);
  });

  test.each(rows)('row $row: the files, mutants, faults and invariants that it names exist', ({ code, guard }) => {
    const named = [...spans(code), ...spans(guard)].filter(isFile);
    expect(named.filter((span) => filesNamed(span).length !== 1)).toEqual([]);
    const codeText = spans(code).filter(isFile).map(textOf).join('\n');
    expect(spans(code).filter((span) => !isFile(span) && !codeText.includes(span))).toEqual([]);
    const isKnown = (span: string): boolean =>
      mutants.some(({ name }) => name === span) ||
      faults.some((fault) => fault === span || (span.endsWith('*') && fault.startsWith(span.slice(0, -1))));
    expect(spans(guard).filter((span) => !isFile(span) && !isKnown(span))).toEqual([]);
    const guardText = spans(guard).filter(isFile).map(textOf).join('\n');
    const promises = [...guard.matchAll(/\b[LRCGZQB]\d+\b/g)].map(([name]) => name);
    expect(promises.filter((name) => invariants[name] === undefined && !guardText.includes(name))).toEqual([]);
  });

  test.each(rows)('row $row: the tests that are said to cite a row do', ({ guard }) => {
    for (const part of guard.split(';')) {
      const [, list] = / rows? (\d+(?:(?:, | and )\d+)*)/.exec(part) ?? [];
      if (list === undefined) continue;
      const tests = spans(part).filter((span) => span.endsWith('.test.ts'));
      for (const row of numbersIn(list)) {
        expect(tests.length === 0 || tests.some((span) => cites(textOf(span), row)), `${part}: row ${row}`).toBe(true);
      }
    }
  });

  test('each row is cited by its code or by a test of it', () => {
    const silent = rows.filter(({ row, code, guard }) => {
      const named = [...spans(code), ...spans(guard)].filter(isFile);
      return !withoutCode.includes(row) && !named.some((span) => cites(textOf(span), row));
    });
    expect(silent.map(({ row }) => row)).toEqual([]);
  });

  test('every mutant that belongs to a row is in a row', () => {
    const guards = rows.map(({ guard }) => guard).join('\n');
    const due = mutants.filter(({ guard }) => /^rows? /.test(guard));
    expect(due.filter(({ name }) => !guards.includes(`\`${name}\``))).toEqual([]);
  });
});
