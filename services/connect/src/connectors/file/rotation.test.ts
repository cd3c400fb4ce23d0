// Cases that the schedules of `npm run sim:rotation` do not generate.
import * as fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { SourceFields, SourceRecord } from '../../api/record.ts';
import type { Gap } from '../../api/warnings.ts';
import { FileStreamSource } from './file-source.ts';
import { type FileStats, statsOf } from './file-stats.ts';
import { decodeLedger, type Entry, encodeLedger, hasIdentityOf, newEntry } from './ledger.ts';

let directory: string;
let offset: SourceFields | undefined;
let gaps: string[];
let settings: object;
let values: unknown[];
let onPoll: (() => unknown) | undefined;

beforeEach(() => {
  directory = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'naru-files-')));
  [offset, gaps, onPoll, settings] = [undefined, [], undefined, {}];
  return () => fs.rmSync(directory, { recursive: true });
});

const tolerant = { 'errors.tolerance': 'all' };
const at = (name: string): string => join(directory, name);
const append = (name: string, text: string | Buffer): void => fs.appendFileSync(at(name), text);
const rename = (from: string, to: string): void => fs.renameSync(at(from), at(to));
const numbers = (count: number): string[] => Array.from({ length: count }, (_, index) => `${index}`);

/** Starts a task, and returns its values. Whenever it sleeps, the next change happens, a time passes, or both. */
async function run(...changes: (number | (() => unknown))[]): Promise<unknown[]> {
  const defaults = Object.entries(FileStreamSource.config).map(([key, one]) => [key, one.default]);
  const end = new Error('the test has ended');
  let nowMs = 0;
  const sleep = async (): Promise<void> => {
    const change = changes.shift();
    if (change === undefined) throw end;
    nowMs += Number(typeof change === 'number' ? change : (change() ?? 0));
  };
  const context = {
    config: { ...Object.fromEntries(defaults), file: at('app.log'), ...settings },
    errors: {
      report(error: Error) {
        if (settings !== tolerant) throw error;
      },
    },
    offsets: { get: () => offset },
    warnings: {
      reportGap: ({ id, place }: Gap) => gaps.push(`${id} ${place.replace(`${directory}/`, '')}`),
      clearGap: (id: string) => (gaps = gaps.filter((gap) => !gap.startsWith(id))),
    },
    clock: { wallMs: Date.now, monotonicMs: () => nowMs, sleep },
    log: { info() {}, warn() {} },
    requestCommit() {},
  };
  values = [];
  try {
    for await (const poll of FileStreamSource.read(context as never))
      for (const item of poll as SourceRecord[]) {
        onPoll?.();
        offset = item.offset;
        if (item.value !== undefined) values.push(item.value);
      }
  } catch (error) {
    if (error !== end) throw error;
  }
  return values;
}

function rotate(rest: string, next: string): () => void {
  return () => {
    append('app.log', rest);
    rename('app.log', 'app.log.1');
    append('app.log', next);
  };
}

it('reads more files than an offset can name, and keeps the offset small', async () => {
  await run();
  const day = (index: number): string => new Date(Date.UTC(2030, 0, 1 + index)).toISOString().slice(0, 10);
  for (const number of numbers(40)) append(`app-${day(Number(number))}.log`, `${number}\n`);
  // The files that one tick of the file system's clock has modified cannot be told apart by their time.
  for (const index of numbers(40).map(Number))
    fs.utimesSync(at(`app-${day(index)}.log`), 0, Date.now() / 1_000 - 200 + index);
  append('app.log', '40\n');
  expect(await run(300_000, 300_000)).toEqual(numbers(41));
  expect(JSON.stringify(offset).length).toBeLessThan(2_500);
  expect(await run(300_000)).toEqual([]);
  expect(gaps).toEqual([]);
});

