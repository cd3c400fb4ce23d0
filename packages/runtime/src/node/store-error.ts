import { StoreError } from '../store.ts';

export function toStoreError(error: unknown, action: string, path: string): StoreError {
  if (error instanceof StoreError) return error;
  const { code, message } = error as { readonly code?: string; readonly message?: string };
  if (code === 'LEVEL_LOCKED') {
    return new StoreError('locked', `cannot ${action} the store ${path}: another process uses it`, { cause: error });
  }
  // A table's footer has no checksum. If it points beyond the end of the file, LevelDB reports an I/O error.
  const isCorrupt = code === 'LEVEL_CORRUPTION' || message?.endsWith('.ldb: Invalid argument');
  // LevelDB passes on only the system's text for an error.
  const isFull = /no space left on device|quota exceeded/i.test(message ?? '');
  const kind = isCorrupt ? 'corrupt' : isFull ? 'full' : 'io';
  return new StoreError(kind, `cannot ${action} the store ${path}: ${message ?? String(error)}`, { cause: error });
}
