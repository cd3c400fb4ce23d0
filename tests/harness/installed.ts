import { existsSync, realpathSync } from 'node:fs';
import { copyFile, mkdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { lastingPath } from './guardian/run.ts';
import { lastLine, run } from './processes.ts';

/** A program or its registry is not available. Tests that need the program are skipped and do not count as passed. */
export class Unavailable extends Error {
  override readonly name = 'Unavailable';
}

/** Resolves with the result of `start`, or with the `Unavailable` that it throws, so that a test can skip itself. */
export async function ifAvailable<T>(start: () => Promise<T>): Promise<T | Unavailable> {
  try {
    return await start();
  } catch (error) {
    if (error instanceof Unavailable) return error;
    throw error;
  }
}

/** Third-party clients are installed here, outside the project, and reused by the next run. */
const cacheDirectory = process.env.NARU_CONFORMANCE_CACHE ?? lastingPath('naru-conformance');
const installTimeoutMs = 180_000;
/** Compiling librdkafka takes several minutes of one core. */
const buildTimeoutMs = 1_200_000;

/** Installs packages from the npm registry. Returns the directory that contains their node_modules. */
export async function npmPackages(name: string, packages: readonly string[]): Promise<string> {
  const directory = join(cacheDirectory, 'npm', name);
  if (existsSync(join(directory, 'installed'))) return directory;
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, 'package.json'), '{"private":true}\n');
  const argv = ['install', '--no-audit', '--no-fund', '--ignore-scripts', '--loglevel=error', ...packages];
  const { status, stderr } = await run('npm', argv, { cwd: directory, timeoutMs: installTimeoutMs });
  if (status !== 0) throw new Unavailable(`npm cannot install ${packages.join(', ')}: ${lastLine(stderr)}`);
  await writeFile(join(directory, 'installed'), '');
  return directory;
}

/** Builds a native package with the headers of the installed Node, without downloads. Returns the path of that Node. */
export async function builtAddon(directory: string, name: string): Promise<string> {
  // The project's pinned Node.js cannot be used, because it has no headers.
  const installed = await run('sh', ['-c', 'PATH=/usr/local/bin:/usr/bin:/bin; command -v node; command -v npm']);
  const [node = '', npm = ''] = installed.stdout.trim().split('\n');
  const headers = join(dirname(dirname(node)), 'include', 'node', 'node.h');
  if (npm === '' || !existsSync(headers))
    throw new Unavailable(`${name} must be built from source, but Node's headers are not installed`);
  if (existsSync(join(directory, 'built'))) return node;
  // The global prefix is configurable, so it does not necessarily contain npm itself.
  const gyp = join(dirname(dirname(realpathSync(npm))), 'node_modules', 'node-gyp', 'bin', 'node-gyp.js');
  const argv = [gyp, 'rebuild', `--nodedir=${dirname(dirname(node))}`];
  const cwd = join(directory, 'node_modules', name);
  const { status, stdout, stderr } = await run(node, argv, { cwd, timeoutMs: buildTimeoutMs });
  if (status !== 0) throw new Unavailable(`${name} cannot be built: ${lastLine(stderr || stdout)}`);
  await writeFile(join(directory, 'built'), '');
  return node;
}

/** Installs a native package with its publisher's binary. Returns the directory that contains its node_modules. */
export async function prebuiltAddon(name: string, npmName: string): Promise<string> {
  const directory = await npmPackages(name, [npmName]);
  const installer = join(directory, 'node_modules', '.bin', 'node-pre-gyp');
  const cwd = join(directory, 'node_modules', npmName);
  const { status } = await run(process.execPath, [installer, 'install'], { cwd, timeoutMs: installTimeoutMs });
  if (status !== 0) throw new Unavailable(`the binary of ${npmName} cannot be downloaded`);
  return directory;
}

