import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { instrument, type Region } from './instrument.ts';

const counter = 'countFuzzRegion';
/** Excludes the simulated runtime, whose random number generator chooses the inputs. */
const productCode = /\/(packages|services)\/[^/]+\/src\/(?!simulated\/).*\.ts$/;

/** Counts the regions of product code that an input reaches. Modules must be imported after `install`. */
export class Coverage {
  readonly #regions: Region[] = [];
  /** How often the current input has reached each region. */
  readonly #counts: number[] = [];
  #reached: number[] = [];
  /** For each region, one bit per order of magnitude of the hit counts that inputs have produced. */
  readonly #seen: number[] = [];
  /** Regions that any input has reached. */
  reachedCount = 0;

  install(): void {
    (globalThis as Record<string, unknown>)[counter] = (id: number): void => {
      const count = this.#counts[id] as number;
      this.#counts[id] = count + 1;
      if (count === 0) this.#reached.push(id);
    };
    const newRegion = (): Region => {
      const region = { id: this.#regions.length, literals: [] };
      this.#regions.push(region);
      this.#counts.push(0);
      this.#seen.push(0);
      return region;
    };
    registerHooks({
      load: (url, context, next) => {
        const loaded = next(url, context);
        if (!productCode.test(url) || loaded.source === undefined || loaded.source === null) return loaded;
        const text = Buffer.from(loaded.source as Uint8Array).toString();
        return { ...loaded, source: instrument(fileURLToPath(url), text, { newRegion, counter }) };
      },
    });
  }

  /** Discards the counts since the last input, such as those from module initialization. */
  reset(): void {
    for (const id of this.#reached) this.#counts[id] = 0;
    this.#reached = [];
  }

  /**
   * Finishes an input. Returns the regions that no earlier input reached. Returns undefined if there are none and no
   * region was reached much more often than before.
   */
  finish(): readonly Region[] | undefined {
    const regions: Region[] = [];
    let isNew = false;
    for (const id of this.#reached) {
      const magnitude = 1 << Math.min(30, 32 - Math.clz32(this.#counts[id] as number));
      const seen = this.#seen[id] as number;
      if ((seen & magnitude) !== 0) continue;
      isNew = true;
      this.#seen[id] = seen | magnitude;
      if (seen === 0) regions.push(this.#regions[id] as Region);
    }
    this.reset();
    this.reachedCount += regions.length;
    return isNew ? regions : undefined;
  }
}
