import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { ProcessorMeter, processorLimit } from './processor-meter.ts';

test.each<[string, Record<string, string>, number]>([
  ['0::/', { 'cpu.max': '50000 100000\n' }, 0.5],
  ['0::/pod/box', { 'pod/cpu.max': '200000 100000\n', 'pod/box/cpu.max': 'max 100000\n' }, 2],
  [
    '3:cpuset:/a\n2:cpu,cpuacct:/b',
    { 'cpu/b/cpu.cfs_quota_us': '25000\n', 'cpu/b/cpu.cfs_period_us': '100000\n' },
    0.25,
  ],
  ['2:cpu:/', { 'cpu/cpu.cfs_quota_us': '-1\n', 'cpu/cpu.cfs_period_us': '100000\n' }, Infinity],
  ['', {}, Infinity],
])('the CPU limit in the groups %j', (groups, files, cores) => {
  const read = (path: string) => (path === '/proc/self/cgroup' ? groups : files[path.replace('/sys/fs/cgroup/', '')]);
  expect(processorLimit((path) => read(path) ?? '').cores).toBe(cores);
});

test.each([
  [200, 200],
  [0, 0],
])(
  'a pause of 200 ms with %i ms of CPU time is %i ms of work, also without the files of Linux',
  async (usedMs, workMs) => {
    const sim = createSimulation({ seed: 1 });
    const node = sim.addNode('broker');
    let [cpuMs, samplesCount] = [0, 0];
    const readCpuMs = () => {
      samplesCount++;
      return cpuMs;
    };
    const meter = new ProcessorMeter(node.runtime, readCpuMs, () => '');
    meter.update([]);
    meter.watch();
    const beforeMs = meter.pausedMs;
    node.pause();
    await sim.runFor(200);
    cpuMs = usedMs;
    node.resume();
    await sim.runFor(1_000);
    expect(meter.workMs).toBeCloseTo(workMs, -1);
    expect(meter.pausedMs - beforeMs).toBeCloseTo(200, -1);
    await sim.runFor(10_000);
    samplesCount = 0;
    await sim.runFor(10_000);
    expect(samplesCount).toBe(0);
  },
);

test.each([
  [100, 200],
  [1_000, 500],
])('with a period of %i ms, earlier work explains %i ms of a pause of 500 ms', async (periodMs, workMs) => {
  const sim = createSimulation({ seed: 1 });
  const node = sim.addNode('broker');
  const read = (path: string) => (path.endsWith('cpu.max') ? `${500 * periodMs} ${1_000 * periodMs}` : '');
  const meter = new ProcessorMeter(node.runtime, () => node.runtime.clock.monotonicMs() - node.pausedMs, read);
  meter.update([]);
  await sim.runFor(500);
  meter.update([]);
  meter.watch();
  node.pause();
  await sim.runFor(500);
  node.resume();
  await sim.runFor(100);
  expect(meter.workMs).toBeCloseTo(workMs, -1);
});
