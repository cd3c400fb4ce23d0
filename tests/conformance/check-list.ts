import type { ConsumedRecord, Result } from './third-party-client.ts';

export type Outcome =
  | { readonly kind: 'passed'; readonly detail?: string }
  | { readonly kind: 'failed'; readonly detail: string }
  /** The client does not have this feature. */
  | { readonly kind: 'unsupported'; readonly detail: string };

export interface Check {
  readonly name: string;
  readonly outcome: Outcome;
}

/** The results of all checks of one third-party program. */
export class CheckList {
  readonly checks: Check[] = [];

  /** `detail` is printed if the check failed, and `figure` if it passed. */
  verdict(name: string, isGood: boolean, detail: string, figure?: string): void {
    const passed: Outcome = figure === undefined ? { kind: 'passed' } : { kind: 'passed', detail: figure };
    this.checks.push({ name, outcome: isGood ? passed : { kind: 'failed', detail } });
  }

  record(name: string, result: Result | undefined, isGood: (value: unknown) => boolean = () => true): void {
    if (result === undefined) this.verdict(name, false, 'no result');
    else if ('unsupported' in result) {
      this.checks.push({ name, outcome: { kind: 'unsupported', detail: result.unsupported } });
    } else if ('error' in result) this.verdict(name, false, result.error);
    else this.verdict(name, isGood(result.value), `it found ${JSON.stringify(result.value)}`);
  }

  /** Compares records as `key=value`, in any order. Each must have the header h=x. */
  sameRecords(name: string, found: readonly ConsumedRecord[], written: readonly string[]): void {
    const seen = found.map(({ key, value }) => `${key}=${value}`).sort();
    const same = JSON.stringify(seen) === JSON.stringify([...written].sort());
    const headed = found.every(({ headers }) => headers.h === 'x');
    this.verdict(
      name,
      same && headed,
      `${found.length} of ${written.length} records${headed ? '' : ', other headers'}`,
    );
  }
}