it('reads neither old files nor neighbours, but what is appended to an old file', async () => {
  for (const number of numbers(30).reverse()) append(`app.log.${number}${Number(number) > 1 ? '.gz' : ''}`, 'old\n');
  for (const name of ['app-2.log', 'app.log.lock', 'app-error.log']) append(name, 'foreign\n');
  append('app.log', 'one\n');
  expect(await run()).toEqual(['one']);
  for (const name of ['app-2.log', 'app-3.log', 'app.log.lock', 'app-error.log']) append(name, 'foreign\n');
  append('app.log.1', 'late\n');
  expect(await run()).toEqual(['late']);
  expect(gaps).toEqual([]);
});

it('reads files such as app.1.log once the log has become one of them', async () => {
  append('app.log', 'one\n');
  await run();
  rename('app.log', 'app.2.log');
  append('app.1.log', 'two\n');
  append('app.log', 'three\n');
  expect(await run()).toEqual(['two', 'three']);
});

it('finds its file under a name without a number', async () => {
  append('app.log', 'one\n');
  await run();
  append('app.log', 'two\n');
  rename('app.log', 'app.log.previous');
  append('app.log', 'three\n');
  expect(await run()).toEqual(['two', 'three']);
  expect(gaps).toEqual([]);
});

it('reads the new file while the old one never stops growing', async () => {
  append('app.log', 'one\n');
  let late = 0;
  onPoll = () => late++ < 100 && fs.existsSync(at('app.log.1')) && append('app.log.1', 'late\n');
  expect((await run(rotate('two\n', 'new\n'))).slice(0, 3)).toEqual(['one', 'two', 'new']);
});

it('does not read a backup of the log', async () => {
  append('app.log', 'one\n');
  await run();
  await delay(20);
  fs.copyFileSync(at('app.log'), at('app.log.20300101'));
  append('app.log', 'two\n');
  fs.utimesSync(at('app.log'), 0, Date.now() / 1_000 + 1);
  expect(await run(rotate('', 'three\n'), 300_000)).toEqual(['two', 'three']);
  expect(await run()).toEqual([]);
});

it('waits for the rest of a line in a rotated file, and stops at a line that it has split', async () => {
  const late = (text: string) => () => append('app.log.1', text);
  append('app.log', 'one\n');
  const problem = /app.log.1 .* from byte 10: .* its record is wrong/;
  await expect(run(rotate('t', 'new\n'), 4_000, late('wo\nth'), 6_000, late('ree\n'))).rejects.toThrow(problem);
  expect(values).toEqual(['one', 'two', 'th', 'new']);
  await expect(run()).rejects.toThrow(problem);
  settings = tolerant;
  expect(await run()).toEqual(['ree']);
  expect(gaps).toEqual([expect.stringMatching(/^split-line app.log.1 .* from byte 10$/)]);
});

it('follows a rotated file for as long as the new one is empty', async () => {
  append('app.log', 'one\n');
  expect(await run(rotate('', ''), 900_000, 900_000, () => append('app.log.1', 'two\n'))).toEqual(['one', 'two']);
});

it('continues in a file that an editor deletes and writes again', async () => {
  append('app.log', 'one\n');
  const saving = [() => fs.rmSync(at('app.log')), 200, () => append('app.log', ''), 200];
  expect(await run(...saving, () => append('app.log', 'one\ntwo\n'))).toEqual(['one', 'two']);
  expect(gaps).toEqual([]);
});

it('reads a line that follows the quiet time at the next start', async () => {
  append('app.log', 'one\n');
  expect(await run(rotate('', 'two\n'), 300_000, () => append('app.log.1', 'late\n'))).toEqual(['one', 'two']);
  expect(await run()).toEqual(['late']);
});

it('stops at a file that it cannot read, until that is unpacked', async () => {
  append('app.log', 'zero\none\n');
  await run();
  fs.rmSync(at('app.log'));
  append('app.log.1.zst', 'packed');
  append('app.log', 'three\n');
  await expect(run()).rejects.toThrow('app.log.1.zst: it is not compressed with gzip');
  append('app.log.1', 'zero\none\ntwo\n');
  expect([await run(), gaps]).toEqual([['two', 'three'], []]);
});

