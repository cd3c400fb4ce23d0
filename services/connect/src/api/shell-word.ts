/** Quotes an argument of a command that an operator copies into a shell. */
export function shellWord(word: string): string {
  return /^[\w.:/=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
