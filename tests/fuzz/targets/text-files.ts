import assert from 'node:assert';
import { DataError } from '../../../services/connect/src/api/errors.ts';
import { CsvParser } from '../../../services/connect/src/connectors/file/csv.ts';
import { type Line, LineSplitter } from '../../../services/connect/src/connectors/file/lines.ts';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

const text = { encoding: 'UTF-8', 'line.max.bytes': 64 } as const;

/** The files that Connect's sources read. Their lines must not depend on how the bytes arrive. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: [...textSeeds('a,b\n1,"x\n""y"""\n', '\ufeffsep=;\r\na;b\r\nä;'), Buffer.from('\ufeffa\tb\r1\t2', 'utf16le')],
  check: (input) => {
    const linesOf = (...chunks: Buffer[]) => {
      const splitter = new LineSplitter(text);
      return ([] as Line[]).concat(...chunks.map((chunk) => splitter.push(chunk)), splitter.end());
    };
    const lines = linesOf(input);
    const inHalves = linesOf(input.subarray(0, input.length / 2), input.subarray(input.length / 2));
    assert.strictEqual(inHalves.length, lines.length);
    // A deep comparison of many short lines would take longer than the decoder, and count against its time.
    lines.forEach((line, index) => {
      let field: keyof Line;
      for (field in line) if (inHalves[index]![field] !== line[field]) assert.deepStrictEqual(inHalves[index], line);
    });
    const csv = new CsvParser({
      ...text,
      'csv.delimiter': 'auto',
      'csv.quotes': 'auto',
      'csv.columns': [],
      'csv.skip.lines': 0,
    });
    return decoded(() => lines.map((line) => csv.parse(line.text ?? '', line.ending)), DataError) !== undefined;
  },
};