/** Installs packages from PyPI into a separate environment. Returns its Python interpreter. */
export async function pythonPackages(name: string, packages: readonly string[]): Promise<string> {
  const directory = join(cacheDirectory, 'python', name);
  const python = join(directory, 'bin', 'python');
  if (existsSync(join(directory, 'installed'))) return python;
  const made = await run('python3', ['-m', 'venv', directory], { timeoutMs: installTimeoutMs });
  if (made.status !== 0)
    throw new Unavailable(`cannot create a Python environment: ${lastLine(made.stderr || made.stdout)}`);
  const argv = ['-m', 'pip', 'install', '--quiet', '--disable-pip-version-check', ...packages];
  const { status, stderr } = await run(python, argv, { timeoutMs: installTimeoutMs });
  if (status !== 0) throw new Unavailable(`pip cannot install ${packages.join(', ')}: ${lastLine(stderr)}`);
  await writeFile(join(directory, 'installed'), '');
  return python;
}

/** Installs packages from conda-forge into a separate environment. Returns the directory of their programs. */
export async function condaPrograms(name: string, packages: readonly string[]): Promise<string> {
  const directory = join(cacheDirectory, 'conda', name);
  if (existsSync(join(directory, 'installed'))) return join(directory, 'bin');
  await rm(directory, { recursive: true, force: true });
  const argv = ['create', '--yes', '--quiet', '--prefix', directory, '--channel', 'conda-forge', ...packages];
  const { status, stdout, stderr } = await run('micromamba', argv, { timeoutMs: buildTimeoutMs });
  if (status !== 0)
    throw new Unavailable(`micromamba cannot install ${packages.join(', ')}: ${lastLine(stderr || stdout)}`);
  await writeFile(join(directory, 'installed'), '');
  return join(directory, 'bin');
}

/** Builds a program of one file with modules from the Go module proxy. Returns its path. */
export async function goProgram(name: string, source: string, packages: readonly string[]): Promise<string> {
  const go = existsSync('/usr/local/go/bin/go') ? '/usr/local/go/bin/go' : 'go';
  const directory = join(cacheDirectory, 'go', name);
  await mkdir(directory, { recursive: true });
  await copyFile(source, join(directory, 'main.go'));
  if (!existsSync(join(directory, 'go.sum'))) {
    await writeFile(join(directory, 'go.mod'), `module ${name}\n`);
    const { status, stderr } = await run(go, ['get', ...packages], { cwd: directory, timeoutMs: installTimeoutMs });
    if (status === null) throw new Unavailable(`go is not installed: ${lastLine(stderr)}`);
    if (status !== 0) throw new Unavailable(`go cannot get ${packages.join(', ')}: ${lastLine(stderr)}`);
  }
  const { status, stderr } = await run(go, ['build', '-o', name, '.'], { cwd: directory, timeoutMs: buildTimeoutMs });
  if (status !== 0) throw new Error(`${source} does not compile: ${stderr.slice(0, 500)}`);
  return join(directory, name);
}

/**
 * Installs artifacts from Maven Central (`group:artifact:version`) with their runtime dependencies. Returns the class
 * path.
 */
export async function mavenClassPath(name: string, artifacts: readonly string[]): Promise<string> {
  const directory = join(cacheDirectory, 'maven', name);
  const jars = join(directory, 'jars');
  if (existsSync(join(directory, 'installed'))) return join(jars, '*');
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, 'pom.xml'), pomOf(artifacts));
  // Uses Maven itself, which is configured with this machine's repositories.
  const argv = ['-q', '-B', 'dependency:copy-dependencies', '-DincludeScope=runtime', `-DoutputDirectory=${jars}`];
  const { status, stdout, stderr } = await run('mvn', argv, { cwd: directory, timeoutMs: installTimeoutMs });
  if (status !== 0)
    throw new Unavailable(`Maven cannot install ${artifacts.join(', ')}: ${lastLine(stderr || stdout)}`);
  await writeFile(join(directory, 'installed'), '');
  return join(jars, '*');
}

function pomOf(artifacts: readonly string[]): string {
  const dependencies = artifacts.map((artifact) => {
    const [group, id, version, classifier] = artifact.split(':');
    const coordinates = `<groupId>${group}</groupId><artifactId>${id}</artifactId><version>${version}</version>`;
    return `<dependency>${coordinates}${classifier ? `<classifier>${classifier}</classifier>` : ''}</dependency>`;
  });
  return [
    '<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>',
    '<groupId>naru</groupId><artifactId>third-party-clients</artifactId><version>1</version>',
    `<dependencies>${dependencies.join('')}</dependencies></project>\n`,
  ].join('\n');
}
