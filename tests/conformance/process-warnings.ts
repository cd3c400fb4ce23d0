import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unexpectedErrorWarning } from '../../services/broker/src/requests/kafka/expected-errors.ts';
import '../harness/unexpected-errors.ts';

/** Collects the warnings of all nodes that are started from now on, also of those that are killed. */
export class ProcessWarnings implements Disposable {
  readonly #directory = mkdtempSync(join(tmpdir(), 'naru-warnings-'));
  readonly #file = join(this.#directory, 'warnings.txt');
  #takenCount = 0;

  constructor() {
    writeFileSync(this.#file, '');
    process.env.NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ''} --redirect-warnings="${this.#file}"`;
  }

  /** Returns the reports of unexpected error codes since the last call. */
  takeUnexpectedErrors(): string[] {
    const lines = readFileSync(this.#file, 'utf8').split('\n');
    const taken = lines.filter((line) => line.includes(unexpectedErrorWarning)).slice(this.#takenCount);
    this.#takenCount += taken.length;
    return taken;
  }

  [Symbol.dispose](): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
