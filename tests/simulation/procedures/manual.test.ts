import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { type FaultKind, procedureKinds } from '../swarm/schedule.ts';

const folder = new URL('../../../docs/operations/', import.meta.url);
const procedureTitle = /^##+ (.*\b(?:replac|cop[iy]|move|remove|restor|recover|loss of|snapshots|change an).*)$/gim;

/** The faults that follow each procedure, or where else it is simulated, or why it concerns no node and no disk. */
const simulated: Readonly<Record<string, readonly FaultKind[] | string>> = {
  'addresses.md: A cluster that is replaced under its name': 'addresses/names.test.ts',
  'ansible-disks.md: Move to other disks': ['move-files', 'copy-broker'],
  'ansible-hosts.md: Remove or replace a host': ['abandon-broker', 'abandon-coordinator', 'add-broker'],
  'ansible.md: Backup and restore': 'backup/restored-run.ts',
  'aws.md: Remove a host': ['abandon-broker', 'remove-broker'],
  'aws.md: Change an instance or a volume': ['copy-broker', 'replace-disk', 'reinstall-coordinator'],
  'backup-stores.md: Move the backup': ['wrong-store'],
  'console-messages.md: Copy and download': 'It copies records to the browser',
  'containers.md: Replacing a Kafka image': 'It starts a new cluster',
  'coordinators.md: Remove a coordinator': ['abandon-coordinator'],
  'coordinators.md: Replace a coordinator': [
    'reinstall-coordinator',
    'replace-coordinator',
    'recycle-coordinator',
    'abandon-coordinator',
  ],
  'coordinators.md: Snapshots': 'procedures/recovery.test.ts',
  'disks.md: Replace a disk': ['replace-disk'],
  'disks.md: Add or remove a directory': ['move-files', 'replace-disk'],
  'disks.md: Move replicas': ['move-directory'],
  'kubernetes-recovery.md: Loss of a Kubernetes node': ['replace-broker', 'reinstall-coordinator'],
  'kubernetes-recovery.md: Recover the coordinators': 'procedures/recovery.test.ts',
  'kubernetes-recovery.md: Backup and restore': 'backup/restored-run.ts',
  'kubernetes-secrets.md: Replace the CA': 'It replaces certificates',
  'maintenance.md: Add or remove a broker': ['add-broker', 'remove-broker'],
  'rebalancing.md: Remove a broker': ['remove-broker', 'abandon-broker'],
  'recovery.md: Replace a broker': ['replace-broker', 'copy-broker', 'restore-broker'],
  'recovery.md: Snapshots of a virtual machine': ['restore-broker'],
  'recovery.md: Recover from a lost majority': 'procedures/recovery.test.ts',
  'recovery.md: What a recovery keeps': 'coordinators/restore.test.ts',
  'restore.md: Restore the cluster': 'backup/restored-run.ts, and the damage `disaster` for a cluster that lives on',
  'restore.md: Choose what to restore': 'backup/restored-run.ts',
  'restore.md: Applications after a restore': 'backup/restored-run.ts',
  'restore.md: Restore a local cluster': 'backup/restored-run.ts',
};

test('each procedure of the manual that replaces, copies, moves or restores a node or a disk is simulated', () => {
  const titles = readdirSync(folder).flatMap((page) =>
    [...readFileSync(new URL(page, folder), 'utf8').matchAll(procedureTitle)].map(([, title]) => `${page}: ${title}`),
  );
  expect(titles.filter((title) => !(title in simulated))).toEqual([]);
  expect(Object.keys(simulated).filter((title) => !titles.includes(title))).toEqual([]);
  expect(Object.values(simulated).flat()).toEqual(expect.arrayContaining([...procedureKinds]));
});
