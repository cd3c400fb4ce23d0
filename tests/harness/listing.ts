/** Descriptions by the beginning of a name, so that one serves all versions of a suite. The longest match counts. */
export type Descriptions = Readonly<Record<string, string>>;

/** The output of `--list`. Throws if a suite has no description, because no page lists the suites. */
export function listingOf(suites: readonly { readonly name: string }[], descriptions: Descriptions): string {
  const prefixes = Object.keys(descriptions).sort((a, b) => b.length - a.length);
  const width = Math.max(...suites.map(({ name }) => name.length));
  const lines = suites.map(({ name }) => {
    const prefix = prefixes.find((each) => name.startsWith(each));
    if (prefix === undefined) throw new Error(`'${name}' has no description: add one to descriptions.ts`);
    return `${name.padEnd(width)}  ${descriptions[prefix]}`;
  });
  return lines.join('\n');
}
