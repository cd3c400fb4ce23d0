// B7: which cluster may change the objects of a backup.
import type { BackupState } from '../metadata/backup-state.ts';

/** A restore changes the id of a cluster, and a recovery of its metadata changes the generation. */
export type Owner = Pick<BackupState, 'clusterId' | 'generation'>;

export const restoredCluster = 'the cluster or its metadata was restored';

/** Why the backup is read-only for a cluster, whether or not it is enabled. */
export function suspensionOf(state: BackupState, { clusterId, generation }: Owner): string | undefined {
  return state.clusterId === clusterId && state.generation === generation ? state.suspension : restoredCluster;
}

/** Whether a cluster may put and delete objects, for work that it has planned in the state `since`. */
export function mayWrite(state: BackupState, cluster: Owner, since = state): boolean {
  return state.isEnabled && isSameTerm(state, since) && suspensionOf(state, cluster) === undefined;
}

/** A term ends when the backup is enabled, disabled, resumed or moved. */
export function isSameTerm(state: BackupState, since: BackupState): boolean {
  return (['isEnabled', 'enabledMs', 'id', 'url'] as const).every((field) => state[field] === since[field]);
}
