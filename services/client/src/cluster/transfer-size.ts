/** A small transfer says little about the link, because it fits into the burst that a rate limiter allows. */
const growthMax = 16;

const rules = {
  /** Other responses wait behind a fetch. */
  fetch: { bytesMin: 1_048_576, targetMs: 5_000 },
  /** The system's buffers hide the progress of an upload, so it must end well within the timeouts. */
  produce: { bytesMin: 262_144, targetMs: 12_000 },
} as const;

/** Limits the records of a request or a response to what the link to a broker has been seen to carry in time. */
export class TransferSize {
  readonly #rule: (typeof rules)[keyof typeof rules];
  #bytes = 0;

  constructor(kind: keyof typeof rules) {
    this.#rule = rules[kind];
  }

  get bytesMax(): number {
    return Math.max(this.#rule.bytesMin, this.#bytes);
  }

  record(bytes: number, tookMs: number): void {
    const factor = Math.min(growthMax, this.#rule.targetMs / Math.max(1, tookMs));
    this.#bytes = Math.max(Math.floor(bytes * factor), factor < 1 ? 0 : this.#bytes);
  }

  /** The connection has ended, possibly because a transfer took too long. */
  reset(): void {
    this.#bytes = 0;
  }
}
