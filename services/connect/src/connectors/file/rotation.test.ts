// Cases that the schedules of `npm run sim:rotation` do not generate.
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { beforeEach, expect, it } from 'vitest';
import type { SourceFields, SourceRecord } from '../../api/record.ts';
import type { Gap } from '../../api/warnings.ts';
import { FileStreamSource } from './file-source.ts';
import { birthOf } from './rotated-files.ts';

let directory: string;
let offset: SourceFields | undefined;
let gaps: string[];
let onPoll: (() => unknown) | undefined;

beforeEach(() => {
  directory = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'naru-files-')));
  [offset, gaps, onPoll] = [undefined, [], undefined];
  return () => fs.rmSync(directory, { recursive: true });
});

const at = (name: string): string => join(directory, name);
const append = (name: string, text: string | Buffer): void => fs.appendFileSync(at(name), text);
const rename = (from: string, to: string): void => fs.renameSync(at(from), at(to));
const numbers = (count: number): string[] => Array.from({ length: count }, (_, index) => `${index}`);

/** Starts a task, and returns its values. Whenever it sleeps, the next change happens or the given time passes. */
async function run(...changes: (number | (() => void))[]): Promise<unknown[]> {
  const defaults = Object.entries(FileStreamSource.config).map(([key, one]) => [key, one.default]);
  const end = new Error('the test has ended');
  let nowMs = 0;
  const sleep = async (): Promise<void> => {
    const change = changes.shift();
    if (change === undefined) throw end;
    if (typeof change === 'number') nowMs += change;
    else change();
  };
  const context = {
    config: { ...Object.fromEntries(defaults), file: at('app.log') },
    offsets: { get: () => offset },
    warnings: { reportGap: ({ id, place }: Gap) => gaps.push(`${id} ${place.replace(`${directory}/`, '')}`) },
    clock: { wallMs: Date.now, monotonicMs: () => nowMs, sleep },
    log: { info() {}, warn() {} },
    requestCommit() {},
  };
  const values = [];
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

it('waits for the rest of a line in a rotated file, and reports a line that it has split', async () => {
  const late = (text: string) => () => append('app.log.1', text);
  append('app.log', 'one\n');
  const values = await run(rotate('t', 'new\n'), 4_000, late('wo\nth'), 6_000, late('ree\n'));
  expect(values).toEqual(['one', 'two', 'th', 'new', 'ree']);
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

it('names the files that it cannot read, once', async () => {
  append('app.log', 'one\n');
  await run();
  rename('app.log', 'app.log.3');
  append('app.log.2.gz', gzipSync('two\n').subarray(0, 12));
  append('app.log.1.zst', 'three\n');
  append('app.log', 'four\n');
  expect([await run(), await run()]).toEqual([['four'], []]);
  expect(gaps.sort()).toEqual([
    expect.stringMatching(/^unreadable-file app.log.1.zst .*not compressed with gzip/),
    expect.stringMatching(/^unreadable-file app.log.2.gz .*unexpected end/),
  ]);
});

it('reads the lines of equal files', async () => {
  append('app.log', 'alive\n');
  await run();
  rename('app.log', 'app.log.2');
  append('app.log.1', 'alive\n');
  append('app.log', 'alive\nagain\n');
  const knowsBirths = birthOf(fs.statSync(at('app.log'))) > 0;
  expect(await run()).toEqual(knowsBirths ? ['alive', 'alive', 'again'] : ['alive', 'again']);
  expect(gaps).toEqual([]);
});

it('skips a hole that is longer than line.max.bytes, and reports invalid bytes', async () => {
  append('app.log', Buffer.concat([Buffer.alloc(3_000_000), Buffer.from('one\n\0two\nM\xe4rz\n\xff\n', 'latin1')]));
  expect(await run()).toEqual(['one', '\0two', 'M\ufffdrz', '\ufffd']);
  expect(gaps).toEqual(['invalid-bytes app.log, first in the line before byte 3000014']);
  append('app.log', 'more\n');
  expect(await run()).toEqual(['more']);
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
  rename('app.log', 'away');
  append('away', 'three\n');
  expect([await run(), await run(() => rename('away', 'app.log'))]).toEqual([[], ['three']]);
  expect(gaps).toEqual([]);
});
