/** Records whose offsets are consecutive in both the source and the target. */
export type Run = [source: number, target: number, count: number];

export const runsMax = 64;

/**
 * Maps the offsets of a partition to those of its copy. Compaction, transaction markers and repeated records each start
 * a new run. Forgetting a run is safe, because an offset in it then translates to an earlier position.
 */
export class OffsetMap {
  /** In ascending order. */
  readonly runs: Run[];

  constructor(runs: Run[] = []) {
    this.runs = runs;
  }

  /** Notes an acknowledged record. The calls are in the order of the target. */
  add(source: number, target: number): void {
    // After a restart, records can be copied again. The newer copies are followed by fewer duplicates.
    while ((this.runs.at(-1)?.[0] ?? -1) >= source) this.runs.pop();
    const last = this.runs.at(-1);
    if (last !== undefined) last[2] = Math.min(last[2], source - last[0]);
    if (last !== undefined && source === last[0] + last[2] && target === last[1] + last[2]) last[2]++;
    else if (this.runs.push([source, target, 1]) > runsMax) this.#forgetOne(target);
  }

  /** Returns an offset of the target from which a consumer receives every record that it would from `offset`. */
  translate(offset: number): number {
    const [source, target, count] = this.runs.findLast(([start]) => start <= offset) ?? [0, 0, 0];
    return target + Math.min(offset - source, count);
  }

  /** Returns an offset of the target before which all copied records precede `offset` in the source. */
  firstNeeded(offset: number): number {
    // After a truncation of the target, later runs have lower offsets.
    const later = this.runs.filter(([source]) => source > offset).map(([, target]) => target);
    return Math.min(this.translate(offset), ...later);
  }

  /** Forgets the records before an offset of the source. The offsets from there on keep their translations. */
  forgetBefore(offset: number): void {
    const index = this.runs.findLastIndex(([source]) => source <= offset);
    if (index < 0) return;
    const [source, , count] = this.runs[index] as Run;
    this.runs.splice(0, index + 1, [offset, this.translate(offset), Math.max(0, source + count - offset)]);
  }

  /** Forgets the run whose loss repeats the fewest records in proportion to a consumer's lag. */
  #forgetOne(end: number): void {
    let [cheapest, lowest] = [1, Number.POSITIVE_INFINITY];
    for (let index = 1; index < this.runs.length - 1; index++) {
      const before = this.runs[index - 1] as Run;
      const next = (this.runs[index + 1] as Run)[1];
      const cost = (next - before[1] - before[2]) / (end - next + 1);
      if (cost < lowest) [cheapest, lowest] = [index, cost];
    }
    this.runs.splice(cheapest, 1);
  }
}
