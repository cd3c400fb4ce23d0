export { AdministrationError } from './administration/errors.ts';
export { installBackup, type RestoreProgress, restoreProgress } from './administration/install-backup.ts';
export { addCoordinator, electCoordinator, removeCoordinator, replaceCoordinator } from './administration/members.ts';
export { leaderAmong, QuorumClient } from './administration/quorum-client.ts';
export { type RestoreOptions, restoreCoordinator } from './administration/restore.ts';
export { decodeSnapshotFile, encodeSnapshotFile, fetchState, type SavedState } from './administration/snapshot-file.ts';
export { type Coordinator, createCoordinator } from './coordinator.ts';
export {
  type CoordinatorConfig,
  coordinatorConfigDefinition,
  initialMembers,
  parseCoordinatorConfig,
} from './coordinator-config.ts';
export { openSecurity } from './node-security.ts';
export { quarantineFiles } from './quorum/node-directory.ts';
export { treeIdOf } from './tree/identity.ts';
