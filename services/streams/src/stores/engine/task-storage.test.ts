import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe } from 'vitest';
import { storageContract } from './contracts/storage-contract.ts';
import { MemoryDatabase } from './memory-storage.ts';
import { StateDirectory } from './state-directory.ts';
import { TaskStorage } from './task-storage.ts';

describe('in memory', () => {
  const database = new MemoryDatabase();
  storageContract(() => new TaskStorage(database));
});

describe('in SQLite', () => {
  const path = mkdtempSync(join(tmpdir(), 'naru-storage-'));
  // The read cache is so small that rows are constantly evicted.
  const directory = new StateDirectory({ path, processId: 'p', readCacheBytes: 300 });
  let storage: TaskStorage | undefined;
  afterAll(() => {
    storage?.close();
    rmSync(path, { recursive: true });
  });
  storageContract(() => {
    storage?.close();
    storage = directory.openTask('0_0');
    return storage;
  });
});
