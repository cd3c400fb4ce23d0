import { cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { root, run } from '../package/packed.ts';
import { extract, recorded, recordedLines, temporaryDirectory } from './archives.ts';
import { currentNames } from './names.ts';
import { releases } from './releases.ts';

const versions = Object.keys(releases);

let names: ReadonlySet<string>;
beforeAll(async () => {
  names = new Set(await currentNames());
}, 300_000);

test.each(versions)('the gRPC contracts are wire-compatible with release %s', async (version) => {
  const [archive, folder] = version === '0.1.0' ? ['proto.tar.gz', '.'] : ['contracts.tar.gz', 'proto'];
  await using directory = await temporaryDirectory();
  const [current, released] = [join(directory.path, 'current'), join(directory.path, 'released', folder)];
  await cp(join(root, 'proto'), current, { recursive: true });
  await extract(recorded(`${version}/${archive}`), join(directory.path, 'released'));
  for (const each of [current, released])
    await writeFile(join(each, 'buf.yaml'), 'version: v2\nbreaking:\n  use: [WIRE]\n');
  const compared = await run(join(root, 'node_modules/.bin/buf'), ['breaking', current, '--against', released], root);
  expect(compared).toMatchObject({ status: 0, stdout: '' });
});

test.each(versions)(
  'every command, flag, setting, metric and condition of release %s still exists',
  async (version) => {
    // The first releases list the flags of `naru cluster` for each action, but all actions print the same help.
    const released = (await recordedLines(`${version}/names.txt`)).map((name) =>
      name.replace(/^(flag \w+)\.\w+/, '$1'),
    );
    expect(released.filter((name) => !names.has(name))).toEqual([]);
  },
);
