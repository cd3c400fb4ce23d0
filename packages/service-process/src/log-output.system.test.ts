import { execFileSync } from 'node:child_process';
import { closeSync, constants, existsSync, mkdtempSync, openSync, readFileSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, onTestFinished, test } from 'vitest';
import { LogOutput } from './log-output.ts';

function stage() {
  const folder = mkdtempSync(join(tmpdir(), 'naru-log-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const simulation = createSimulation({ seed: 1 });
  return { folder, simulation, timers: simulation.addNode('node').runtime.timers };
}

/** Longer than an atomic pipe write, so that some lines are written in parts. */
const lineOf = (index: number): string => `${String(index).padEnd(9_999, '.')}\n`;

test('each line is in the file when write returns', () => {
  const { folder, timers } = stage();
  const path = join(folder, 'logs', 'node.log');
  const output = new LogOutput(path, timers);
  output.write('one\n');
  expect(readFileSync(path, 'utf8')).toBe('one\n');
  output.close();
});

test('a file that can never be opened is an error at the start', () => {
  const { folder, timers } = stage();
  expect(() => new LogOutput(folder, timers)).toThrow('EISDIR');
});

test.skipIf(!existsSync('/dev/full'))('on a full disk, a mebibyte of lines waits and the rest is counted', () => {
  const output = new LogOutput('/dev/full', stage().timers);
  for (let index = 0; index < 300; index++) output.write(lineOf(index));
  expect(output.lostCount).toBe(300 - 105);
  output.close();
});

test('when space is available again, the buffered lines are written whole and in order, and the loss is reported', async () => {
  const { folder, simulation, timers } = stage();
  execFileSync('mkfifo', [join(folder, 'pipe')]);
  const pipe = openSync(join(folder, 'pipe'), constants.O_RDWR | constants.O_NONBLOCK);
  onTestFinished(() => closeSync(pipe));
  const output = new LogOutput(pipe, timers);
  const losses: unknown[] = [];
  output.onRecovery = (lost) => losses.push(lost);
  for (let index = 0; index < 300; index++) output.write(lineOf(index));
  const expected = Array.from({ length: 300 - output.lostCount }, (_, index) => lineOf(index)).join('');
  const buffer = Buffer.alloc(1_048_576);
  let read = '';
  while (read.length < expected.length) {
    read += buffer.toString('utf8', 0, readSync(pipe, buffer));
    await simulation.runFor(1_000);
  }
  expect(read).toBe(expected);
  expect(losses).toEqual([{ lines: output.lostCount, cause: expect.stringContaining('EAGAIN') }]);
});
