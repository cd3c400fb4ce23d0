import type { activity } from '@naru/rpc';

/** The number of samples in every series. */
export const samplesMax = 360;
/** In a full table, a row that has had no activity for this many samples makes room for a new row. */
const replaceableAfter = 30;

interface Row {
  /** The columns of each sample, the oldest sample first. NaN stands for an unknown value. */
  readonly values: Float32Array;
  idleSamples: number;
}

/** Named time series in a fixed amount of memory. A name whose values have all been zero occupies no row. */
export class SeriesTable {
  readonly #columns: number;
  readonly #rowsMax: number;
  readonly #rows = new Map<string, Row>();
  /** The values of a name without a row: zero, or NaN for samples that were missed or did not fit. */
  readonly #rest: Float32Array;

  constructor(columns: number, rowsMax: number) {
    this.#columns = columns;
    this.#rowsMax = rowsMax;
    this.#rest = new Float32Array(columns * samplesMax);
  }

  get names(): Iterable<string> {
    return this.#rows.keys();
  }

  /**
   * Adds a sample and discards the oldest. Rows that the sample omits get the value `otherwise`. If the sample is
   * partial, the values of all omitted names are unknown.
   */
  append(sample: ReadonlyMap<string, readonly number[]>, otherwise: number, isPartial = false): void {
    let isComplete = !isPartial;
    const idle = [...this.#rows].filter(([name, { idleSamples }]) => {
      return idleSamples >= replaceableAfter && !isActive(sample.get(name));
    });
    for (const [name, values] of sample) {
      if (this.#rows.has(name) || !isActive(values)) continue;
      const replaced = this.#rows.size < this.#rowsMax ? undefined : idle.pop();
      if (replaced !== undefined) {
        this.#rows.delete(replaced[0]);
        this.#rest.fill(Number.NaN, 0, -replaceableAfter * this.#columns);
      }
      if (this.#rows.size < this.#rowsMax) this.#rows.set(name, { values: this.#rest.slice(), idleSamples: 0 });
      else isComplete = false;
    }
    for (const [name, row] of this.#rows) {
      const values = sample.get(name);
      this.#shift(row.values, 1, isPartial ? Number.NaN : otherwise);
      if (values !== undefined) row.values.set(values.slice(0, this.#columns), row.values.length - this.#columns);
      row.idleSamples = isActive(values) ? 0 : row.idleSamples + 1;
      if (row.idleSamples >= samplesMax) this.#rows.delete(name);
    }
    this.#shift(this.#rest, 1, isComplete ? 0 : Number.NaN);
  }

  /** Adds samples whose values are unknown. */
  skip(samples: number): void {
    for (const { values } of [...this.#rows.values(), { values: this.#rest }]) this.#shift(values, samples, Number.NaN);
  }

  delete(name: string): void {
    this.#rows.delete(name);
  }

  /** The newest values of a column, the oldest first. */
  read(name: string, column: number, samples: number): number[] {
    const values = this.#rows.get(name)?.values ?? this.#rest;
    const series: number[] = [];
    for (let i = samplesMax - samples; i < samplesMax; i++) series.push(values[i * this.#columns + column] as number);
    return series;
  }

  /** The row with the empty name holds the values of all other names. */
  export(): activity.HistoryRow[] {
    const rows = [...this.#rows, ['', { values: this.#rest }] as const];
    return rows.map(([name, { values }]) => ({ name, values: new Uint8Array(values.slice().buffer) }));
  }

  import(rows: readonly activity.HistoryRow[]): void {
    for (const { name, values: bytes } of rows) {
      if (bytes.length !== this.#rest.byteLength) continue;
      const values = new Float32Array(new Uint8Array(bytes).buffer);
      if (name === '') this.#rest.set(values);
      else if (this.#rows.size < this.#rowsMax) this.#rows.set(name, { values, idleSamples: 0 });
    }
  }

  #shift(values: Float32Array, samples: number, filler: number): void {
    values.copyWithin(0, samples * this.#columns).fill(filler, -samples * this.#columns);
  }
}

function isActive(values: readonly number[] = []): boolean {
  return values.some((value) => value !== 0);
}