it('skips the files that it cannot read with errors.tolerance=all, and names them once', async () => {
  settings = tolerant;
  append('app.log', 'one\n');
  await run();
  rename('app.log', 'app.log.3');
  append('app.log.2.gz', gzipSync('two\n').subarray(0, 12));
  append('app.log.1.zst', 'three\n');
  append('app.log', 'four\n');
  expect([await run(), await run()]).toEqual([['four'], []]);
  expect(gaps.sort()).toEqual([
    expect.stringMatching(/^unreadable-file app.log.1.zst: .*not compressed with gzip/),
    expect.stringMatching(/^unreadable-file app.log.2.gz .*unexpected end/),
  ]);
});

it('reads the lines of equal files', async () => {
  append('app.log', 'alive\n');
  await run();
  rename('app.log', 'app.log.2');
  append('app.log.1', 'alive\n');
  append('app.log', 'alive\nagain\n');
  const knowsBirths = Boolean((await statsOf(at('app.log')))?.birthtimeMs);
  expect(await run()).toEqual(knowsBirths ? ['alive', 'alive', 'again'] : ['alive', 'again']);
  expect(gaps).toEqual([]);
});

it('skips a hole that is longer than line.max.bytes, and stops at invalid bytes until it has their encoding', async () => {
  append('app.log', Buffer.concat([Buffer.alloc(3_000_000), Buffer.from('one\n\0two\nM\xe4rz\n\xff\n', 'latin1')]));
  await expect(run()).rejects.toThrow(/app.log, the line before byte 3000014: .*'encoding'/);
  expect(values).toEqual(['one', '\0two']);
  settings = { encoding: 'ISO-8859-1' };
  expect([await run(), gaps]).toEqual([['März', 'ÿ'], []]);
});

it.each([
  ['UTF-16LE', 'one'],
  ['UTF-16BE', 'one'],
  ['UTF-16LE', 'Привет'],
  ['UTF-16BE', 'Привет'],
])('stops at %s without a byte-order mark that begins with %s', async (encoding, first) => {
  const bytes = Buffer.from(`${first}\ntwo\n`, 'utf16le');
  append('app.log', encoding === 'UTF-16BE' ? bytes.swap16() : bytes);
  await expect(run()).rejects.toThrow("set 'encoding'");
  expect(values).toEqual([]);
  settings = { encoding };
  expect(await run()).toEqual([first, 'two']);
});

it('continues in UTF-16 at an offset that was stored with another encoding', async () => {
  append('app.log', Buffer.from('one\ntwo\n', 'utf16le'));
  offset = { position: 7 };
  await expect(run()).rejects.toThrow("set 'encoding'");
  settings = { encoding: 'UTF-16LE' };
  expect(await run()).toEqual(['two']);
});

it('continues in a copy of the directory, which has other inodes', async () => {
  append('app.log', 'one\ntwo\n');
  await run(rotate('', 'three\nfour\n'));
  for (const name of ['app.log', 'app.log.1']) {
    fs.copyFileSync(at(name), at('copy'));
    rename('copy', name);
  }
  append('app.log', 'five\n');
  expect(await run()).toEqual(['five']);
  expect(gaps).toEqual([]);
});

it('keeps its offset while the directory is empty, as before a volume is mounted', async () => {
  append('app.log', 'one\ntwo\n');
  await run();
  const away = `../${basename(directory)}.away`;
  rename('app.log', away);
  append(away, 'three\n');
  expect([await run(), await run(() => rename(away, 'app.log'))]).toEqual([[], ['three']]);
  expect(gaps).toEqual([]);
});

/** Writes a file in a later tick of the file system's clock. */
async function write(name: string, text: string | Buffer): Promise<void> {
  await delay(12);
  fs.mkdirSync(dirname(at(name)), { recursive: true });
  append(name, text);
}

