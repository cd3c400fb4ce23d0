import { readdirSync, readFileSync } from 'node:fs';
import { cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root, run } from '../package/packed.ts';
import { extract, recorded, recordedLines, temporaryDirectory } from './archives.ts';
import { breaks, lists, promised } from './breaks.ts';
import { currentNames } from './names.ts';
import { base, isBefore } from './releases.ts';

test('the gRPC contracts are wire-compatible with the base release', async () => {
  await using directory = await temporaryDirectory();
  const [current, released] = [join(directory.path, 'current'), join(directory.path, 'released/proto')];
  await cp(join(root, 'proto'), current, { recursive: true });
  await extract(recorded(`${base.version}/contracts.tar.gz`), join(directory.path, 'released'));
  for (const each of [current, released])
    await writeFile(join(each, 'buf.yaml'), 'version: v2\nbreaking:\n  use: [WIRE]\n');
  const compared = await run(join(root, 'node_modules/.bin/buf'), ['breaking', current, '--against', released], root);
  expect(compared).toMatchObject({ status: 0, stdout: '' });
});

test('every command, flag, setting, metric and condition of the base release still exists', async () => {
  const names = new Set(await currentNames());
  expect((await promised('names')).filter((name) => !names.has(name))).toEqual([]);
}, 300_000);

test('every deliberate break is a recorded name, and has an upgrade step in a later note', async () => {
  const lines = (await Promise.all(lists.map((list) => recordedLines(`${base.version}/${list}.txt`)))).flat();
  const folder = join(root, 'docs/releases');
  const steps = readdirSync(folder)
    .filter((file) => isBefore(`${base.version}.md`, file))
    .map((file) => readFileSync(join(folder, file), 'utf8').match(/^## Upgrading$.*?(?=^## )/ms))
    .join();
  expect(breaks.filter((line) => !lines.includes(line) || !steps.includes(line.replace(/.* /, '')))).toEqual([]);
});
