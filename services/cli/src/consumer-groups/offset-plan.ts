import type { TopicPartition } from '@naru/client';
import { groupBy } from '@naru/runtime';
import { CommandError } from '../command.ts';
import { readTextFile } from '../text-file.ts';

export interface NewOffset extends TopicPartition {
  readonly offset: bigint;
}

/**
 * Prints the CSV of `--export`, with a first column for the group if `hasGroups`. Like Kafka's, it ends with an empty
 * line.
 */
export function exportOffsets(table: readonly [group: string, offset: NewOffset][], hasGroups: boolean): void {
  const quoted = (text: string): string => `"${text.replaceAll('"', '""')}"`;
  for (const [group, { topic, partition, offset }] of table) {
    const first = hasGroups ? [quoted(group)] : [];
    process.stdout.write(`${[...first, quoted(topic), partition, offset].join(',')}\n`);
  }
  process.stdout.write('\n');
}

/**
 * Reads a file of `--export`, and returns a look-up of the offsets of a group. A line is
 * `group,topic,partition,offset`, or `topic,partition,offset` for every group.
 */
export function readOffsets(file: string): (groupId: string) => NewOffset[] {
  const lines = readTextFile(file).split(/\r\n|\r|\n/);
  // Spreadsheets may write the separator into a first line: `sep=;`.
  const declared = /^"?sep=([,;\t])"?$/i.exec(lines[0] ?? '')?.[1];
  if (declared !== undefined) lines[0] = '';
  const separator = declared ?? separatorOf(lines);
  const entries: { line: number; group: string | undefined; offset: NewOffset }[] = [];
  for (const [i, line] of lines.entries()) {
    const cells = cellsOf(line, separator);
    if (cells.length === 0) continue;
    const group = cells.length === 4 ? cells.shift() : undefined;
    const [topic = '', partition = '', offset = ''] = cells;
    if (cells.length !== 3 || topic === '' || !/^\d+$/.test(partition) || !/^\d+$/.test(offset)) {
      throw new CommandError(`${file}:${i + 1}: not of the form topic,partition,offset: ${JSON.stringify(line)}`);
    }
    entries.push({ line: i, group, offset: { topic, partition: Number(partition), offset: BigInt(offset) } });
  }
  const byGroup = groupBy(entries, ({ group }) => group);
  return (groupId) =>
    [...(byGroup.get(undefined) ?? []), ...(byGroup.get(groupId) ?? [])]
      .sort((a, b) => a.line - b.line)
      .map(({ offset }) => offset);
}

/** Finds the separator by the first line. It depends on the locale of the spreadsheet program. */
function separatorOf(lines: readonly string[]): string {
  const first = lines.find((line) => line.trim() !== '') ?? '';
  return [',', ';', '\t'].find((separator) => [3, 4].includes(cellsOf(first, separator).length)) ?? ',';
}

/** Splits a line of CSV. A quoted cell may contain separators, and quotes that are doubled. */
function cellsOf(line: string, separator: string): string[] {
  const cells = line.matchAll(
    new RegExp(`(?:^|${separator}) *(?:"((?:[^"]|"")*)" *(?=${separator}|$)|([^${separator}]*))`, 'g'),
  );
  const texts = Array.from(cells, ([, quoted, plain = '']) => quoted?.replaceAll('""', '"') ?? plain.trim());
  // Spreadsheets may add empty cells at the end of a line.
  return texts.slice(0, texts.findLastIndex((text) => text !== '') + 1);
}
