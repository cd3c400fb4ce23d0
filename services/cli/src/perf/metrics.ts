/** Prints the numbers among `values` as the table of `--print-metrics`. The names are those of the SDK. */
export function printMetrics(group: string, values: object): void {
  const rows = Object.entries(values).flatMap(([name, value]) =>
    typeof value === 'number' ? [`${`${group}-metrics:${name}`.padEnd(48)} : ${value.toFixed(3)}\n`] : [],
  );
  process.stdout.write(`\n${'Metric Name'.padEnd(48)}   Value\n${rows.join('')}`);
}
