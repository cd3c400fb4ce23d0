import { cp, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root, run, runOrThrow } from '../package/packed.ts';
import { extract, recorded, temporaryDirectory } from './archives.ts';
import { releases } from './releases.ts';

test.each([
  { version: '0.1.0', archive: 'proto.tar.gz', folder: '.' },
  { version: '0.2.0', archive: 'contracts.tar.gz', folder: 'proto' },
  { version: '0.3.0', archive: 'contracts.tar.gz', folder: 'proto' },
])('the gRPC contracts are wire-compatible with release $version', async ({ version, archive, folder }) => {
  await using directory = await temporaryDirectory();
  const [current, released] = [join(directory.path, 'current'), join(directory.path, 'released', folder)];
  await cp(join(root, 'proto'), current, { recursive: true });
  await extract(recorded(`${version}/${archive}`), join(directory.path, 'released'));
  for (const each of [current, released])
    await writeFile(join(each, 'buf.yaml'), 'version: v2\nbreaking:\n  use: [WIRE]\n');
  const compared = await run(join(root, 'node_modules/.bin/buf'), ['breaking', current, '--against', released], root);
  expect(compared).toMatchObject({ status: 0, stdout: '' });
});

// A line of `names.txt` is `bin NAME`, `flag COMMAND --FLAG` or `PAGE[#HEADING] NAME`, for a page of docs/reference/.
test.each(Object.keys(releases))(
  'every command, flag, setting and metric of release %s still exists',
  async (version) => {
    const lines = (await readFile(recorded(`${version}/names.txt`), 'utf8')).trimEnd().split('\n');
    const missing: string[] = [];
    for (const line of lines) {
      const split = line.lastIndexOf(' ');
      const kind = line.slice(0, split);
      const current = namesByKind.get(kind) ?? (await currentNames(kind));
      namesByKind.set(kind, current);
      if (!current.includes(line.slice(split + 1))) missing.push(line);
    }
    expect(missing).toEqual([]);
  },
  300_000,
);

const namesByKind = new Map<string, readonly string[]>();

async function currentNames(kind: string): Promise<readonly string[]> {
  if (kind === 'bin') {
    const names = await readdir(join(root, 'bin'));
    const modes = await Promise.all(names.map(async (name) => (await stat(join(root, 'bin', name))).mode));
    return names.filter((_, i) => (modes[i] as number) & 0o100);
  }
  if (kind.startsWith('flag ')) {
    const command = kind.slice('flag '.length).split('.');
    const { stdout, stderr } = await run(join(root, 'bin/naru'), [...command, '--help'], root);
    const isListed = (await commandList).includes(`\n  ${command[0]} `);
    return isListed ? (`${stdout}${stderr}`.match(/--[a-z][a-z-]+/g) ?? []) : [];
  }
  // `npm run check` verifies that these generated pages match the code.
  const [name, heading] = kind.split('#');
  const page = await readFile(join(root, 'docs/reference', `${name}.md`), 'utf8');
  const text = heading === undefined ? page : page.split('\n## ').find((part) => part.startsWith(`${heading}\n`));
  return text?.match(/(?<=^\| `)[\w.]+(?=`)/gm) ?? [];
}

const commandList = runOrThrow(join(root, 'bin/naru'), ['--help'], root);