it.each([
  ['app.log.Nov', 'app.log.Dec', 'app.log.Jan'],
  ['archive/31.01.2030.txt', 'archive/01.02.2030.txt', 'archive/02.02.2030.txt'],
  ['2030/01/31/app.log', '2030/02/01/app.log', '2030/02/02/app.log'],
])('finds its file as %s, and reads the newer files of that kind', async (first, second, third) => {
  await write(third.replace(/Jan|02(?=\.02|\/app)/, first.includes('Nov') ? 'Oct' : '07'), 'old\n');
  await write('app.log', 'one\n');
  await run();
  await write('app.log', 'two\n');
  fs.mkdirSync(dirname(at(first)), { recursive: true });
  rename('app.log', first);
  await write(second, 'three\n');
  for (const name of ['worker/app.log', 'worker/app.log.1', 'app-error.log', 'app2.log']) await write(name, 'other\n');
  await write(third, 'four\n');
  await write('app.log', 'five\n');
  expect([await run(), await run(), gaps]).toEqual([['two', 'three', 'four', 'five'], [], []]);
});

it.each([
  ['app\\.log\\.\\p{L}+', ['two', 'three']],
  ['none', ['three']],
])('stops at a file that may be the next one, until the pattern is %s', async (pattern, expected) => {
  await write('app.log', 'one\n');
  await run();
  rename('app.log', 'app.log.alpha');
  await write('app.log.beta', 'two\n');
  await write('app.log', 'three\n');
  await expect(run()).rejects.toThrow(/app.log.beta may have lines .*'rotate.file.pattern'/);
  settings = { 'rotate.file.pattern': pattern };
  expect(await run()).toEqual(expected);
});

it.each(['renamed', 'copied', 'compressed'])('takes backups for read when the log is %s', async (method) => {
  const lines = numbers(8).map((number) => `line ${number}`);
  await write('app.log', `${lines[0]}\n`);
  for (const day of [1, 2, 3]) {
    await write('app.log', `${lines[2 * day - 1]}\n${lines[2 * day]}\n`);
    await run();
    await write(`app.log.2030010${day}`, fs.readFileSync(at('app.log')));
  }
  await write('app.log', `${lines[7]}\n`);
  const bytes = fs.readFileSync(at('app.log'));
  if (method === 'renamed') rename('app.log', 'app.log.20300104');
  else if (method === 'copied') await write('app.log.20300104', bytes);
  else await write('app.log.1.gz', gzipSync(bytes));
  fs.writeFileSync(at('app.log'), 'new\n');
  expect([await run(300_000), await run(), gaps]).toEqual([['line 7', 'new'], [], []]);
});

/** Replaces the clock of the file system. Returns a function that writes a file at a second of the last hour. */
async function controlTimes(): Promise<(second: number, name: string, text: string) => void> {
  const startNs = BigInt(Date.now() - 3_600_000) * 1_000_000n;
  const times = new Map<bigint, Pick<fs.BigIntStats, 'birthtimeNs' | 'mtimeNs' | 'ctimeNs'>>();
  await using handle = await fs.promises.open(directory);
  for (const owner of [fs.promises, Object.getPrototypeOf(handle)]) {
    const { stat } = owner;
    owner.stat = async function (...given: unknown[]) {
      const stats = await stat.apply(this, given);
      return Object.assign(stats, times.get(stats.ino));
    };
    onTestFinished(() => {
      owner.stat = stat;
      syncBuiltinESMExports();
    });
  }
  syncBuiltinESMExports();
  return (second, name, text) => {
    const isNew = !fs.existsSync(at(name));
    append(name, text);
    const { ino } = fs.statSync(at(name), { bigint: true });
    const nowNs = startNs + BigInt(second * 1_000) * 1_000_000n;
    const birthtimeNs = (isNew ? undefined : times.get(ino)?.birthtimeNs) ?? nowNs;
    times.set(ino, { birthtimeNs, mtimeNs: nowNs, ctimeNs: nowNs });
  };
}

describe('files that a logger fills in one tick of the clock', () => {
  it.each([
    [0, 0, 0, 0],
    [0, 0, 0, 0.004],
    [0, 0.004, 0.004, 0.008],
    [0, 0.004, 0.004, 0.004],
  ])('are read in the order of their numbers (%d, %d, %d, %d)', async (...seconds) => {
    const writeAt = await controlTimes();
    writeAt(0, 'app.log', 'info: 0\n');
    expect(await run()).toEqual(['info: 0']);
    for (const number of [1, 2, 3]) writeAt(seconds[number] as number, `app${number}.log`, `info: ${number}\n`);
    expect([await run(6_000), await run(6_000), gaps]).toEqual([['info: 1', 'info: 2', 'info: 3'], [], []]);
  });
});

