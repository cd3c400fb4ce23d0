/** Replaces one line of the production code. */
export interface WrongLine {
  readonly name: string;
  readonly file: string;
  /** Must be in the file exactly once. Without indentation. */
  readonly line: string;
  readonly wrong: string;
}

/**
 * Returns the file's text with the mutant in it. Throws unless the line is in the file exactly once: then the mutant
 * must be updated to the changed code.
 */
export function withWrongLine({ name, file, line, wrong }: WrongLine, text: string): string {
  const lines = text.split('\n');
  const found = lines.flatMap((each, index) => (each.trim() === line ? [index] : []));
  const [index] = found;
  if (index === undefined || found.length > 1)
    throw new Error(`${name}: "${line}" is ${found.length} times in ${file}`);
  lines[index] = wrong;
  return lines.join('\n');
}

/** Whether a failure shows that the wrong line cannot run, which says nothing about the wrong rule. */
export function isBrokenLine(message: string): boolean {
  return /ReferenceError|SyntaxError(?!.*JSON)|is not defined|is not a function/.test(message);
}
