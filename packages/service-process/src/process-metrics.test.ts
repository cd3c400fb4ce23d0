import process from 'node:process';
import { Metrics } from '@naru/observability';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, onTestFinished, test, vi } from 'vitest';
import { measureProcess } from './process-metrics.ts';

test('the measurements continue while the memory cannot be read for lack of a descriptor', async () => {
  const simulation = createSimulation({ seed: 1 });
  const metrics = new Metrics();
  const load = measureProcess(metrics, simulation.addNode('node').runtime);
  const memoryUsage = vi.spyOn(process, 'memoryUsage').mockImplementation(() => {
    throw new Error('EMFILE: too many open files, uv_resident_set_memory');
  });
  onTestFinished(() => {
    memoryUsage.mockRestore();
    load.stop();
  });
  await simulation.runFor(20_000);
  expect(metrics.format()).toContain('jvm_memory_max_bytes{');
  expect(memoryUsage).toHaveBeenCalled();
});
