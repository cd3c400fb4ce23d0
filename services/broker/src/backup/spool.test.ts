import { randomBytes } from 'node:crypto';
import { silentLogger } from '@naru/observability';
import { wholeBody } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test, vi } from 'vitest';
import { Spool } from './spool.ts';

const chunkBytes = 2 ** 19;

test.each([
  { room: 100, onDisk: 3 },
  { room: 1.5, onDisk: 1 },
  { room: 0, onDisk: 0 },
])('with room for $room chunks, a spool writes $onDisk of 7 to a file without a name', async ({ room, onDisk }) => {
  const sim = createSimulation({ seed: 1 });
  const { runtime, disk } = sim.addNode('broker');
  await sim.complete(runtime.disk.makeDirectory('/data'));
  disk.tree.setFreeBytes(room * chunkBytes);
  const open = vi.spyOn(runtime.disk, 'openNow');
  const spool = new Spool({ runtime, logger: silentLogger, path: '/data/spool' });
  const chunks = Array.from({ length: 7 }, () => randomBytes(chunkBytes));
  for (const chunk of chunks) spool.append(chunk);
  await sim.runFor(1_000);
  expect(await sim.complete(runtime.disk.list('/data'))).toEqual([]);
  expect((open.mock.results[0]?.value.size ?? 0) / chunkBytes).toBeCloseTo(onDisk);
  expect((await sim.complete(wholeBody(spool))).equals(Buffer.concat(chunks))).toBe(true);
});
