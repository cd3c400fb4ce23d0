// Prints the median milliseconds of a 4 KiB append with a sync. As a program, it can run on the model of a disk.
import { fdatasyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { guardRun } from '../../tests/harness/guardian/run.ts';
import { median } from '../report.ts';

guardRun();

const directory = mkdtempSync(join(tmpdir(), 'naru-sync-'));
const file = openSync(join(directory, 'file'), 'w');
const page = Buffer.alloc(4_096, 1);
const durations = Array.from({ length: 200 }, () => {
  const startMs = performance.now();
  writeSync(file, page);
  fdatasyncSync(file);
  return performance.now() - startMs;
});
rmSync(directory, { recursive: true });
process.stdout.write(`${median(durations)}\n`);
