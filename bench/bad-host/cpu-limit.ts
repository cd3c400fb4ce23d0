import { mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { removeWithRun } from '../../tests/harness/guardian/run.ts';

/** Gives a running process the CPU limit of a container, until the result is disposed of. */
export function limitProcessor(pid: number, cores: number): Disposable {
  const groups = readFileSync(`/proc/${pid}/cgroup`, 'utf8');
  const version1 = /^\d+:cpu(?:,\w+)*:(.*)$/m.exec(groups)?.[1];
  const root = '/sys/fs/cgroup';
  const own = version1 === undefined ? join(root, /^0::(.*)$/m.exec(groups)?.[1] ?? '') : join(root, 'cpu', version1);
  // In version 2, a group that contains processes cannot limit groups below it.
  const group = mkdtempSync(join(version1 === undefined ? root : own, 'naru-'));
  removeWithRun(group);
  writeFileSync(join(group, version1 === undefined ? 'cpu.max' : 'cpu.cfs_quota_us'), `${Math.round(cores * 100_000)}`);
  writeFileSync(join(group, 'cgroup.procs'), `${pid}`);
  return {
    [Symbol.dispose]: () => {
      writeFileSync(join(own, 'cgroup.procs'), `${pid}`);
      rmdirSync(group);
    },
  };
}
