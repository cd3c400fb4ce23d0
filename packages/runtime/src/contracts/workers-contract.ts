import { describe, expect } from 'vitest';
import { laneTasksMax, TaskMemory, workersOf } from '../workers/index.ts';
import { inWorld } from './in-world.ts';
import { append, fail, sort } from './sample-tasks.ts';
import type { MakeWorld } from './world.ts';

function memoryWith(...bytes: readonly number[]): TaskMemory {
  const memory = new TaskMemory();
  memory.reserve(bytes.length).set(bytes);
  return memory;
}

/** The behaviour that every implementation of `Workers` must have. */
export function workersContract(make: MakeWorld): void {
  const it = inWorld(make);

  describe('workers', () => {
    it('a task works on a copy of its input', async ({ runtime, settle }) => {
      const input = [3, 1, 2];
      expect(await settle(workersOf(runtime).run(sort, input))).toEqual([1, 2, 3]);
      expect(input).toEqual([3, 1, 2]);
    });

    it('memory moves to the task, which may enlarge it, and back', async ({ runtime, settle }) => {
      const memory = memoryWith(7);
      const view = memory.bytes;
      const running = workersOf(runtime).run(append, 8, { memory: [memory] });
      expect(memory.bytes).toHaveLength(0);
      await settle(running);
      expect([...memory.bytes]).toEqual([7, 8]);
      expect(view).toHaveLength(0);
    });

    it('a task that throws fails alone, and its memory comes back', async ({ runtime, settle }) => {
      const [workers, memory] = [workersOf(runtime), memoryWith(7)];
      const results = Promise.allSettled([workers.run(fail, 'no room', { memory: [memory] }), workers.run(sort, [1])]);
      const message = 'the task fail did not complete: no room';
      expect(await settle(results)).toMatchObject([
        { reason: { name: 'WorkerError', code: 'failed', message } },
        { value: [1] },
      ]);
      expect([...memory.bytes]).toEqual([7]);
    });

    it('a full lane rejects further tasks, and the other lane accepts them', async ({ runtime, settle }) => {
      const workers = workersOf(runtime);
      const accepted = Array.from({ length: laneTasksMax }, (_, i) => workers.run(sort, [i]));
      const other = workers.run({ ...sort, lane: 'request' }, [1]);
      await expect(workers.run(sort, [1])).rejects.toMatchObject({ code: 'busy' });
      expect((await settle(Promise.all(accepted))).flat()).toEqual(accepted.map((_, i) => i));
      expect(await settle(Promise.all([other, workers.run(sort, [2])]))).toEqual([[1], [2]]);
    });

    it('an abandoned task rejects immediately, and never touches the memory again', async ({ runtime, settle }) => {
      const [workers, memory, stopping] = [workersOf(runtime), memoryWith(7), new AbortController()];
      const running = workers.run(append, 8, { memory: [memory], signal: stopping.signal });
      stopping.abort(new Error('stopped'));
      await expect(running).rejects.toThrow('stopped');
      await expect(workers.run(sort, [], { signal: stopping.signal })).rejects.toThrow('stopped');
      await settle(workers.run(sort, []));
      expect(memory.bytes).toHaveLength(0);
    });
  });
}
