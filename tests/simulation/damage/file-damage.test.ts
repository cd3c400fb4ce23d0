import { BatchBuilder } from '@naru/record';
import { createSimulation, type DiskImage, type ImageEntry } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { changedPaths, type DamageKind, damaged, type Target, targetsOn } from './file-damage.ts';

const file = (content: string | Uint8Array): ImageEntry => ({
  kind: 'file',
  bytes: Buffer.from(content),
  modifiedMs: 5,
});

function batch(value: string): Uint8Array {
  const builder = new BatchBuilder({});
  builder.append(null, Buffer.from(value), 1);
  return builder.close();
}

const image: DiskImage = new Map([
  ['/d', { kind: 'directory' }],
  ['/d/0.log', file(Buffer.concat([batch('a'), batch('b')]))],
  ['/d/2.log', file('')],
  ['/d/points', file('0\n10\n')],
  ['/store', { kind: 'store' }],
  ['/store/log%2F1', { kind: 'value', bytes: Buffer.from('x') }],
]);
const older: DiskImage = new Map([
  ['/d', { kind: 'directory' }],
  ['/d/points', file('0\n')],
  ['/d/removed', file('')],
]);

function apply(name: string, kind: DamageKind): DiskImage {
  return damaged(image, targetsOn(image).find((each) => each.name === name) as Target, kind, { older, oldest: older });
}

test('every file, directory, value, type of file and pair of types is a target', () => {
  expect(targetsOn(image).map(({ name }) => name)).toEqual([...image.keys(), '*.log', '*.log,points']);
});

test('a damage changes its target and nothing else', () => {
  expect([...apply('/d', 'deleted').keys()]).toEqual(['/store', '/store/log%2F1']);
  expect(changedPaths(image, apply('/store', 'emptied'))).toEqual(['/store/log%2F1']);
  expect(changedPaths(image, apply('/d', 'older'))).toEqual(['/d/0.log', '/d/2.log', '/d/points', '/d/removed']);
  expect(changedPaths(image, apply('*.log', 'flipped-middle'))).toEqual(['/d/0.log']);
  expect(apply('/d/0.log', 'cut-cleanly').get('/d/0.log')).toEqual(file(batch('a')));
  expect(apply('/d/points', 'cut-cleanly').get('/d/points')).toEqual(file('0\n'));
});

test('a damage hits the content of a file, and not its padding', () => {
  const padded = (text: string): string => text.padEnd(4_096, '\0');
  const after = (path: string, kind: DamageKind): string => {
    const disk: DiskImage = new Map([[path, file(padded('10\n20\n'))]]);
    const entry = damaged(disk, { name: path, paths: [path], kinds: [kind] }, kind, { older, oldest: older }).get(path);
    return entry?.kind === 'file' ? Buffer.from(entry.bytes).toString() : '';
  };
  expect(after('/d/log-state', 'cut')).toBe('10\n');
  expect(after('/d/log-state', 'cut-cleanly')).toBe(padded('10\n'));
  expect(after('/d/log-state', 'flipped-middle')).toBe(padded('10\n30\n'));
  expect(after('/d/log-state', 'flipped-end')).toBe(padded('10\n21\n'));
  expect(after('/d/0.log', 'cut')).toHaveLength(2_048);
});

test('a restored image survives a loss of power, and its store can be opened', async () => {
  const sim = createSimulation({ seed: 1 });
  const node = sim.addNode('a');
  node.crash();
  node.disk.restore(image);
  node.losePower({ unsynced: 'lost' });
  expect(changedPaths(image, node.disk.image())).toEqual([]);
  const store = await sim.complete(node.restart().stores.open('/store'));
  expect(await sim.complete(store.get('log/1'))).toEqual(new Uint8Array(Buffer.from('x')));
});
