import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** A violation of a rule that has known exceptions. */
export interface Finding {
  readonly rule: 'file lines' | 'function lines' | 'parameters' | 'import circles';
  /** The file, or the file and the function. It has no line number, so it remains valid when other lines change. */
  readonly subject: string;
  /** The number of lines, parameters, or files in the cycle. */
  readonly measure: number;
  /** The problem and its fix. */
  readonly message: string;
}

/** The allowed measure, by rule and subject. */
export type Exceptions = Readonly<Record<string, Readonly<Record<string, number>>>>;

const listName = 'scripts/tidy/exceptions.json';
const listPath = join(import.meta.dirname, 'exceptions.json');

export function readExceptions(): Exceptions {
  return JSON.parse(readFileSync(listPath, 'utf8'));
}

/** Reports new violations, known violations that have grown, and exceptions that are no longer needed. */
export function withoutExceptions(findings: readonly Finding[], exceptions: Exceptions): string[] {
  const violations = findings.flatMap(({ rule, subject, measure, message }) => {
    const known = exceptions[rule]?.[subject];
    if (known === undefined) return [message];
    return measure > known ? [`${message} (its exception allows ${known})`] : [];
  });
  const needed = shrunk(findings, exceptions);
  const lapsed = Object.entries(exceptions).flatMap(([rule, subjects]) =>
    Object.keys(subjects)
      .filter((subject) => needed[rule]?.[subject] === undefined)
      .map((subject) => `'${subject}' no longer breaks the rule '${rule}': remove it from the list`),
  );
  return [...violations, ...lapsed.map((problem) => `${listName}: ${problem} (node scripts/tidy.ts --shrink does it)`)];
}

/** The exceptions that are still needed, each with the smaller of its known and its present measure. */
export function shrunk(findings: readonly Finding[], exceptions: Exceptions): Exceptions {
  const rules = Object.entries(exceptions).map(([rule, subjects]) => {
    const needed = Object.entries(subjects).flatMap(([subject, known]) => {
      const present = findings.find((finding) => finding.rule === rule && finding.subject === subject);
      return present === undefined ? [] : [[subject, Math.min(known, present.measure)] as const];
    });
    return [rule, Object.fromEntries(needed)] as const;
  });
  return Object.fromEntries(rules.filter(([, subjects]) => Object.keys(subjects).length > 0));
}

export function writeExceptions(exceptions: Exceptions): void {
  writeFileSync(listPath, `${JSON.stringify(exceptions, null, 2)}\n`);
}