describe('a numbered file beside the log', () => {
  const full = `info: ${'x'.repeat(1_000)}`;
  const [belongs, none] = ['app\\d+\\.log', 'none'];
  const doubt = /app1.log may have lines of the log, because .*'rotate.file.pattern' .* or to 'none'/;
  let writeAt: Awaited<ReturnType<typeof controlTimes>>;

  beforeEach(async () => {
    writeAt = await controlTimes();
    writeAt(1, 'app.log', '');
    writeAt(10, 'app.log', `${full}\n`);
    expect(await run()).toEqual([full]);
  });

  function runWith(pattern: string): Promise<unknown[]> {
    settings = { 'rotate.file.pattern': pattern };
    return run(6_000, 300_000, 6_000);
  }

  async function expectStop(): Promise<void> {
    for (const _ of ['first start', 'restart']) await expect(run(6_000, 300_000)).rejects.toThrow(doubt);
  }

  it.each([
    ['is older', 0, 'info: other'],
    ['was written at the same time', 5, 'info: other'],
    ['was begun later and has other lines', 12, 'GET /'],
  ])('is another log if it %s, however long the log is idle', async (_, second, line) => {
    writeAt(second, 'app1.log', `${line}\n`);
    expect([await run(6_000, () => writeAt(900, 'app1.log', `${line}\n`), 900_000), gaps]).toEqual([[], []]);
  });

  it('is read if it was written between a file that is gone and the log', async () => {
    fs.rmSync(at('app.log'));
    writeAt(11, 'app1.log', 'two\n');
    writeAt(12, 'app.log', 'three\n');
    expect([await run(), gaps]).toEqual([['two', 'three'], [expect.stringContaining('missing-file')]]);
  });

  it('is read if it replaces the log at once', async () => {
    const replace = (): number => {
      writeAt(20, 'app.log', 'one\n');
      fs.rmSync(at('app.log'));
      writeAt(20, 'app1.log', 'two\n');
      return 2_000;
    };
    expect([await run(replace, 2_000), await run(6_000)]).toEqual([['one', 'two'], []]);
  });

  it.each([
    [belongs, ['two']],
    [none, []],
  ])('stops the task if it replaces the log later, until the pattern is %s', async (pattern, expected) => {
    writeAt(20, 'app1.log', 'two\n');
    fs.rmSync(at('app.log'));
    await expectStop();
    expect(await runWith(pattern)).toEqual(expected);
  });

  it('is read if it was begun at once and has similar lines', async () => {
    writeAt(10, 'app1.log', '');
    const next = () => writeAt(20, 'app1.log', 'info: two\n');
    expect([await run(6_000, next, 6_000, 300_000), gaps]).toEqual([['info: two'], []]);
  });

  describe('that was read', () => {
    const long = `info: ${'y'.repeat(5_000)}`;

    beforeEach(async () => {
      writeAt(10, 'app1.log', `${long}\n`);
      expect(await run(6_000)).toEqual([long]);
    });

    it('is left within two seconds of a line of the log, and the status names what was sent', async () => {
      const busy = [1, 2, 3, 4, 5].map((second) => () => {
        if (second === 1) writeAt(20, 'app.log', 'two\n');
        writeAt(20 + second, 'app1.log', `${second}\n`);
        return 1_000;
      });
      expect([await run(2_000, ...busy), await run(6_000)]).toEqual([['two', '1'], []]);
      expect(gaps).toEqual(['foreign-file app1.log, up to byte 5009']);
    });

    it('is left if the pattern is none', async () => {
      writeAt(20, 'app1.log', 'other\n');
      expect([await runWith(none), gaps]).toEqual([[], ['foreign-file app1.log, up to byte 5007']]);
    });

    it.each([
      [belongs, ['one', 'three']],
      [none, ['one']],
    ])('stops the task if the log is written after its successor, until the pattern is %s', async (pattern, lines) => {
      writeAt(10.5, 'app2.log', 'info: two\n');
      expect(await run(6_000)).toEqual(['info: two']);
      writeAt(20, 'app.log', 'one\n');
      writeAt(21, 'app2.log', 'three\n');
      await expectStop();
      expect([await runWith(pattern), await runWith(pattern)]).toEqual([lines, []]);
    });
  });

  describe.each([
    ['was begun at once but has other lines', 10, 'GET /', 'last', 0],
    ['has similar lines but was begun later', 12, 'info: two', 'info: last', 2],
  ])('that %s', (_, second, line, last, lag) => {
    beforeEach(async () => {
      writeAt(second, 'app1.log', `${line}\n`);
      expect(await run(6_000, 6_000, 300_000)).toEqual([]);
      expect(new Set(gaps)).toEqual(new Set(['doubtful-file app1.log']));
    });

    it.each([
      [belongs, [line, line]],
      [none, []],
    ])('stops the task if it keeps growing, until the pattern is %s', async (pattern, expected) => {
      writeAt(second + 5, 'app1.log', `${line}\n`);
      await expectStop();
      expect([await runWith(pattern), gaps]).toEqual([expected, []]);
    });

    it('stops the task if it has a successor with the same sign', async () => {
      writeAt(second + lag, 'app2.log', `${last}\n`);
      await expectStop();
      expect([await runWith(belongs), gaps]).toEqual([[line, last], []]);
    });

    it('does not stop the task if it has outgrown the log', async () => {
      writeAt(900, 'app1.log', `${line}\n`.repeat(500));
      expect(await run(6_000, 300_000)).toEqual([]);
    });

    it('is named in the status until the log is written again', async () => {
      const again = () => writeAt(20, 'app.log', 'three\n');
      const other = () => writeAt(900, 'app1.log', `${line}\n`);
      expect([await run(again, other, 6_000, 300_000), gaps]).toEqual([['three'], []]);
    });

    it('is read once it is as full as the log, and has a successor', async () => {
      writeAt(20, 'app1.log', `${full}\n`);
      writeAt(20, 'app2.log', 'last\n');
      expect([await run(6_000, 6_000), gaps]).toEqual([[line, full, 'last'], []]);
    });
  });
});

