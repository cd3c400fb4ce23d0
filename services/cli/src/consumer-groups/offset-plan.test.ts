import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readOffsets } from './offset-plan.ts';

const folder = mkdtempSync(join(tmpdir(), 'naru-plan-'));
afterAll(() => rmSync(folder, { recursive: true }));

const read = (content: string | Uint8Array, group = 'g'): string[] => {
  const file = join(folder, 'plan.csv');
  writeFileSync(file, content);
  return readOffsets(file)(group).map(({ topic, partition, offset }) => `${topic}-${partition}:${offset}`);
};

test('reads a file of --export with one group, and with several', () => {
  expect(read('"t",0,5\n"t",1,12\n\n')).toEqual(['t-0:5', 't-1:12']);
  const several = '"a,b ""c""","t",0,5\n"g","t",0,7\n';
  expect(read(several)).toEqual(['t-0:7']);
  expect(read(several, 'a,b "c"')).toEqual(['t-0:5']);
});

test('reads a file that a spreadsheet program has saved', () => {
  const plan = ['t-0:5', 't-1:12'];
  expect(read('t;0;5\r\nt;1;12\r\n')).toEqual(plan);
  expect(read('\ufefft\t0\t5\r\nt\t1\t12')).toEqual(plan);
  expect(read(Buffer.from('\ufefft,0,5\r\nt,1,12\r\n', 'utf16le'))).toEqual(plan);
  expect(read('sep=;\nt;0;5;;\n;;;;\nt;1;12;;\n')).toEqual(plan);
});

test('the error for a malformed line has its number and its text', () => {
  expect(() => read('t,0,5\nt,1,1.2E+10\n')).toThrow(
    'plan.csv:2: not of the form topic,partition,offset: "t,1,1.2E+10"',
  );
  expect(() => read('t,0\n')).toThrow('plan.csv:1');
});
