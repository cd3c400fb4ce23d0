const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];

/** A table has at most three digits and keeps a trailing zero. A sentence has one decimal place unless it is zero. */
export function bytesText(bytes: number | null | undefined, style: 'table' | 'sentence' = 'table'): string {
  if (bytes === null || bytes === undefined) return '–';
  const power = Math.max(
    0,
    units.findLastIndex((_, i) => bytes >= 1_000 ** i),
  );
  const value = bytes / 1_000 ** power;
  const short = power === 0 || value >= 100 ? Math.round(value) : value.toFixed(1);
  return `${style === 'sentence' ? Number(value.toFixed(1)) : short} ${units[power]}`;
}
