import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { Examination, Finding } from '../../../services/cli/src/doctor/finding.ts';
import { Agent } from '../../harness/faults/agent.ts';
import { client } from '../../harness/faults/network.ts';
import { lastingPath } from '../../harness/guardian/run.ts';
import { launcher, run } from '../../harness/processes.ts';
import type { Cell } from '../cells.ts';
import type { Violation } from '../checker/violation.ts';
import type { Fault, FaultContext } from '../faults/fault.ts';
import { groupFaults } from '../faults/groups.ts';
import { CellRun } from '../run/cell-run.ts';
import { type Host, networkFor } from '../run/host.ts';
import { workloads } from '../workload/workloads.ts';

/** A cluster under a light load, which several faults share. */
export interface Stage {
  readonly context: FaultContext;
  examine(): Promise<readonly Finding[]>;
  /** Runs a command as the doctor has printed it. */
  follow(command: string): Promise<void>;
  /** Ends the load and checks its history. */
  finish(): Promise<readonly Violation[]>;
  abandon(): Promise<void>;
}

/** Faults with equal cells can share a stage. */
export function cellOf(fault: Fault): Cell {
  const members = groupFaults.includes(fault) ? 2 : 0;
  const workload = {
    ...workloads.steady,
    producers: 1,
    consumers: 0,
    members,
    recordsPerSecond: 10,
    valueBytes: 1_000,
  };
  const { resumeMs: _, isOrderly: __, ...setup } = fault;
  return {
    name: 'doctor',
    workload,
    fault: { ...setup, name: 'doctor', doc: '', isSurvivable: false },
    mustLose: false,
  };
}

export async function openStage(cell: Cell, host: Host): Promise<Stage> {
  const { network, release } = await networkFor(cell, host);
  const directory = mkdtempSync(lastingPath('naru-doctor-'));
  const [begun, ended] = [Promise.withResolvers<FaultContext>(), Promise.withResolvers<void>()];
  const hold = (context: FaultContext): Promise<void> => {
    begun.resolve(context);
    return ended.promise;
  };
  const held = { ...cell, fault: { ...cell.fault, run: hold } };
  const cellRun = new CellRun({
    cell: held,
    network,
    directory,
    seed: 1,
    faultMs: 1_000,
    shim: host.shim,
    library: '',
  });
  const result = cellRun.run().finally(release);
  result.then(({ violations }) => begun.reject(new Error(JSON.stringify(violations))), begun.reject);
  const context = await begun.promise;
  const { cluster } = context;
  let findings: readonly Finding[] = [];
  const doctor = new Agent({
    script: new URL('./doctor-process.ts', import.meta.url),
    commandPrefix: network.commandPrefix(client),
    errorFile: join(directory, 'doctor.txt'),
    onMessage: (message) => ({ findings } = message as Examination),
    onStarted: (pid) => network.started(client, pid),
  });
  return {
    context,
    examine: async () => {
      const files = cluster.nodes.map((node) => join(node.directory, `${node.name}.properties`));
      await doctor.request({ subject: { servers: cluster.bootstrapServers, files } });
      return findings;
    },
    follow: async (command) => {
      const shell = ['env', `PATH=${launcher('')}:${process.env.PATH}`, 'sh', '-c'];
      const node = cluster.nodes.find(({ name }) => command.endsWith(`/${name}.properties`));
      // A supervised node does not outlive the test.
      if (node) return node.start([...cluster.commandPrefixOf(node.name), ...shell, `exec ${command} --supervised`]);
      const { status, stderr } = await run('env', [...network.commandPrefix(client), ...shell, command]);
      if (status !== 0) throw new Error(`${command}: ${stderr}`);
    },
    finish: async () => {
      await doctor.close();
      ended.resolve();
      // A stage with one short fault may end before a hundred records were written.
      return (await result).violations.filter(({ rule }) => rule !== 'vacuous');
    },
    abandon: () => Promise.all([doctor.close(), cellRun.close()]).then(release),
  };
}
