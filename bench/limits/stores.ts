/**
 * Compares storage engines for Streams state by CPU time, including the time of their background threads: `node
 * bench/limits/stores.ts [KEYS] [FOLDER]`. FOLDER is the directory in which `npm install classic-level lmdb` was run.
 * An engine that is not found is skipped.
 */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { StateDirectory } from '../../services/streams/src/stores/engine/state-directory.ts';

const keys = Number(process.argv[2] ?? 1_000_000);
if (!Number.isSafeInteger(keys) || keys < 1) throw new RangeError('usage: stores.ts [KEYS] [FOLDER]');
const load = createRequire(resolve(process.argv[3] ?? '.', 'package.json'));
const commitRows = 100_000;
const reads = Math.min(keys, 100_000);

/** Maps each number to a unique key. The keys are not sorted. */
const keyOf = (i: number): Buffer =>
  Buffer.from(`key-${(Math.imul(i, 0x9e3779b1) >>> 0).toString(16).padStart(12, '0')}`);
const noise = Buffer.from(Uint8Array.from({ length: 2 ** 20 + 100 }, () => Math.random() * 256));
const valueFor = (i: number): Buffer => noise.subarray((i * 101) % 2 ** 20, ((i * 101) % 2 ** 20) + 100);

interface Engine {
  /** One atomic write. */
  write(batch: Buffer[]): unknown;
  get(key: Buffer): unknown;
  /** Scans the range that contains only this key, as a join does when it looks for matching records. */
  range(key: Buffer): unknown[] | Promise<unknown[]>;
  close(): unknown;
}

const engines: Record<string, (path: string) => Engine | Promise<Engine>> = {
  'Naru on node:sqlite': (path) => {
    const storage = new StateDirectory({ path, processId: '' }).openTask('0_0');
    const rows = storage.of('store').openRows();
    return {
      write: (batch) => {
        for (const [i, key] of batch.entries()) rows.set(key, { value: valueFor(i), timestamp: 0 });
        storage.commit([]);
      },
      get: (key) => rows.get(key),
      range: (key) => [...rows.range({ from: key, to: key })],
      close: () => storage.close(),
    };
  },
  'node:sqlite, plain': (path) => {
    const db = new DatabaseSync(join(path, 'db'));
    db.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; CREATE TABLE t (k PRIMARY KEY, v) WITHOUT ROWID');
    const put = db.prepare('REPLACE INTO t VALUES (?, ?)');
    const get = db.prepare('SELECT v FROM t WHERE k = ?');
    const range = db.prepare('SELECT k, v FROM t WHERE k BETWEEN ? AND ?');
    return {
      write: (batch) => {
        db.exec('BEGIN');
        for (const [i, key] of batch.entries()) put.run(key, valueFor(i));
        db.exec('COMMIT');
      },
      get: (key) => get.get(key),
      range: (key) => range.all(key, key),
      close: () => db.close(),
    };
  },
  'classic-level': async (path) => {
    const db = new (load('classic-level').ClassicLevel)(path, { keyEncoding: 'buffer', valueEncoding: 'buffer' });
    await db.open();
    return {
      write: (batch) => db.batch(batch.map((key, i) => ({ type: 'put', key, value: valueFor(i) }))),
      get: (key) => db.getSync(key),
      range: (key) => db.iterator({ gte: key, lte: key }).all(),
      close: () => db.close(),
    };
  },
  lmdb: (path) => {
    const db = load('lmdb').open({ path, keyEncoding: 'binary', encoding: 'binary' });
    return {
      write: (batch) =>
        db.transactionSync(() => {
          for (const [i, key] of batch.entries()) db.putSync(key, valueFor(i));
        }),
      get: (key) => db.get(key),
      range: (key) => [...db.getRange({ start: key, end: key, inclusiveEnd: true })],
      close: () => db.close(),
    };
  },
};

async function microseconds(count: number, work: () => unknown): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return Number(((user + system) / count).toFixed(1));
}

async function measure(engine: Engine): Promise<Record<string, number>> {
  const write = await microseconds(keys, async () => {
    for (let first = 0; first < keys; first += commitRows)
      await engine.write(Array.from({ length: Math.min(commitRows, keys - first) }, (_, i) => keyOf(first + i)));
  });
  const get = await microseconds(reads, () => {
    for (let i = 0; i < reads; i++) if (!engine.get(keyOf((i * 7919) % keys))) throw new Error('a key is missing');
  });
  const range = await microseconds(reads, async () => {
    for (let i = 0; i < reads; i++)
      if ((await engine.range(keyOf((i * 104_729) % keys))).length !== 1) throw new Error('a range is wrong');
  });
  await engine.close();
  return { 'write, µs': write, 'get, µs': get, 'range, µs': range };
}

const results: Record<string, object> = {};
for (const [name, open] of Object.entries(engines)) {
  const path = mkdtempSync(join(tmpdir(), 'naru-stores-'));
  try {
    const times = await measure(await open(path));
    const files = readdirSync(path, { recursive: true, encoding: 'utf8' });
    results[name] = {
      ...times,
      MB: Math.round(files.reduce((sum, file) => sum + statSync(join(path, file)).size, 0) / 1e6),
    };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error;
    console.log(`${name} is not installed: skipped`);
  } finally {
    rmSync(path, { recursive: true });
  }
}
console.log(`CPU time for each row: ${keys} keys of 16 bytes, values of 100 bytes, ${commitRows} rows in a commit`);
console.table(results);
