import { appendFileSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Checks that execute the same code. A result counts only for the hash under which it was recorded. */
export class Suite {
  readonly name: string;
  readonly hash: string;
  readonly #computeHash: () => string;

  constructor(name: string, computeHash: () => string) {
    this.name = name;
    this.hash = computeHash();
    this.#computeHash = computeHash;
  }

  get isUnchanged(): boolean {
    return this.#computeHash() === this.hash;
  }
}

/** Consecutive numbers are stored as ranges, which keeps the record small. */
export type CheckId = number | string;

export interface Check {
  readonly suite: Suite;
  readonly id: CheckId;
}

type Range = [first: number, last: number];

/** One line of a record. A later line overrides an earlier one. */
interface Line {
  readonly suite: string;
  readonly hash: string;
  readonly passed?: readonly (CheckId | Range)[];
  /** Each failed check with a name that identifies it in later versions of the code as well. */
  readonly failed?: readonly (readonly [CheckId, name: string])[];
}

interface Results {
  readonly suite: string;
  readonly hash: string;
  readonly passed: Set<CheckId>;
  readonly failed: Map<CheckId, string>;
}

const rangeLengthMax = 10_000_000;

/**
 * The results of checks. Each result is appended to `reports/checks.jsonl`, so several processes can share the record,
 * and a killed process loses only the checks that were running. `save` moves the results to `checks.jsonl`.
 */
export class CheckRecord {
  readonly #savedFile: string;
  readonly #recentFile: string;
  readonly #results = new Map<string, Results>();
  #hasWarned = false;

  constructor(folder: string = join(import.meta.dirname, '../../.ci')) {
    this.#savedFile = join(folder, 'checks.jsonl');
    this.#recentFile = join(folder, 'reports/checks.jsonl');
    for (const file of [this.#savedFile, this.#recentFile]) if (existsSync(file)) this.read(file);
  }

  /** Adds the results of a record file. A damaged line proves nothing, so its checks run again. */
  read(file: string): void {
    for (const [index, text] of readFileSync(file, 'utf8').split('\n').entries()) {
      if (text.trim() === '') continue;
      const line = parseLine(text.trim());
      if (line === undefined) console.error(`${file}:${index + 1} is not a valid result, and does not count`);
      else this.#apply(line);
    }
  }

  hasPassed({ suite, id }: Check): boolean {
    return this.passedIn(suite).has(id);
  }

  passedIn({ name, hash }: Suite): ReadonlySet<CheckId> {
    return this.#resultsOf(name, hash).passed;
  }

  /** The names of the checks of a suite that have failed with any version of the code. */
  everFailedIn({ name }: Suite): string[] {
    return [...this.#results.values()].flatMap(({ suite, failed }) => (suite === name ? [...failed.values()] : []));
  }

  add({ suite, id }: Check, hasPassed: boolean, name = String(id)): void {
    if (hasPassed && this.hasPassed({ suite, id })) return;
    if (hasPassed && !suite.isUnchanged) {
      if (!this.#hasWarned) console.error('The code has changed during this run, so further passes are not recorded.');
      this.#hasWarned = true;
      return;
    }
    const result = hasPassed ? { passed: [id] } : { failed: [[id, name] as const] };
    const line = { suite: suite.name, hash: suite.hash, ...result };
    this.#apply(line);
    mkdirSync(dirname(this.#recentFile), { recursive: true });
    // The line begins with its separator, so that it does not continue a line that a crash has left incomplete.
    appendFileSync(this.#recentFile, `\n${JSON.stringify(line)}`);
  }

  /** Writes one line for each suite, with the passes of the given hashes and all failures. Returns the file's path. */
  save(currentHashes: ReadonlySet<string>): string {
    const lines = [...this.#results.values()].flatMap(({ suite, hash, passed, failed }) => {
      const result = {
        ...(passed.size > 0 && currentHashes.has(hash) && { passed: asRanges(passed) }),
        ...(failed.size > 0 && { failed: [...failed] }),
      };
      return Object.keys(result).length === 0 ? [] : [`${JSON.stringify({ suite, hash, ...result })}\n`];
    });
    writeFileSync(`${this.#savedFile}.new`, lines.sort().join(''), { flush: true });
    renameSync(`${this.#savedFile}.new`, this.#savedFile);
    rmSync(this.#recentFile, { force: true });
    return this.#savedFile;
  }

  #apply({ suite, hash, passed = [], failed = [] }: Line): void {
    const results = this.#resultsOf(suite, hash);
    for (const [id, name] of failed) {
      results.passed.delete(id);
      results.failed.set(id, name);
    }
    for (const each of passed) {
      if (Array.isArray(each)) for (let id = each[0]; id <= each[1]; id++) results.passed.add(id);
      else results.passed.add(each);
    }
  }

  #resultsOf(suite: string, hash: string): Results {
    const key = `${hash} ${suite}`;
    const results = this.#results.get(key) ?? { suite, hash, passed: new Set(), failed: new Map() };
    this.#results.set(key, results);
    return results;
  }
}

function parseLine(text: string): Line | undefined {
  const isId = (id: unknown): boolean => typeof id === 'string' || Number.isSafeInteger(id);
  const isRange = (range: Range): boolean =>
    range.length === 2 && range.every(Number.isSafeInteger) && range[1] - range[0] < rangeLengthMax;
  try {
    const { suite, hash, passed = [], failed = [] }: Line = JSON.parse(text);
    const isValid =
      typeof suite === 'string' &&
      typeof hash === 'string' &&
      passed.every((each) => (Array.isArray(each) ? isRange(each) : isId(each))) &&
      failed.every(([id, name]) => isId(id) && typeof name === 'string');
    return isValid ? { suite, hash, passed, failed } : undefined;
  } catch {
    return undefined;
  }
}

function asRanges(ids: ReadonlySet<CheckId>): (CheckId | Range)[] {
  const ranges: Range[] = [];
  for (const id of [...ids].filter((each) => typeof each === 'number').sort((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last?.[1] === id - 1) last[1] = id;
    else ranges.push([id, id]);
  }
  const names = [...ids].filter((each) => typeof each === 'string').sort();
  return [...ranges.map((range) => (range[0] === range[1] ? range[0] : range)), ...names];
}
