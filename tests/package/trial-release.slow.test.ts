/**
 * A whole release of a scratch version, in a copy of the repository. The stages of the gate are stand-ins, and the
 * registry is a Verdaccio on the loopback interface. Each test continues from the one before it.
 */
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readManifest } from '../../scripts/package/manifest.ts';
import { packageNames } from '../../scripts/release/packages.ts';
import { repositoryFiles } from '../../scripts/repository-files.ts';
import { npmPackages } from '../harness/installed.ts';
import { freePort, freePortOffset } from '../harness/ports.ts';
import { Program } from '../harness/processes.ts';
import { root, run, runOrThrow } from './packed.ts';

const version = '0.99.0';
const previous = readManifest(root).version;
const folder = mkdtempSync(join(tmpdir(), 'naru-trial-'));
const copy = join(folder, 'naru');
/** The second stand-in fails while this file exists. */
const fault = join(folder, 'fault');
const journal = join(folder, 'journal');

/** The variables of a machine on which the owner has set up publishing must not reach the trial. */
const env = { NPM_REGISTRY: '', NPM_PACKAGES: '', NPM_TOKEN: '', IMAGE_NAME: '', GITHUB_ACTIONS: '' };
const place = { cwd: copy, env, timeoutMs: 600_000 };
const git = (...argv: string[]) => runOrThrow('git', argv, place).then((output) => output.trim());
const read = (path: string) => readFileSync(join(copy, path), 'utf8');
const replace = (path: string, old: string | RegExp, text: string) =>
  writeFileSync(join(copy, path), read(path).replace(old, text));
const stagesRun = () => (existsSync(journal) ? readFileSync(journal, 'utf8').trim().split('\n') : []);

async function npm(argv: string[], more = {}) {
  const { status, stdout, stderr } = await run('npm', argv, { ...place, env: { ...env, ...more } });
  return { status, output: stdout + stderr };
}

const refusal = (text: string) => ({ status: 1, output: expect.stringContaining(text) });

function useStandIns(): void {
  const stage = (name: string, command: string) => ({
    name,
    description: 'A stand-in',
    command: `echo ${name} >> ${journal} && ${command}`,
    minutesMax: 1,
  });
  // The real gate has declared skips, and such a result counts only under the same rule for skips.
  const counts = JSON.stringify({ numPassedTests: 1, numFailedTests: 0, numPendingTests: 1 });
  const skip = `echo '${counts}' > "$NARU_TEST_REPORT" && touch "$NARU_TEST_JUNIT"`;
  const stages = [stage('first', skip), stage('second', `test ! -e ${fault}`), stage('third', 'true')];
  const search = { ...stage('search', 'sleep 3'), minutes: 0.95 };
  appendFileSync(join(copy, 'scripts/ci/gates.ts'), `gates.release.splice(0, Infinity, ...${JSON.stringify(stages)});`);
  appendFileSync(join(copy, 'scripts/ci/exploration.ts'), `searches.splice(0, Infinity, ${JSON.stringify(search)});`);
  replace('scripts/ci/results.ts', /searchMinutes = \d+/, 'searchMinutes = 0.04');
}

beforeAll(async () => {
  for (const file of repositoryFiles(root)) cpSync(join(root, file), join(copy, file));
  await git('init', '--quiet');
  await git('config', 'user.name', 'Trial');
  await git('config', 'user.email', 'trial@example.com');
  await git('add', '--all');
  await git('commit', '--quiet', '--message', 'Copy the repository');
  await runOrThrow('npm', ['install', '--no-save', '--prefer-offline', '--no-audit', '--no-fund'], place);
}, 600_000);

afterAll(() => rmSync(folder, { recursive: true, force: true }), 120_000);

