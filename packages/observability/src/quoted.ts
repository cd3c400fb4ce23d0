/** Quotes a word for a POSIX shell, so that a name stays text in a command that a message suggests. */
export function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
