/** A sum whose amounts decay with age, so that it approximates the total over the last `windowMs`. */
export class FadingSum {
  #sum = 0;
  #atMs = 0;

  add(amount: number, windowMs: number, nowMs: number): void {
    this.#sum = this.at(windowMs, nowMs) + amount;
    this.#atMs = nowMs;
  }

  at(windowMs: number, nowMs: number): number {
    return this.#sum * Math.exp((this.#atMs - nowMs) / windowMs);
  }
}
