import { appendFileSync, copyFileSync, mkdtempSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createNodeRuntime } from '@naru/runtime/node';
import fc from 'fast-check';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { SourceConnector } from '../../api/connector.ts';
import type { SourceFields, SourceRecord } from '../../api/record.ts';
import type { Gap } from '../../api/warnings.ts';
import { taskClock } from '../../tasks/task-clock.ts';
import { DirectorySource } from './directory-source.ts';
import { FileStreamSource } from './file-source.ts';

let directory: string;
let file: string;
const stored = new Map<unknown, SourceFields | undefined>();
const reported: string[] = [];
const gaps: string[] = [];
/** With other settings, errors are tolerated. */
const strict = { 'errors.tolerance': 'none' };

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'naru-files-'));
  file = join(directory, 'app.log');
  stored.clear();
  reported.length = 0;
  gaps.length = 0;
  return () => rmSync(directory, { recursive: true });
});

/** Starts a source at the stored offsets. The result reads until it has a number of values, and stores offsets. */
function start(connector: SourceConnector, settings: object = {}): (count: number) => Promise<unknown[]> {
  const defaults = Object.fromEntries(Object.entries(connector.config).map(([key, one]) => [key, one.default]));
  const context = {
    config: { ...defaults, file, 'input.path': directory, 'poll.interval.ms': 1, ...settings },
    offsets: { get: ({ filename }: SourceFields) => stored.get(filename) },
    errors: {
      report(error: Error) {
        if (settings === strict) throw error;
        reported.push(error.message.replace(`${directory}/`, ''));
      },
    },
    clock: taskClock(createNodeRuntime(), new AbortController().signal),
    warnings: {
      reportGap: ({ id, place }: Gap) => gaps.push(`${id} ${place.replace(`${directory}/`, '')}`),
      clearGap() {},
    },
    requestCommit() {},
    log: { info() {}, warn() {} },
  };
  const polls = connector.read(context as never)[Symbol.asyncIterator]();
  onTestFinished(async () => void (await polls.return?.()));
  return async (count) => {
    const values: unknown[] = [];
    do {
      for (const { partition, offset, value } of [(await polls.next()).value].flat() as SourceRecord[]) {
        stored.set(partition?.filename, offset ?? undefined);
        if (value !== undefined) values.push(value);
      }
    } while (values.length < count);
    return values;
  };
}

describe('FileStreamSource', () => {
  const rotate = (move: (from: string, to: string) => void) => () => {
    appendFileSync(file, 'rest\nlast');
    move(file, `${file}.1`);
    writeFileSync(file, 'a longer line\n');
  };
  const rotateTwice = (): void => {
    utimesSync(file, 1, 1);
    renameSync(file, `${file}.2`);
    writeFileSync(`${file}.1`, 'middle\n');
    writeFileSync(join(directory, 'app-2.log'), 'foreign\n');
    writeFileSync(file, 'new\n');
  };
  const replace = (text: string) => () => {
    writeFileSync(`${file}.tmp`, text);
    renameSync(`${file}.tmp`, file);
  };

  describe.each(['running', 'stopped'])('while it is %s', (state) => {
    it.each<[string, () => void, string[]]>([
      ['grows', () => appendFileSync(file, 'three\n'), ['three']],
      ['is renamed', rotate(renameSync), ['rest', 'last', 'a longer line']],
      ['is copied and truncated', rotate(copyFileSync), ['rest', 'last', 'a longer line']],
      ['is rotated twice', rotateTwice, ['middle', 'new']],
      ['is truncated', () => writeFileSync(file, 'x\n'), ['x']],
      ['is overwritten with the same size', () => writeFileSync(file, 'ONE\nTWO\n'), ['ONE', 'TWO']],
      ['is replaced', replace('a longer line\n'), ['a longer line']],
      ['is extended by an editor', replace('one\ntwo\nthree\n'), ['three']],
    ])('follows a file that %s', async (_, change, expected) => {
      writeFileSync(file, 'one\ntwo\n');
      const settings = { 'file.complete.ms': 0 };
      const read = start(FileStreamSource, settings);
      expect(await read(2)).toEqual(['one', 'two']);
      change();
      expect(await (state === 'running' ? read : start(FileStreamSource, settings))(expected.length)).toEqual(expected);
    });
  });

  it("continues at Java's offset, waits for a line break, and reports a long line", async () => {
    writeFileSync(file, 'one\ntwo\r\nthr');
    stored.set(file, { position: 4 });
    const read = start(FileStreamSource, { 'line.max.bytes': 5 });
    expect(await read(1)).toEqual(['two']);
    appendFileSync(file, 'ee\ntoo long\n\n');
    expect(await read(2)).toEqual(['three', '']);
    expect(reported).toEqual([
      expect.stringContaining("app.log, the line before byte 24: it exceeds 'line.max.bytes'"),
    ]);
  });

  it('refuses a directory', async () => {
    await expect(start(FileStreamSource, { file: directory })(1)).rejects.toThrow('use DirectorySource');
  });
});

