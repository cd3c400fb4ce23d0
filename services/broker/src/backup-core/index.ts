/** The stored format of a backup, for the tools that read one without a broker. */
export * from '../metadata/backup-state.ts';
export * from './backup-store.ts';
export { BackupObjectError, backupFormat, hashOf, type ObjectId } from './document.ts';
export * from './footer.ts';
export * from './keys.ts';
export * from './manifest.ts';
export * from './manifest-builder.ts';
export * from './pages.ts';
export * from './point.ts';
