import type { Lookup, LookupResult } from '../name-cache.ts';
import type { SimulatedProcess } from './process.ts';
import type { SeededRandom } from './seeded-random.ts';

/** The defaults of glibc, and the number of lookups that Node runs at a time. */
const queryTimeoutMs = 5_000;
const queriesMax = 2;
const threadsCount = 2;

/** The resolver of all hosts. At first, the address of a host is its name. Without faults, a lookup takes no time. */
export class SimulatedDns {
  /** The time of each response. */
  delayMs = 0;
  /** The share of the queries that are lost. */
  loss = 0;
  /** The names whose queries are all lost. */
  readonly stuck = new Set<string>();
  /** The names that point to another address, with that address. */
  readonly aliases = new Map<string, string>();
  lookupsCount = 0;
  readonly #random: SeededRandom;
  readonly #isHost: (name: string) => boolean;

  constructor(random: SeededRandom, isHost: (name: string) => boolean) {
    this.#random = random;
    this.#isHost = isHost;
  }

  /** @internal */
  lookupOf(process: SimulatedProcess): Lookup {
    const waiting: (() => void)[] = [];
    let runningCount = 0;
    return (name, onResult) => {
      this.lookupsCount++;
      const end = (result: LookupResult): void => {
        const next = waiting.shift();
        if (next === undefined) runningCount--;
        else process.after(0, next);
        onResult(result);
      };
      const start = (): void => this.#query(process, name, queriesMax, end);
      if (runningCount === threadsCount) waiting.push(start);
      else {
        runningCount++;
        start();
      }
    };
  }

  #query(process: SimulatedProcess, name: string, leftCount: number, end: (result: LookupResult) => void): void {
    const host = this.aliases.get(name) ?? name;
    if (leftCount === 0) end(failure('EAI_AGAIN', 'the host name could not be looked up'));
    else if (this.stuck.has(name) || (this.loss > 0 && this.#random.chance(this.loss))) {
      process.after(queryTimeoutMs, () => this.#query(process, name, leftCount - 1, end));
    } else if (!this.#isHost(host)) process.after(this.delayMs, () => end(failure('ENOTFOUND', 'unknown host name')));
    else if (this.delayMs > 0) process.after(this.delayMs, () => end([host]));
    else end([host]);
  }
}

function failure(code: string, message: string): LookupResult {
  return Object.assign(new Error(message), { code });
}
