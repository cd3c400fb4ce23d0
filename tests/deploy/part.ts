import type { TestResult } from '../harness/report.ts';

/** `short`: what CI has time for. */
export type Form = 'short' | 'whole';

/** One kind of proof that deployment works. `npm run test:deploy -- NAME` runs it alone. */
export interface Part {
  readonly name: string;
  run(results: Results, form: Form): Promise<void>;
}

/** What a part has shown. */
export class Results {
  readonly part: string;
  readonly all: TestResult[] = [];
  /** What was printed last. */
  last = '';

  constructor(part: string) {
    this.part = part;
  }

  /** Prints what runs now. */
  say(line: string): void {
    this.last = line;
    console.log(`${this.part}: ${line}`);
  }

  /** `detail` says what was seen instead. */
  check(what: string, isGood: boolean, detail = ''): void {
    this.all.push({ suite: this.part, name: what, outcome: isGood ? 'passed' : 'failed', detail });
    this.say(isGood ? `ok      ${what}` : `FAILED  ${what}: ${detail}`);
  }

  /** What this machine does not allow. It is counted and printed, never passed over in silence. */
  skip(what: string, reason: string): void {
    this.all.push({ suite: this.part, name: what, outcome: 'skipped', detail: reason });
    this.say(`SKIPPED ${what}: ${reason}`);
  }
}