describe('npm version', { timeout: 300_000 }, () => {
  test('refuses a released version, and changes nothing', async () => {
    expect(await npm(['version', '0.8.0'])).toEqual(refusal('0.8.0 is already released'));
    expect(await git('status', '--porcelain')).toBe('');
  });

  test('sets the version wherever it names a file, an image or a package, and creates no tag', async () => {
    expect(await npm(['version', version])).toMatchObject({ status: 0 });
    // Sentences and notes are history. Outside them, the previous version must be gone.
    const lines = await git('grep', '-hF', previous, '--', ':!tests', ':!docs/releases', ':!*-lock.json');
    const inName = new RegExp(`\\S*(?:\\w[-:=]|Tag: |version"?: ["']+)${RegExp.escape(previous)}`, 'g');
    expect(lines.match(inName)).toBeNull();
    expect(await git('tag')).toBe('');
    await runOrThrow('node', ['scripts/tidy.ts'], place);
    await runOrThrow('npm', ['ci', '--dry-run', '--ignore-scripts', '--offline'], place);
  });
});

describe('npm run release:finish', { timeout: 900_000 }, () => {
  const finish = () => npm(['run', 'release:finish'], { NARU_CI_STRICT: undefined });

  test('refuses uncommitted changes, and a version that the changelog does not describe', async () => {
    useStandIns();
    expect(await finish()).toEqual(refusal('a release needs a clean commit'));
    await git('add', '--all');
    await git('commit', '--quiet', '--message', 'Begin the version');
    expect(await finish()).toEqual(refusal(`CHANGELOG.md does not describe ${version}`));
    expect(stagesRun()).toEqual([]);
  });

  test('stops at the stage that fails, and releases nothing', async () => {
    replace('CHANGELOG.md', 'Not released yet. |', 'Not released yet. A trial |');
    await git('commit', '--quiet', '--all', '--message', 'Describe the version');
    writeFileSync(fault, '');
    expect(await finish()).toEqual(refusal('Nothing is released'));
    expect(stagesRun()).toEqual(['first', 'second']);
    expect([await git('status', '--porcelain'), await git('tag')]).toEqual(['', '']);
    expect(existsSync(join(copy, 'release'))).toBe(false);
    expect(await npm(['run', 'release:publish'])).toEqual(refusal('this commit is not the release'));
  });

  test('resumes with that stage, and creates no tag if packing fails', async () => {
    rmSync(fault);
    // A file in the place of the output directory.
    writeFileSync(join(copy, 'release'), '');
    appendFileSync(join(copy, '.git/info/exclude'), 'release\n');
    expect(await finish()).toEqual(refusal('Packing failed'));
    expect(stagesRun()).toEqual(['first', 'second', 'second', 'third', 'search']);
    expect(await git('tag')).toBe('');
  });

  test('then only packs and tags the commit that marks the version as released', async () => {
    rmSync(join(copy, 'release'));
    rmSync(journal);
    expect(await finish()).toEqual({ status: 0, output: expect.stringContaining(`Released ${version}`) });
    expect(stagesRun()).toEqual([]);
    expect(await git('log', '-2', '--format=%s')).toBe(`Release ${version}\nDescribe the version`);
    expect([await git('status', '--porcelain'), await git('describe')]).toEqual(['', `v${version}`]);
    expect(read('CHANGELOG.md')).toContain(`(docs/releases/${version}.md) | A trial |`);
    expect(read(`docs/releases/${version}.md`)).not.toContain('not released');
    expect(read('release/SHA256SUMS').match(/-0\.99\.0/g)).toHaveLength(3 + packageNames.length);
  });
});

