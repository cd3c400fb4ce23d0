import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type Machine, machineFor } from './expected-skips.ts';
import { reportsFolder, type Stage } from './gates.ts';
import { historyOf } from './git.ts';
import type { Outcome } from './run-stage.ts';

export interface Result extends Outcome {
  readonly stage: Stage;
  readonly commit: string;
  /** Decides which skips were accepted. */
  readonly machine: Machine;
  readonly minutes: number;
  readonly endedMs: number;
}

/** The search that a release needs. It may precede the last repairs, but not the work of the last week. */
const searchMinutes = 120;
const searchAgeMsMax = 7 * 24 * 3_600_000;

/** The results of the stages that have run in a clone, on its current commit or an ancestor. */
export class Results {
  readonly #root: string;
  readonly #file: string;
  readonly #history: readonly string[];

  constructor(root: string) {
    this.#root = root;
    this.#file = join(root, reportsFolder, 'results.jsonl');
    this.#history = historyOf(root);
  }

  add({ files: _, ...stage }: Stage, outcome: Outcome, minutes: number): void {
    const [commit] = this.#history;
    if (commit === undefined || commit !== historyOf(this.#root)[0])
      return void console.log(`The result of ${stage.name} is not stored: git failed, or a file has changed.`);
    const result: Result = { stage, commit, machine: machineFor(stage), ...outcome, minutes, endedMs: Date.now() };
    // The line break comes first, so that a line that a crash has cut off cannot damage the next one.
    appendFileSync(this.#file, `\n${JSON.stringify(result)}`);
  }

  /** The latest result of the stage, if it has passed on the current commit or on one of `earlier`. */
  passed(stage: Stage, earlier: readonly string[] = []): Result | undefined {
    const last = this.#lastOf(stage);
    if (last?.failed !== 0 || ![this.#history[0], ...earlier].includes(last.commit)) return undefined;
    return last.skipped === 0 || isDeepStrictEqual(last.machine, machineFor(stage)) ? last : undefined;
  }

  /** The latest result of each turn of a search. */
  get turns(): Result[] {
    const all = this.#read().filter(({ stage }) => stage.search !== undefined);
    return [...new Map(all.map((result) => [result.stage.name, result])).values()];
  }

  /** One line for each thing that a release of the current commit still needs. */
  missing(stages: readonly Stage[], nowMs = Date.now()): string[] {
    const failedTurns = this.turns.filter(({ failed }) => failed > 0).map(({ stage }) => stage);
    const lines = [...stages.filter((stage) => !this.passed(stage)), ...failedTurns].map((stage) => {
      const last = this.#lastOf(stage);
      return `${stage.name}${last ? ` (${last.failed > 0 ? 'failed' : 'passed'} on ${last.commit.slice(0, 8)})` : ''}`;
    });
    const leftMinutes = this.searchMinutesLeft(nowMs);
    return leftMinutes > 0 ? [...lines, `.ci/run explore --minutes ${leftMinutes}`] : lines;
  }

  searchMinutesLeft(nowMs = Date.now()): number {
    const recent = this.turns.filter(({ endedMs }) => nowMs - endedMs < searchAgeMsMax);
    return Math.ceil(recent.reduce((left, { minutes }) => left - minutes, searchMinutes));
  }

  #lastOf({ command }: Stage): Result | undefined {
    return this.#read().findLast(({ stage }) => stage.command === command);
  }

  #read(): Result[] {
    return (existsSync(this.#file) ? readFileSync(this.#file, 'utf8').split('\n') : []).flatMap((line) => {
      try {
        const result: Result = JSON.parse(line);
        return this.#history.includes(result.commit) ? [result] : [];
      } catch {
        // The stage of a damaged line counts as missing.
        return [];
      }
    });
  }
}
