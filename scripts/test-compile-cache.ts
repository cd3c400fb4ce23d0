/** Lets test processes share compiled modules. Vitest kills its workers, so the cache is written after each file. */
import { enableCompileCache, flushCompileCache } from 'node:module';
import { join } from 'node:path';
import { afterAll } from 'vitest';

enableCompileCache(join(import.meta.dirname, '../node_modules/.cache/tests'));
afterAll(() => flushCompileCache());