describe('DirectorySource', () => {
  const append = (name: string, text: string | Buffer): void => appendFileSync(join(directory, name), text);

  it('reads files by name, and names the lines that it cannot read', async () => {
    append('.hidden.csv', 'id\n0\n');
    append('a.CSV', '\ufeffid;name\r\n1;"x\r\ny"\r\n2\r\n3;\r\n4;"open\r\n5;z');
    append('b.csv', Buffer.from('größe\n1\n', 'latin1'));
    append('c.jsonl', '{"id":9007199254740993}\n\n{\n[6]');
    const values = await start(DirectorySource, { 'file.complete.ms': 0 })(4);
    expect(values).toEqual([{ id: '1', name: 'x\r\ny' }, { id: '3', name: null }, { id: 9007199254740993n }, [6]]);
    expect(reported).toEqual([
      expect.stringContaining('a.CSV, line 4: the row has'),
      'a.CSV, lines 6 to 7: a quotation mark is not closed',
      expect.stringMatching(/b.csv, line 1: .*'encoding'.*no row/),
      expect.stringContaining('c.jsonl, line 3: the text is not valid JSON'),
    ]);
    expect(gaps).toHaveLength(4);
    expect(gaps[2]).toBe('skipped-line b.csv, line 1; no row of the file can be read');
  });

  it.each([
    ['a.json', '[\n  {"id": 1},\n  {"id": 2}\n]\n', 'each line must be a whole JSON value'],
    ['a.json', '\n[{"id": 1},\n{"id": 2}\n]\n', 'each line must be a whole JSON value'],
    ['a.csv', '# Prices\n# of today\nid,price\n1,2\n', 'set csv.skip.lines=2'],
    ['a.csv', '# Prices, net\n# Seoul, today\nid,price\n1,2\n', 'set csv.skip.lines=2'],
    ['a.csv', 'Prices\nof today\n\nid;price\n1;2\n', 'set csv.skip.lines=3'],
  ])('makes no record of the lines of %s with %j', async (name, text, advice) => {
    append(name, text);
    append('z.csv', '#,colour\n#1,red\n');
    expect(await start(DirectorySource)(1)).toEqual([{ '#': '#1', colour: 'red' }]);
    expect(reported).toEqual([expect.stringContaining(advice)]);
  });

  // The file systems of macOS refuse such names.
  it.skipIf(process.platform !== 'linux')('reads files whose names are not UTF-8', async () => {
    for (const name of ['M\xe4rz', 'M\xf6rz', 'Mai'])
      writeFileSync(
        Buffer.concat([Buffer.from(directory), Buffer.from(`/${name}.csv`, 'latin1')]),
        `id\n${name}\n`.replace(/[^ -~\n]/, '?'),
      );
    expect(await start(DirectorySource)(3)).toEqual([{ id: 'M?rz' }, { id: 'M?rz' }, { id: 'Mai' }]);
    expect([...stored.keys()]).toEqual(['M%e4rz.csv', 'M%f6rz.csv', 'Mai.csv'].map((name) => join(directory, name)));
  });

  it('reports a file that is deleted before its last line is complete', async () => {
    append('a.csv', 'id\n1\n2');
    append('b.csv', 'id\n3\n');
    const read = start(DirectorySource, { 'file.complete.ms': 600_000 });
    await read(2);
    for (const name of ['a.csv', 'b.csv']) rmSync(join(directory, name));
    while ([...stored.values()].some((offset) => offset !== undefined)) await read(0);
    expect(gaps).toEqual(['deleted-file a.csv from byte 5']);
  });

  it('stops at a line that has become longer after it was sent', async () => {
    append('a.csv', 'id,amount\n1,5\n2,10');
    await start(DirectorySource, { 'file.complete.ms': 0 })(2);
    append('a.csv', '00\n3,75\n');
    await expect(start(DirectorySource, strict)(1)).rejects.toThrow(/a.csv, line 3: .* byte 18, .* is wrong/);
    expect(await start(DirectorySource)(2)).toEqual([
      { id: '2', amount: '1000' },
      { id: '3', amount: '75' },
    ]);
    expect(gaps).toEqual(['split-line a.csv, line 3']);
  });

  it('sends no part of a quoted field that spans lines between tabs, until csv.quotes allows it', async () => {
    append('a.tsv', 'id\tnote\n1\tx\n2\t"y\nz"\n');
    await expect(start(DirectorySource, strict)(2)).rejects.toThrow('csv.quotes=multiline');
    expect(await start(DirectorySource, { 'csv.quotes': 'multiline' })(1)).toEqual([{ id: '2', note: 'y\nz' }]);
  });

  it('continues in a growing file after a restart, and forgets a deleted file', async () => {
    const patient = { 'file.complete.ms': 600_000 };
    append('a.csv', 'id\n1\n2');
    expect(await start(DirectorySource, patient)(1)).toEqual([{ id: '1' }]);
    append('a.csv', '2\n');
    const read = start(DirectorySource, patient);
    expect(await read(1)).toEqual([{ id: '22' }]);
    writeFileSync(join(directory, 'a.csv'), 'other\n333\n');
    expect(await read(1)).toEqual([{ other: '333' }]);
    rmSync(join(directory, 'a.csv'));
    await read(0);
    expect([...stored.values()]).toEqual([undefined]);
  });
});

