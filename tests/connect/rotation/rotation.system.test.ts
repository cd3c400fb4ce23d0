import { beforeAll, expect, test } from 'vitest';
import { installTimeoutMs, obtainProgram } from '../harness/programs.ts';
import { loadFileSource } from './driven-source.ts';
import { runSchedule } from './schedule.ts';

let logrotate: string;
beforeAll(async () => {
  logrotate = await obtainProgram('logrotate', { debian: 'logrotate' });
}, installTimeoutMs);

// The further seeds have a backlog in the old file, a backup beside a compressed copy, and a header-only successor.
const seeds = [...Array.from({ length: 40 }, (_, index) => index + 1), 44, 2_006, 2_044];

test.each(seeds)('FileStreamSource passes schedule %i', async (seed) => {
  const { violations, transcript } = await runSchedule(seed, await loadFileSource(), logrotate);
  expect(violations, [violations[0], ...transcript].join('\n')).toEqual([]);
});
