import { median } from '../report.ts';
import { bytesReadBy, compilerSecondsOf, cpuSecondsOf } from '../usage.ts';

export interface Reading {
  /** From the creation of the client to its first record. The rate and the CPU times begin there. */
  readonly firstMs: number;
  readonly rate: number;
  /** Microseconds per record, of all servers and of the client. */
  readonly cpu: number;
  readonly clientCpu: number;
  /** The percentage of the servers' CPU time that their JIT compilers have used, if they are JVMs. */
  readonly compiler: number;
  /** The bytes per record that the client has received since its creation. */
  readonly bytes: number;
}

type Counts = Record<'seconds' | 'cpu' | 'clientCpu' | 'compiler', number>;

/** Measures one run of a queue's client, in the same way for every system. */
export class Meter {
  readonly #createdMs = performance.now();
  readonly #servers: readonly number[];
  readonly #client: number;
  readonly #bytesBefore: number;
  #before: Counts | undefined;

  constructor(servers: readonly number[], client = process.pid) {
    this.#servers = servers;
    this.#client = client;
    this.#bytesBefore = bytesReadBy(client);
  }

  /** Only the first call has an effect. */
  start(): void {
    this.#before ??= this.#counts();
  }

  read(records: number): Reading {
    const after = this.#counts();
    const before = this.#before ?? after;
    const used = (key: keyof Counts): number => after[key] - before[key];
    return {
      firstMs: 1_000 * before.seconds - this.#createdMs,
      rate: records / used('seconds'),
      cpu: (1e6 * used('cpu')) / records,
      clientCpu: (1e6 * used('clientCpu')) / records,
      compiler: (100 * used('compiler')) / used('cpu'),
      bytes: (bytesReadBy(this.#client) - this.#bytesBefore) / records,
    };
  }

  #counts(): Counts {
    return {
      seconds: performance.now() / 1_000,
      cpu: cpuSecondsOf(this.#servers),
      clientCpu: cpuSecondsOf([this.#client]),
      compiler: compilerSecondsOf(this.#servers),
    };
  }
}

/** Runs the measurements in turn, so that a slow minute of the machine affects all of them. Returns their medians. */
export async function mediansOf<Name extends string, Result extends Record<keyof Result, number>>(
  runs: number,
  measurements: Record<Name, () => Promise<Result>>,
): Promise<Record<Name, Result>> {
  const readings = new Map(Object.keys(measurements).map((name) => [name as Name, [] as Result[]]));
  for (let run = 0; run < runs; run++) for (const [name, list] of readings) list.push(await measurements[name]());
  const medians = [...readings].map(([name, list]) => {
    const keys = Object.keys(list[0] ?? {}) as (keyof Result)[];
    return [name, Object.fromEntries(keys.map((key) => [key, median(list.map((reading) => reading[key]))]))];
  });
  return Object.fromEntries(medians);
}