describe('on a network file system', () => {
  it('tells inodes apart that are equal as numbers, and accepts one that was stored as a number', async () => {
    const stats = { ...((await statsOf(directory)) as FileStats), ino: 2n ** 57n + 1n };
    const log = newEntry(at('app.log'), stats);
    const __files = encodeLedger({ sinceMs: 0, rotated: [], log }, log, log.path);
    const restored = (text: string): Entry => decodeLedger({ position: 0, __files: text }, log.path)?.log as Entry;
    expect(hasIdentityOf(restored(__files), stats)).toBe(true);
    expect(hasIdentityOf(restored(__files), { ...stats, ino: stats.ino + 1n })).toBe(false);
    expect(hasIdentityOf(restored(__files.replace(`"${stats.ino}"`, `${Number(stats.ino)}`)), stats)).toBe(true);
    expect(stats.mtimeMs).toBe(fs.statSync(directory).mtimeMs);
  });

  it('continues in the copy of an open file that another host has deleted', async () => {
    append('app.log', 'zero\none\n');
    await using handle = await fs.promises.open(at('app.log'));
    const prototype = Object.getPrototypeOf(handle);
    for (const method of ['stat', 'read']) {
      const original = prototype[method];
      const spy = vi.spyOn(prototype, method).mockImplementation(async function (this: typeof handle, ...given) {
        if (fs.fstatSync(this.fd).nlink === 0) throw Object.assign(new Error('stale'), { code: 'ESTALE' });
        return await original.apply(this, given);
      });
      onTestFinished(() => spy.mockRestore());
    }
    const compress = (): void => {
      append('app.log.1.gz', gzipSync('zero\none\ntwo\n'));
      fs.rmSync(at('app.log'));
      append('app.log', 'three\n');
    };
    expect([await run(compress), gaps]).toEqual([['zero', 'one', 'two', 'three'], []]);
  });
});
