import type { Clock } from '@naru/runtime';
import type { Herder } from '../herder/herder.ts';
import type { StoredWarning } from '../repairs/notes.ts';

const intervalMs = 5_000;

/** A repair in progress ends by itself, and a warning that can only be dismissed is a notice unless it has gaps. */
const needsOperator = ({ isDismissed, gaps, repair, steps = [] }: StoredWarning): boolean =>
  !isDismissed && (gaps > 0 || repair !== undefined || steps.some(({ text }) => !text.includes(' --dismiss ')));

/** Counts the connectors whose warnings need an operator. Metrics and conditions cannot wait for the offsets topic. */
export class WarningWatch {
  count = 0;
  /** The number of gaps of each connector. */
  gaps: readonly (readonly [string, number])[] = [];
  readonly #herder: Herder;
  readonly #clock: Clock;
  #nextAtMs = 0;

  constructor(herder: Herder) {
    this.#herder = herder;
    this.#clock = herder.parts.runtime.clock;
  }

  trouble(): string | undefined {
    if (this.count === 0) return undefined;
    return `${this.count === 1 ? 'one connector has' : `${this.count} connectors have`} warnings that need an operator`;
  }

  sample(): void {
    if (this.#clock.monotonicMs() >= this.#nextAtMs) void this.#read();
  }

  async #read(): Promise<void> {
    const { config, worker, logger } = this.#herder.parts;
    this.#nextAtMs = Number.POSITIVE_INFINITY;
    try {
      const names = [...config.connectors.keys()];
      const notes = await Promise.all(names.map((name) => worker.notes(name).read()));
      this.count = notes.filter(({ warnings }) => warnings.some(needsOperator)).length;
      this.gaps = notes.map(({ warnings }, i) => [
        names[i] as string,
        warnings.reduce((sum, one) => sum + one.gaps, 0),
      ]);
    } catch (err) {
      logger.debug({ err }, 'cannot read the warnings of the connectors; the last count remains');
    }
    this.#nextAtMs = this.#clock.monotonicMs() + intervalMs;
  }
}