describe('npm run release:publish', { timeout: 600_000 }, () => {
  let verdaccio: Program | undefined;
  let settings: Record<string, string>;
  const publish = (more = {}) => npm(['run', 'release:publish'], { ...settings, ...more });
  const published = async () => {
    const responses = packageNames.map((name) => fetch(`${settings.NPM_REGISTRY}/${name}/${version}`));
    return (await Promise.all(responses)).flatMap(({ ok }, i) => (ok ? [packageNames[i]] : []));
  };

  beforeAll(async () => {
    const installed = await npmPackages('verdaccio', ['verdaccio@6']);
    const listen = `127.0.0.1:${await freePort()}`;
    const own = { access: '$all', publish: '$authenticated' };
    const configuration = {
      listen,
      storage: join(folder, 'storage'),
      auth: { htpasswd: { file: join(folder, 'users') } },
      max_body_size: '100mb',
      // Only the dependencies come from the machine's registry.
      uplinks: { machine: { url: (await runOrThrow('npm', ['config', 'get', 'registry'], root)).trim() } },
      packages: { naru: own, '@naru/*': own, '**': { access: '$all', proxy: 'machine' } },
    };
    writeFileSync(join(folder, 'verdaccio.yaml'), JSON.stringify(configuration));
    verdaccio = new Program(join(installed, 'node_modules/.bin/verdaccio'), ['-c', join(folder, 'verdaccio.yaml')]);
    const url = `http://${listen}`;
    await verdaccio.waitUntilReady('Verdaccio', () =>
      fetch(`${url}/-/ping`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
    const response = await fetch(`${url}/-/user/org.couchdb.user:owner`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ name: 'owner', password: 'a trial password' }),
    });
    const { token } = (await response.json()) as { token: string };
    settings = { NPM_REGISTRY: url, NPM_PACKAGES: packageNames.join(' '), NPM_TOKEN: token };
  }, 300_000);

  afterAll(() => verdaccio?.kill());

  test('skips each step that the owner has not set up, and says so', async () => {
    const skipped = /Skipped publishing the npm packages: set NPM_TOKEN .*\nSkipped publishing the container image/;
    expect(await publish({ NPM_TOKEN: '' })).toEqual({ status: 0, output: expect.stringMatching(skipped) });
    expect(await published()).toEqual([]);
  });

  test('refuses a wrong token, a package without its peer, and a changed file', async () => {
    expect(await publish({ NPM_TOKEN: 'wrong' })).toEqual(refusal('E401'));
    expect(await publish({ NPM_PACKAGES: '@naru/streams' })).toEqual(refusal('@naru/streams needs @naru/client'));
    const sums = read('release/SHA256SUMS');
    replace('release/SHA256SUMS', /\w{4}(?= {2}naru-testing)/, 'none');
    expect(await publish()).toEqual(refusal('does not match SHA256SUMS'));
    writeFileSync(join(copy, 'release/SHA256SUMS'), sums);
    expect(await published()).toEqual([]);
  });

  test('publishes the named packages, and continues with the others when it is repeated', async () => {
    expect(await publish({ NPM_PACKAGES: '@naru/client' })).toMatchObject({ status: 0 });
    expect(await published()).toEqual(['@naru/client']);
    expect(await publish()).toEqual({ status: 0, output: expect.stringContaining(`client@${version} is already`) });
    expect(await published()).toEqual(packageNames);
  });

  test('a user installs the packages by their names, and runs the first program of the manual', async () => {
    const cwd = join(folder, 'application');
    mkdirSync(cwd);
    writeFileSync(join(cwd, 'package.json'), '{}');
    const registry = [`--registry=${settings.NPM_REGISTRY}`, `--cache=${join(folder, 'npm-cache')}`];
    await runOrThrow('npm', ['install', ...registry, '--no-audit', ...packageNames], { cwd, timeoutMs: 400_000 });
    const offset = await freePortOffset(3, 3);
    const naru = join(cwd, 'node_modules/.bin/naru');
    const cluster = new Program(naru, ['cluster', 'start', '--port-offset', `${offset}`], { cwd });
    try {
      await cluster.waitUntilReady('the cluster', () => cluster.stdout.includes('Naru is ready'));
      const program = /```js\n(\/\/ app\.mjs.*?)```/s.exec(read('docs/start/first-program.md'))?.[1] ?? '';
      writeFileSync(
        join(cwd, 'app.mjs'),
        program.replaceAll(/(?<=localhost:)\d+/g, (port) => `${+port + offset}`),
      );
      expect(await runOrThrow('node', ['app.mjs'], cwd)).toBe('ada ordered 2 x tea\n');
    } finally {
      await cluster.stop('SIGINT');
    }
  });
});
