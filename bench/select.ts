/** The names in the comma-separated value of a flag, or all known ones without it. */
export function select(what: string, list: string | undefined, known: readonly string[]): readonly string[] {
  const unknown = list?.split(',').find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`unknown ${what} '${unknown}'; available: ${known.join(', ')}`);
  return list?.split(',') ?? known;
}
