import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { Worker } from 'node:worker_threads';
import { gunzipSync } from 'node:zlib';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { ActiveState, text } from '../contracts/active-state.ts';
import { window } from '../stores.ts';
import { StateDirectory } from './state-directory.ts';

let path: string;
beforeEach(() => {
  const root = mkdtempSync(join(tmpdir(), 'naru-state-'));
  path = join(root, 'app');
  return () => rmSync(root, { recursive: true });
});

const source = JSON.stringify(new URL('state-directory.ts', import.meta.url));
const key = Buffer.from('key');
const problem = (name: string) => expect.objectContaining({ name: 'StateDirectoryError', problem: name });

function lock(processId = 'first', applicationId = 'app'): StateDirectory {
  const directory = StateDirectory.lock({ path, applicationId, processId });
  onTestFinished(() => directory.close());
  return directory;
}

/** Returns the task's file. */
function fill(directory: StateDirectory, taskId = '0_0'): string {
  const storage = directory.openTask(taskId);
  storage
    .of('a')
    .openRows()
    .set(key, { value: Buffer.from('precious'), timestamp: 1 });
  storage.commit(['a', 'b'].map((store) => ({ store, partition: 0, offset: 21, topicId: 't' })));
  storage.close();
  return join(path, taskId, 'state.sqlite');
}

function change(file: string, edit: (text: string) => string): void {
  writeFileSync(file, edit(readFileSync(file, 'latin1')), 'latin1');
}

test('belongs to one instance of one application, and keeps its id', () => {
  const first = lock();
  expect(() => lock('second')).toThrow(/in use by another instance.*its own stateDir/);
  first.close();
  expect(() => lock('second', 'other')).toThrow(problem('other-application'));
  expect(lock('second').processId).toBe('first');
});

test('after kill -9 the lock is free, and rows and positions are those of one commit', async () => {
  const program = `const { StateDirectory } = await import(${source});
    globalThis.directory = StateDirectory.lock({ path: process.argv[1], applicationId: 'app', processId: 'killed' });
    const storage = directory.openTask('0_0');
    const rows = storage.of('a').openRows();
    for (let offset = 1; offset < 100_000; offset++) {
      for (let i = 0; i < 200; i++) rows.set(Buffer.of(i), { value: Buffer.alloc(200), timestamp: offset });
      storage.commit([{ store: 'a', partition: 0, offset, topicId: 't' }]);
      if (offset === 5) console.log('writing');
    }`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program, path], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  expect(() => lock()).toThrow(problem('in-use'));
  child.kill('SIGKILL');
  await once(child, 'exit');
  const directory = lock();
  const storage = directory.openTask('0_0');
  const offset = storage.positions[0]?.offset;
  expect(offset).toBeGreaterThanOrEqual(5);
  expect(Array.from(storage.of('a').openRows().range({}), ([, row]) => row.timestamp)).toEqual(Array(200).fill(offset));
  expect(directory.processId).toBe('killed');
  storage.close();
});

test('a task is open in one thread at a time, and free when that thread has died', async () => {
  const directory = lock();
  fill(directory);
  fill(directory, 'global');
  const program = `const { parentPort, workerData } = require('node:worker_threads');
    import(${source}).then(({ StateDirectory }) => {
      globalThis.storage = new StateDirectory(workerData).openTask('0_0');
      parentPort.on('message', () => {}).postMessage('open');
    });`;
  const worker = new Worker(program, { eval: true, workerData: directory.shared });
  onTestFinished(() => void worker.terminate());
  await once(worker, 'message');
  expect(() => directory.openTask('0_0')).toThrow(problem('task-in-use'));
  expect(() => directory.removeTask('0_0')).toThrow(problem('task-in-use'));
  expect(directory.offsetSums()).toEqual(new Map([['0_0', 42]]));
  await worker.terminate();
  directory.removeTask('0_0');
  expect(directory.taskIds()).toEqual([]);
  expect(() => directory.removeTask('..')).toThrow('not the id of a task');
});

