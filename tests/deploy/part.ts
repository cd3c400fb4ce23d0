import type { TestResult } from '../harness/report.ts';

/** The `short` form of a part runs a fixed subset of its checks. */
export type Form = 'short' | 'whole';

/** One group of deployment checks. `npm run test:deploy -- NAME` runs only that part. */
export interface Part {
  readonly name: string;
  run(results: Results, form: Form): Promise<void>;
}

/** The results of one part. */
export class Results {
  readonly part: string;
  readonly all: TestResult[] = [];

  constructor(part: string) {
    this.part = part;
  }

  /** Prints a progress message. */
  say(line: string): void {
    console.log(`${this.part}: ${line}`);
  }

  /** `detail` describes the actual result if the check failed. */
  check(what: string, isGood: boolean, detail = ''): void {
    this.all.push({ suite: this.part, name: what, outcome: isGood ? 'passed' : 'failed', detail });
    this.say(isGood ? `ok      ${what}` : `FAILED  ${what}: ${detail}`);
  }

  /** Records a check that cannot run on this machine. Skipped checks are counted and printed. */
  skip(what: string, reason: string): void {
    this.all.push({ suite: this.part, name: what, outcome: 'skipped', detail: reason });
    this.say(`SKIPPED ${what}: ${reason}`);
  }
}
