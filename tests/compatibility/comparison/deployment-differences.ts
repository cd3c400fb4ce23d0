/**
 * The corrected results of the playbooks and of `naru kubernetes`. No probe can observe them, because that would need
 * hosts or a Kubernetes for each release. An entry therefore names the case that runs the input on the current code.
 */
export interface DeploymentDifference {
  readonly since: string;
  readonly summary: string;
  readonly wrongBecause: string;
  /** A file, and the name or the input of a case in it. */
  readonly shownBy: readonly [file: string, text: string];
}

const check = 'services/cli/src/check/comparison.test.ts';

export const deploymentDifferences: readonly DeploymentDifference[] = [
  {
    since: '0.9.0',
    summary:
      'A run that would take a node away from its data, or start an empty cluster in the place of the installed one, is refused.',
    wrongBecause: 'The run succeeded, and the cluster had lost all its topics.',
    shownBy: ['tests/deploy/hosts/disks.ts', 'other data_dirs for a stopped cluster'],
  },
  {
    since: '0.9.0',
    summary: 'A coordinator keeps its directory if `data_dirs` is reordered.',
    wrongBecause: 'The coordinators started without their state.',
    shownBy: ['tests/deploy/edits/cases.ts', "data_dirs: ['/data/second', '/data/naru/']"],
  },
  {
    since: '0.9.0',
    summary: 'A change of a protected setting, or of `monitoring_uses_packages`, is refused.',
    wrongBecause: 'The run cut a node off from its state, its users or the playbooks.',
    shownBy: ['tests/deploy/edits/cases.ts', 'changes super.users'],
  },
  {
    since: '0.9.0',
    summary: 'The playbooks and `rollout` fail at the first node that makes something worse.',
    wrongBecause: 'The run succeeded while partitions lost their leaders.',
    shownBy: ['tests/deploy/hosts/damage.ts', 'a restart on another directory stops the run'],
  },
  {
    since: '0.9.0',
    summary:
      'After the start of a stopped cluster, the playbooks fail if a partition rejects writes although its brokers run.',
    wrongBecause: 'The run succeeded although the brokers had started without their data.',
    shownBy: [check, 'one that starts without its data'],
  },
  {
    since: '0.9.0',
    summary: '`rollout` only warns of partitions that rejected writes before it began, as the playbooks do.',
    wrongBecause: 'A rollout that had succeeded was reported as failed.',
    shownBy: [check, 'a partition that had no leader'],
  },
  {
    since: '0.9.0',
    summary: '`/v1/can-restart` only warns of a partition that has no leader although all its brokers run.',
    wrongBecause: 'It refused the restart that repairs the partition.',
    shownBy: ['services/broker/src/operations/restart-check.test.ts', 'the restart that may repair it'],
  },
];
