import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type DataPath, DefaultPath } from './default-path.ts';

const ofBroker: DataPath = { setting: 'log.dirs', path: 'data', isGiven: false, markers: ['meta.properties'], port: 1 };
const original = process.cwd();
let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'naru-paths-'));
  vi.stubEnv('XDG_STATE_HOME', join(root, 'state'));
});

afterEach(() => {
  process.chdir(original);
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true, force: true });
});

function touch(file: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, '');
}

function startIn(folder: string, changes: Partial<DataPath> = {}, id = 1): void {
  mkdirSync(join(root, folder), { recursive: true });
  process.chdir(join(root, folder));
  const data = { ...ofBroker, ...changes };
  const path = DefaultPath.of(data, id, join(root, 'tmp'));
  path?.check();
  touch(join(data.path, data.markers?.[0] ?? ''));
  path?.remember(data.port as number);
}

test('a start in another directory is refused until the data has been moved or deleted', () => {
  startIn('a');
  touch(join(root, 'b/data/unrelated.csv'));
  expect(() => startIn('b')).toThrow(`the previous start used ${root}/a/data`);
  expect(() => startIn('c')).toThrow(`set log.dirs=${root}/c/data`);
  renameSync(join(root, 'a/data'), join(root, 'c/data'));
  startIn('c');
  expect(() => startIn('a')).toThrow(`${root}/c/data`);
  rmSync(join(root, 'c/data'), { recursive: true });
  startIn('a');
});

test.each<[string, Partial<DataPath>, number]>([
  ['a stated path', { isGiven: true }, 1],
  ['another id', {}, 2],
  ['another port while the first node runs', { port: 2 }, 1],
])('%s makes it another node', (_, changes, id) => {
  startIn('a');
  expect(() => startIn('b', changes, id)).not.toThrow();
});

test('a node starts although its path cannot be recorded', () => {
  touch(join(root, 'state'));
  expect(() => startIn('a')).not.toThrow();
});

test("a shipped file does not abandon the data of release 0.9.1, but ignores Apache Kafka's", () => {
  const shipped = { path: 'naru-data/kafka-logs', isGiven: true };
  touch(join(root, 'tmp/kafka-logs/meta.properties'));
  startIn('a', shipped, 1);
  touch(join(root, 'tmp/kafka-logs/node.log'));
  expect(() => startIn('b', shipped, 2)).toThrow(`${root}/tmp/kafka-logs`);
  touch(join(root, 'tmp/offsets'));
  expect(() => startIn('b', { path: 'naru-data/offsets', isGiven: true, markers: undefined })).toThrow('tmp/offsets');
});
