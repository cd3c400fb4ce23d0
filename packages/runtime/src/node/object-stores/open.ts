import { GuardedStore } from '../../object-store/guarded-store.ts';
import { parseStoreUrl } from '../../object-store/location.ts';
import type { ObjectStore } from '../../object-store/object-store.ts';
import { nodeTimers } from '../timers.ts';
import { DirectoryBackend } from './directory.ts';
import { S3Backend } from './s3.ts';

export function openObjectStore(url: string): ObjectStore {
  const location = parseStoreUrl(url);
  const backend = location.bucket === undefined ? new DirectoryBackend(location.path) : new S3Backend(location);
  return new GuardedStore(location, backend, nodeTimers);
}
