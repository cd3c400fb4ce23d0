export function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

const intervalMs = 3_000;

/** Returns a function that prints at most one line in a few seconds. Whole lines also suit the log of a job. */
export function progressLines(): (line: () => string) => void {
  let nextMs = performance.now() + intervalMs;
  return (line) => {
    if (performance.now() < nextMs) return;
    nextMs = performance.now() + intervalMs;
    process.stderr.write(`${line()}\n`);
  };
}