describe.each([
  ['DirectorySource', DirectorySource, 1],
  ['FileStreamSource', FileStreamSource, 0],
] as const)('%s and the next export of a file', (_, connector, headers) => {
  const before = ['id,price', ...Array.from({ length: 2_000 }, (_, i) => `${1_000 + i},10`)];
  const textOf = (value: unknown): string => (headers === 0 ? String(value) : Object.values(value as object).join());

  async function check(from: number, price: string, state: string): Promise<void> {
    file = join(directory, 'p.csv');
    stored.clear();
    writeFileSync(file, `${before.join('\n')}\n`);
    const read = start(connector);
    await read(before.length - headers);
    const after = before.map((row, i) => (i >= from && i < from + 10 ? row.replace(/10$/, price) : row));
    after.push('3000,5', '3001,5');
    writeFileSync(state === 'overwritten' ? file : `${file}.tmp`, `${after.join('\n')}\n`);
    if (state !== 'overwritten') renameSync(`${file}.tmp`, file);
    if (state === 'upgraded') {
      const { __crc, ...former } = stored.get(file) as SourceFields;
      stored.set(file, former);
    }
    const next = ['stopped', 'upgraded'].includes(state) ? start(connector) : read;
    const rows: string[] = [];
    while (!rows.at(-1)?.endsWith('1,5')) rows.push(...(await next(1)).map(textOf));
    expect(rows.join(' ')).toBe(after.slice(price === '10' ? before.length : headers).join(' '));
  }

  it('reads it again if and only if it differs before the offset', async () => {
    const states = fc.constantFrom('overwritten', 'renamed', 'stopped');
    const changes = fc.asyncProperty(
      fc.noBias(fc.integer({ min: 1, max: 2_000 })),
      fc.constantFrom('9', '10', '11', '100'),
      states,
      check,
    );
    const numRuns = Number(process.env.NARU_FILE_CHANGES ?? 30);
    await fc.assert(changes, { seed: 1, numRuns, examples: [[1_991, '9', 'renamed']] });
  });

  it.each(['9', '10'])('applies an offset without a checksum to the price %s', (price) =>
    check(1_991, price, 'upgraded'),
  );
});
