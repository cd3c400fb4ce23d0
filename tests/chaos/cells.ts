import { badHostFaults } from './faults/bad-hosts.ts';
import { clockFaults } from './faults/clocks.ts';
import { descriptorFaults } from './faults/descriptors.ts';
import { diskFaults } from './faults/disks.ts';
import type { Fault } from './faults/fault.ts';
import { groupFaults } from './faults/groups.ts';
import { hostFaults } from './faults/hosts.ts';
import { memberFaults } from './faults/members.ts';
import { networkFaults } from './faults/networks.ts';
import { operationFaults } from './faults/operations.ts';
import { outageFaults } from './faults/outages.ts';
import { processFaults } from './faults/processes.ts';
import { storeFaults } from './faults/store.ts';
import { type Workload, type WorkloadName, workloads } from './workload/workloads.ts';

/** A workload with a fault. Each cell is run, judged and reported separately. */
export interface Cell {
  /** Such as `steady/kill-leader`. */
  readonly name: string;
  readonly workload: Workload;
  readonly fault: Fault;
  /** The cell is a control that tests the fault: it fails unless acknowledged records are lost. */
  readonly mustLose: boolean;
}

export const faults: readonly Fault[] = [
  ...processFaults,
  ...networkFaults,
  ...diskFaults,
  ...outageFaults,
  ...descriptorFaults,
  ...clockFaults,
  ...memberFaults,
  ...operationFaults,
];

/** The faults of each workload. `steady` has all faults of `faults` and `hostFaults`. */
const faultsOf: Readonly<Record<Exclude<WorkloadName, 'steady'>, readonly string[]>> = {
  many: [
    'kill-leader',
    'kill-everything',
    'pause-leader',
    'cut-leader',
    'bounce-all-brokers',
    'rolling-restart',
    'power-loss-everything',
    'power-loss-repeated',
    'power-loss-total',
    'playbook-power-cut-all',
  ],
  light: badHostFaults.map(({ name }) => name),
  control: ['power-loss-total', 'playbook-power-cut-all', 'xfs-playbook-power-cut-all'],
  large: ['kill-leader', 'kill-all-brokers', 'cut-leader', 'stall-all', 'power-loss-all-brokers', 'full-disk-leader'],
  bulky: ['power-loss-total', 'playbook-power-cut-all', 'xfs-playbook-power-cut-all', 'playbook-full-power-cut'],
  wide: [
    'playbook-power-cut-all',
    'xfs-playbook-power-cut-all',
    'playbook-conversion-power-cut',
    'xfs-playbook-conversion-power-cut',
  ],
  packed: ['kill-leader', 'cut-flapping', 'power-loss-everything'],
  cached: ['kill-leader', 'kill-everything', 'bounce-leader', 'pause-leader', 'cut-leader', 'rolling-restart'],
  plain: ['kill-leader', 'pause-everything', 'cut-flapping', 'kill-any'],
  single: ['kill-leader', 'kill-everything', 'cut-leader', 'power-loss-all-brokers'],
  groups: [
    ...groupFaults.map(({ name }) => name),
    'kill-everything',
    'bounce-all-brokers',
    'rolling-restart',
    'cut-clients',
    'power-loss-everything',
    'power-loss-repeated',
  ],
  'groups-cooperative': ['group-storm', 'members-come-and-go', 'kill-members', 'rolling-restart'],
  transactions: [
    'none',
    'kill-leader',
    'kill-everything',
    'kill-any',
    'pause-leader',
    'cut-leader',
    'bounce-all-brokers',
    'rolling-restart',
    'power-loss-everything',
    'power-loss-repeated',
    'clock-jump-leader',
    'outage-kill-older',
    'grow-and-shrink',
    'recover-coordinators',
  ],
  backup: ['unmount-store', 'kill-everything', 'pause-leader', 'cut-leader', 'power-loss-everything'],
  // The number of faults is odd, so that consecutive seeds give each cell every combination of settings.
  streams: [
    'kill-leader',
    'cut-leader',
    'pause-leader',
    'kill-controller',
    'cut-flapping',
    'kill-all-brokers',
    'cut-acks-to-clients',
  ],
  queue: [
    'kill-leader',
    'kill-group-coordinator',
    'pause-leader',
    'cut-leader',
    'cut-acks-to-clients',
    'rolling-restart',
    'power-loss-total',
    'reassign',
  ],
  'queue-backlog': ['kill-leader'],
  schedules: [
    'kill-any',
    'kill-all-brokers',
    'pause-leader',
    'cut-acks-to-clients',
    'rolling-restart',
    'power-loss-total',
    'clock-jump-leader',
  ],
  kafkajs: ['none', 'kill-leader', 'kill-everything', 'cut-leader', 'pause-leader', 'rolling-restart', 'kill-any'],
  java: ['none', 'kill-leader', 'kill-everything', 'cut-leader', 'pause-leader', 'rolling-restart', 'kill-any'],
};

function cell(workload: Workload, fault: Fault): Cell {
  return { name: `${workload.name}/${fault.name}`, workload, fault, mustLose: workload === workloads.control };
}

function faultNamed(name: string): Fault {
  const fault = [...faults, ...groupFaults, ...hostFaults, ...badHostFaults, ...storeFaults].find(
    (one) => one.name === name,
  );
  if (fault === undefined) throw new Error(`no fault '${name}'`);
  return fault;
}

export const cells: readonly Cell[] = [
  ...[...faults, ...hostFaults].map((fault) => cell(workloads.steady, fault)),
  ...Object.entries(faultsOf).flatMap(([workload, names]) =>
    names.map((name) => cell(workloads[workload as WorkloadName], faultNamed(name))),
  ),
];

/** The cells of `--short`: a killed leader, a power loss on all nodes, and rebalances during faults. */
export const shortCells: readonly string[] = [
  'transactions/kill-leader',
  'steady/power-loss-total',
  'groups/group-storm',
];

/** One cell of each kind first, for a run of a few minutes. */
export const smokeCells: readonly string[] = [
  'transactions/kill-leader',
  'streams/kill-leader',
  'queue/kill-leader',
  'backup/unmount-store',
  'steady/power-loss-everything',
  'groups/group-storm',
  'steady/outage-kill-older',
  'steady/kill-leader',
  'many/power-loss-total',
  'control/power-loss-total',
  'steady/playbook-full-power-cut',
  'steady/servers-power-cut-all',
  'control/playbook-power-cut-all',
  'steady/xfs-playbook-full-power-cut',
  'control/xfs-playbook-power-cut-all',
  'bulky/playbook-power-cut-all',
  'bulky/xfs-playbook-power-cut-all',
  'steady/grow-and-shrink',
  'steady/cut-leader',
  'steady/unmount-directory',
  'many/kill-everything',
  'steady/pause-leader',
  'kafkajs/kill-leader',
  'steady/rolling-restart',
  'steady/kill-coordinator-leader',
  'steady/cut-leader-from-coordinators',
  'steady/damage-log-of-follower',
  'steady/cut-followers-to-leader',
  'steady/descriptors-idle-connections',
  'steady/failing-sync-leader',
  'steady/clock-strobe',
  'cached/bounce-leader',
  'steady/recycle-coordinator-leader',
  'steady/cut-flapping',
  'large/kill-leader',
  'steady/cut-leader-outgoing',
  'steady/damage-empty-leader',
  'single/kill-everything',
  'steady/kill-leaders-in-turn',
  'steady/full-disk-leader',
  'steady/delay-all',
  'java/kill-leader',
  'steady/kill-any',
];
