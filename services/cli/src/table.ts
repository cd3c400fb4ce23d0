type Rows = readonly (readonly string[])[];

const excerptBytesMax = 100;

function widthOf(rows: Rows, column: number): number {
  return rows.reduce((width, row) => Math.max(width, row[column]?.length ?? 0), 0);
}

/** Returns the lines of a table. By default, each column is as wide as its widest cell. */
export function tableLines(rows: Rows, separator: string, widths = rows[0]?.map((_, i) => widthOf(rows, i))): string[] {
  return rows.map((row) => row.map((cell, column) => cell.padEnd(widths?.[column] ?? 0)).join(separator));
}

/** As in Kafka's tools for transactions and the quorum, every cell ends with a tab. */
export function tabbedTable(rows: Rows): string {
  return `${tableLines(rows, '\t').join('\t\n')}\t\n`;
}

/**
 * Prints a table with a header. A negative width -N pads cells to N, as printf's `%-Ns` does. A positive one is the
 * minimum of a column that is as wide as its widest cell. The last column may have 0: it is not padded.
 */
export function printTable(rows: Rows, widths: readonly number[]): void {
  const resolved = widths.map((width, i) => (width <= 0 ? -width : Math.max(width, widthOf(rows.slice(1), i))));
  process.stdout.write(`\n${tableLines(rows, ' ', resolved).join('\n')}\n`);
}

/** Control characters could break the table or control the terminal. */
export function printable(text: string): string {
  return text.replace(/\p{Cc}/gu, ' ');
}

/** The beginning of a key or value, as a cell. */
export function excerpt(bytes: Uint8Array | null): string {
  if (bytes === null) return '-';
  const text = printable(Buffer.from(bytes.subarray(0, excerptBytesMax)).toString());
  return bytes.length > excerptBytesMax ? `${text}...` : text;
}
