import { isRebalancing } from '@naru/client';
import { remark } from '../flags.ts';
import { progressText, type ShownProgress } from './rebalance-text.ts';

/** The time between two lines of progress if the output is not a terminal. */
const logIntervalMs = 5_000;
const interruptedStatus = 130;

/** Redraws one line at a terminal, and otherwise adds a line every few seconds. */
export class ProgressDisplay {
  #nextLineMs = 0;
  #warnings: readonly string[] = [];

  show(progress: ShownProgress): void {
    if (!isRebalancing(progress)) return;
    this.warn(progress.obstacles);
    const { stdout } = process;
    if (stdout.isTTY) stdout.write(`\r${progressText(progress).slice(0, (stdout.columns || 120) - 1)}\x1b[K`);
    else if (performance.now() >= this.#nextLineMs) {
      this.#nextLineMs = performance.now() + logIntervalMs;
      print(progressText(progress));
    }
  }

  /** Prints the warnings that are new. A growing duration or size does not make a warning new. */
  warn(warnings: readonly string[]): void {
    const keyOf = (warning: string): string => warning.replace(/\d+ (?:s|ms|bytes)\b/g, '');
    for (const warning of warnings.filter((each) => !this.#warnings.includes(keyOf(each)))) {
      this.clear();
      remark(`WARNING: ${warning}`);
    }
    this.#warnings = warnings.map(keyOf);
  }

  clear(): void {
    if (process.stdout.isTTY) process.stdout.write('\r\x1b[K');
  }
}

/** Returns the exit status of `follow`. If the user interrupts it, prints `detached`. */
export async function withDisplay(
  detached: string,
  follow: (display: ProgressDisplay, signal: AbortSignal) => Promise<number>,
): Promise<number> {
  const interruption = new AbortController();
  const interrupt = (): void => interruption.abort();
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
  const display = new ProgressDisplay();
  try {
    return await follow(display, interruption.signal);
  } catch (error) {
    display.clear();
    if (!interruption.signal.aborted) throw error;
    print(detached);
    return interruptedStatus;
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  }
}

/** Returns the exit status of a command that ends with this text. */
export function print(text: string): 0 {
  process.stdout.write(`${text}\n`);
  return 0;
}
