import { createHash } from 'node:crypto';
import { chown, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { writeArchive } from '../../scripts/release/archive.ts';
import { checkInstalledConnect } from './installed-connect.ts';
import { pinnedNode, root, run, runOrThrow } from './packed.ts';

interface Component {
  readonly name: string;
  readonly version: string;
}

/** The archive without Node is quick to build, and is otherwise identical to the other archives. */
const target = 'linux';
let directory: string;
/** The unpacked archive. */
let release: string;
/** Why the dependencies are not available. */
let missing: string | undefined;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'naru-release-'));
  const written = await run(pinnedNode, ['scripts/release/main.ts', '--target', target, '--output', directory], root);
  if (written.stderr.includes('cannot download packages')) {
    missing = written.stderr;
    return;
  }
  expect(written).toMatchObject({ status: 0 });
  const { version } = JSON.parse(await readFile(join(root, 'package.json'), 'utf8'));
  release = join(directory, `naru-${version}`);
  await runOrThrow('tar', ['-xzf', `${release}-${target}.tar.gz`], directory);
}, 300_000);

afterAll(() => rm(directory, { recursive: true, force: true }));

describe('the release', () => {
  test('matches its manifest and its checksums', async ({ skip }) => {
    skip(missing !== undefined, missing);
    const { version } = JSON.parse(await readFile(join(release, 'package.json'), 'utf8'));
    const archive = `naru-${version}-${target}.tar.gz`;
    const sum = createHash('sha256').update(await readFile(join(directory, archive)));
    expect(await readFile(join(directory, 'SHA256SUMS'), 'utf8')).toBe(`${sum.digest('hex')}  ${archive}\n`);
    expect((await readdir(directory)).sort()).toEqual([`naru-${version}`, archive, 'SHA256SUMS'].sort());
    expect(await readdir(release)).toEqual(
      expect.arrayContaining(['LICENSE', 'NOTICE.txt', 'README.md', 'bin', 'deploy', 'dist', 'sbom.cdx.json']),
    );
    const tools = (await readdir(join(root, 'bin'))).filter((name) => !name.startsWith('.'));
    expect(await readdir(join(release, 'bin'))).toEqual(tools);
  });

  test('lists the installed packages in its bill of materials, and has no others', async ({ skip }) => {
    skip(missing !== undefined, missing);
    const { packages } = JSON.parse(await readFile(join(root, 'package-lock.json'), 'utf8'));
    const { components } = JSON.parse(await readFile(join(release, 'sbom.cdx.json'), 'utf8'));
    const listed = (components as Component[]).map(({ name, version }) => `${name}@${version}`);
    // These packages are in the bundle.
    const installed = [
      ...(await installedPackages()),
      '@bufbuild/protobuf',
      '@exodus/bytes',
      'croner',
      'fzstd',
      'jose',
      'preact',
      'uplot',
    ];
    const versions = installed.map(
      (path) => `${path.split('/node_modules/').at(-1)}@${packages[`node_modules/${path}`].version}`,
    );
    // A version that is installed in two places is listed once.
    expect(listed.sort()).toEqual([...new Set(versions)].sort());
    // The client of S3 is a development package in the repository.
    const others = installed.filter((name) => !/^(@aws|@smithy\/|bowser$)/.test(name));
    expect(others.filter((name) => packages[`node_modules/${name}`].dev)).toEqual([]);
    expect(installed).toEqual(
      expect.arrayContaining(['@node-rs/crc32-linux-x64-gnu', '@node-rs/crc32-linux-arm64-gnu']),
    );
  });

  test('has the client of S3', async ({ skip }) => {
    skip(missing !== undefined, missing);
    const program = "typeof new (require('@aws-sdk/client-s3').S3Client)({ region: 'none' }).send";
    expect(await runOrThrow(pinnedNode, ['-p', program], release)).toBe('function\n');
  });

  test('runs Connect and the schema registry', async ({ skip }) => {
    skip(missing !== undefined, missing);
    await checkInstalledConnect(join(release, 'bin/naru'), directory, pinnedNode);
  }, 200_000);

  test('starts, and writes nothing into the folder of another user', async ({ skip }) => {
    skip(missing !== undefined, missing);
    skip(process.getuid?.() !== 0, 'only root can give the folder to another user');
    await chown(release, 65_534, 65_534);
    const before = await readdir(release, { recursive: true });
    const { status, stdout } = await run(join(release, 'bin/naru'), ['broker', '--help'], directory);
    expect(status).toBe(0);
    expect(stdout).toContain('--config');
    expect(await runOrThrow(join(release, 'bin/kafka-topics.sh'), ['--version'], directory)).toMatch(
      /^\d+\.\d+\.\d+ \(Commit:[0-9a-f]{12}(-dirty)?\)\n$/,
    );
    expect(await readdir(release, { recursive: true })).toEqual(before);
  });
});

test('the same files give the same archive, whenever they were written', async () => {
  const time = new Date('2026-01-02T03:04:05Z');
  const archives: Buffer[] = [];
  for (const [i, names] of [
    ['a', 'b'],
    ['b', 'a'],
  ].entries()) {
    const place = join(directory, `written-${i}`);
    await mkdir(join(place, 'folder'), { recursive: true });
    for (const name of names) await writeFile(join(place, 'folder', name), name, { mode: i === 0 ? 0o644 : 0o600 });
    await writeArchive(join(place, 'archive'), place, 'folder', time);
    archives.push(await readFile(join(place, 'archive')));
  }
  expect(archives[0]?.equals(archives[1] as Buffer)).toBe(true);
});

test('invalid flags are reported by name', async () => {
  const wrong = await run(pinnedNode, ['scripts/release/main.ts', '--target', 'windows'], root);
  expect(wrong).toEqual({
    status: 1,
    stdout: '',
    stderr: "there is no target 'windows'; the targets are linux, linux-x64, linux-arm64, npm\n",
  });
});

/** Returns the paths of the packages relative to `node_modules`, including nested packages. */
async function installedPackages(): Promise<string[]> {
  const files = await readdir(join(release, 'node_modules'), { recursive: true });
  return files.flatMap((file) => /^((?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+)\/package\.json$/.exec(file)?.[1] ?? []);
}
