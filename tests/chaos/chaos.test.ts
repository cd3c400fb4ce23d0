import { mkdtempSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { lastingPath } from '../harness/guardian/run.ts';
import { type Cell, cells, smokeCells } from './cells.ts';
import { CellRun } from './run/cell-run.ts';
import { type Host, missing, networkFor, probeHost } from './run/host.ts';
import { summaryLine } from './run/result.ts';

test('there are at least 40 cells with unique names, and the smoke profile contains only existing ones', () => {
  const names = cells.map((cell) => cell.name);
  expect(new Set(names).size).toBe(names.length);
  expect(names.length).toBeGreaterThanOrEqual(40);
  expect(smokeCells.filter((name) => !names.includes(name))).toEqual([]);
});

test('only controls combine flush.before.ack=false with a fault that loses page caches', () => {
  const requested = cells.filter((cell) => !cell.workload.flushBeforeAck && cell.fault.losesPageCache);
  expect(requested).toEqual(cells.filter((cell) => cell.mustLose));
});

describe('real processes under faults', () => {
  let host: Host;

  beforeAll(() => {
    host = probeHost(undefined);
  });

  afterAll(() => {
    host?.close();
  });

  test.for(['steady/kill-leader', 'steady/power-loss-everything', 'light/bad-hosts-in-turn'])(
    '%s: C1–C13, L1–L7, R10, R11, writes resume in time',
    { timeout: 600_000 },
    async (name, { skip }) => {
      const cell = cells.find((one) => one.name === name) as Cell;
      skip(missing(cell, host) !== undefined, missing(cell, host));
      const { network, release } = await networkFor(cell, host);
      const directory = mkdtempSync(lastingPath('naru-chaos-test-'));
      const run = new CellRun({
        cell,
        network,
        directory,
        seed: 1,
        faultMs: 4_000,
        shim: host.shim,
        library: '',
      });
      try {
        const result = await run.run();
        expect(result.violations, `${summaryLine(result)}, kept in ${directory}`).toEqual([]);
      } finally {
        await run.close();
        release();
      }
    },
  );
});
