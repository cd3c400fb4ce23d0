/**
 * The partitions that a share session examines for its next response. A partition that yields nothing leaves, and
 * returns only after an event that can change this, so the cost of a response does not depend on their number.
 */
export class ReadyPartitions<Entry> {
  /** An estimate of the records in the partitions that are set aside. */
  asideBytes = 0;
  /** These partitions come before those in the line. */
  readonly #first = new Set<Entry>();
  readonly #line = new Set<Entry>();
  readonly #aside = new Map<Entry, number>();
  #asideReason: string | undefined;

  get size(): number {
    return this.#first.size + this.#line.size;
  }

  /** Also yields the partitions that are added in the meantime. */
  *[Symbol.iterator](): Iterator<Entry> {
    yield* this.#first;
    yield* this.#line;
  }

  /** A partition that is ready keeps its place. */
  add(entry: Entry, isFirst = false): void {
    if (this.#first.has(entry) || (this.#line.has(entry) && !isFirst)) return;
    this.delete(entry);
    (isFirst ? this.#first : this.#line).add(entry);
  }

  delete(entry: Entry): void {
    this.asideBytes -= this.#aside.get(entry) ?? 0;
    this.#aside.delete(entry);
    this.#first.delete(entry);
    this.#line.delete(entry);
  }

  /** The partition has records, which the member cannot take for this reason. */
  setAside(entry: Entry, reason: string, bytes: number): void {
    this.delete(entry);
    this.#aside.set(entry, bytes);
    this.asideBytes += bytes;
    this.#asideReason = reason;
  }

  /** Makes the partitions ready again that were set aside for another reason than the current one. */
  reconsider(reason: string | undefined): void {
    if (reason !== this.#asideReason) for (const entry of this.#aside.keys()) this.add(entry);
  }
}