test('rejects a newer format and leaves it alone', () => {
  const directory = lock();
  const file = fill(directory);
  directory.close();
  for (const one of [file, join(path, 'instance.sqlite')]) {
    using connection = new DatabaseSync(one);
    connection.exec('PRAGMA user_version = 2');
  }
  expect(() => lock()).toThrow(problem('newer-format'));
  expect(() => directory.openTask('0_0')).toThrow(problem('newer-format'));
  expect(readFileSync(file, 'latin1')).toContain('precious');
});

function copyFormat1(): void {
  const archive = gunzipSync(readFileSync(new URL('contracts/format-1.json.gz', import.meta.url)));
  for (const [name, hex] of Object.entries<string>(JSON.parse(archive.toString()))) {
    mkdirSync(dirname(join(path, name)), { recursive: true });
    writeFileSync(join(path, name), hex, 'hex');
  }
}

test('a directory of format 1 that was copied without its times counts as old', () => {
  copyFormat1();
  const { state } = new ActiveState(window('s', text, { size: 1, retention: 10 }), lock().openTask('0_0'));
  expect(state.position('s')?.completeAtMs).toBe(0);
});

test('reads a directory of format 1', () => {
  copyFormat1();
  utimesSync(join(path, '0_0', 'offset-sum'), 7, 7);
  const directory = lock();
  expect([directory.processId, directory.offsetSums().get('0_0')]).toEqual(['old', 2]);
  // The age of the files is that of the state, even after they were opened.
  directory.openTask('0_0').close();
  const { state, store } = new ActiveState(window('s', text, { size: 1, retention: 10 }), directory.openTask('0_0'));
  expect(state.position('s')).toEqual({ offset: 2, topicId: 't', completeAtMs: 7_000 });
  // The file also has a window at 0, which has expired.
  expect([...store.fetchAll({ from: 0, to: 99 })]).toEqual([
    { key: { key: 'a', window: { start: 20, end: 21 } }, value: 'v20', timestamp: 20 },
  ]);
  state.close();
});

test('says that a path cannot be written', () => {
  writeFileSync(path, 'a file');
  expect(() => lock()).toThrow(problem('not-writable'));
});

test.each<[string, (text: string) => string]>([
  ['other bytes', () => 'x'.repeat(9_000)],
  ['half of its bytes', (text) => text.slice(0, text.length / 2)],
  ['a changed position', (text) => text.replaceAll('"offset":21', '"offset":29')],
  ['a missing table', (text) => text.replaceAll('rows_1', 'rows_9')],
])('discards a file with %s', (_, edit) => {
  const directory = lock();
  change(fill(directory), edit);
  const storage = directory.openTask('0_0');
  expect(storage.discarded).toMatch(/is damaged/);
  expect([storage.positions, directory.offsetSums().size]).toEqual([[], 0]);
  storage.close();
});

test('a damaged row stops commits, and its file goes when the task is closed', () => {
  const directory = lock();
  const file = fill(directory);
  change(file, (text) => text.replace('precious', 'previous'));
  const storage = directory.openTask('0_0');
  expect(() => storage.of('a').openRows().get(key)).toThrow(problem('damaged'));
  expect(() => storage.commit([])).toThrow(problem('damaged'));
  storage.close();
  expect(existsSync(file)).toBe(false);
});

test('a damaged lock file costs only the id', () => {
  const first = lock();
  fill(first);
  first.close();
  change(join(path, 'instance.sqlite'), () => 'x'.repeat(9_000));
  const second = lock('second');
  expect([second.processId, second.offsetSums().get('0_0')]).toEqual(['second', 42]);
});

test('without node:sqlite, state is kept in memory', () => {
  using _ = vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined);
  const directory = lock();
  fill(directory);
  expect([directory.isPersistent, directory.offsetSums().size, existsSync(path)]).toEqual([false, 0, false]);
});
