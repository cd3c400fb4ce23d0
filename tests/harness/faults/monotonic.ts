/**
 * Milliseconds on the machine's monotonic clock. It is the same in all processes, so their recorded events can be
 * merged.
 */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint() / 1_000n) / 1_000;
}

export function delay(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
