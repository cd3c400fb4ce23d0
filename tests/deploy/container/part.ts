import { join } from 'node:path';
import { condaPrograms, ifAvailable, Unavailable } from '../../harness/installed.ts';
import { isInstalled, lastLine, run } from '../../harness/processes.ts';
import { debianSlim } from '../hosts/image.ts';
import { buildReleases } from '../hosts/releases.ts';
import type { Part, Results } from '../part.ts';
import { Engine } from './engine.ts';
import type { ComposeFile } from './project.ts';
import { checkPublishing } from './publishing.ts';
import { checkDefaults, checkEntryPoint, checkProject, checkTestcontainers } from './scenarios.ts';
import { checkTestcontainersForNode } from './testcontainers.ts';

const root = join(import.meta.dirname, '../../..');
const base = 'localhost/naru-base';
const image = 'localhost/naru';
const composeFiles = [
  'deploy/container/compose.yaml',
  'deploy/container/three-nodes/compose.yaml',
  'tests/deploy/container/apache-kafka.yaml',
  'tests/deploy/container/bitnami.yaml',
  'tests/deploy/container/zookeeper.yaml',
];

/** Checks the Compose files. The whole form also builds the image and runs their services. */
export const part: Part = {
  name: 'container',
  run: async (results, form) => {
    const files = await ifAvailable(() => readComposeFiles(results));
    if (files instanceof Unavailable) results.skip('the Compose files and their clusters', files.message);
    if (form === 'short') return;
    const outcome = await ifAvailable(() => checkImage(results, files instanceof Unavailable ? [] : files));
    if (outcome instanceof Unavailable) results.skip('building and running the image', outcome.message);
  },
};

async function readComposeFiles(results: Results): Promise<ComposeFile[]> {
  const name = 'docker-compose';
  // Version 1, which Debian 12 has, does not implement the Compose Specification.
  const isCurrent = /^v?([2-9]|\d\d)/.test((await run(name, ['version', '--short'])).stdout);
  const program = isCurrent ? name : join(await condaPrograms(name, [name]), name);
  const files: ComposeFile[] = [];
  for (const file of composeFiles) {
    const argv = ['--file', join(root, file), 'config', '--format', 'json'];
    const { status, stdout, stderr } = await run(program, argv, { env: { NARU_IMAGE: image } });
    results.check(`docker-compose config accepts ${file}`, status === 0, stderr);
    if (status === 0) files.push(JSON.parse(stdout));
  }
  return files;
}

async function checkImage(results: Results, files: readonly ComposeFile[]): Promise<void> {
  await checkMachine();
  using engine = new Engine();
  try {
    await engine.importRoot(await debianSlim((line) => results.say(line)), base);
  } catch (error) {
    throw new Unavailable(`there is no base image: ${(error as Error).message}`);
  }
  const release = await buildReleases();
  const { folder, version } = release;
  const argv = [`--build-arg=BASE=${base}`, `--build-arg=VERSION=${version}`, `--tag=${image}`];
  const built = await engine.build([...argv, '--file', join(root, 'deploy/container/Containerfile'), folder]);
  results.check('buildah builds the image on a base from mmdebstrap', built.status === 0, built.stderr);
  if (built.status !== 0) return;
  // If the base image does not run either, the cause is the machine.
  const probe = await engine.runOnce(base, '/bin/true');
  const printed = probe.status === 0 ? await engine.runOnce(image, 'version') : undefined;
  if (printed === undefined) results.skip('podman run starts the image', lastLine(probe.stderr));
  else results.check('podman run starts the image', printed.stdout.includes(version), printed.stderr);
  await checkEntryPoint(results, engine, image);
  await checkDefaults(results, engine, image);
  await checkTestcontainers(results, engine, image);
  for (const file of files) await checkProject(results, engine, file);
  await checkTestcontainersForNode(results, engine, image);
  await checkPublishing(results, engine, base, release);
}

async function checkMachine(): Promise<void> {
  for (const program of ['buildah', 'podman', 'mmdebstrap', 'ip']) {
    if (await isInstalled(program)) continue;
    throw new Unavailable(`${program} is not installed (apt-get install buildah podman crun mmdebstrap iproute2)`);
  }
  const { status, stderr } = await run('unshare', ['--mount', '--net', 'true']);
  if (status !== 0) throw new Unavailable(`namespaces cannot be created, which needs root: ${lastLine(stderr)}`);
}
