/** Uploads the files of a release to a registry of npm packages, and to one of container images. */
import { hash } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readManifest, root } from '../package/manifest.ts';
import { packageFile, packageNames } from './packages.ts';
import { ReleaseError, run } from './run.ts';

export interface Release {
  /** The output directory of `npm run release`. */
  readonly folder: string;
  readonly version: string;
}

/** Publishes only the named packages, because the other names may belong to someone else. */
export function publishPackages(release: Release, names: readonly string[], registry: string, token: string): void {
  checkNames(names);
  if (!/^https?:\/\/\S+$/.test(registry)) throw new ReleaseError(`NPM_REGISTRY must be a URL, not '${registry}'`);
  const url = registry.replace(/\/?$/, '/');
  // Other users of the machine could read a token in the arguments.
  const env = { ...process.env, [`npm_config_${url.replace(/^https?:/, '')}:_authToken`]: token };
  const npm = (...argv: string[]): string =>
    run('npm', [...argv, `--registry=${url}`, `--@naru:registry=${url}`, '--loglevel=error'], release.folder, env);
  const integrityOf = (id: string): string => {
    try {
      return npm('view', id, 'dist.integrity', '--prefer-online').trim();
    } catch (error) {
      if (error instanceof ReleaseError && error.message.includes('E404')) return '';
      throw error;
    }
  };
  const files = packageNames
    .filter((name) => names.includes(name))
    .map((name) => ({ id: `${name}@${release.version}`, ...checkedFile(release, packageFile(name, release.version)) }));
  const tag = release.version.includes('-') ? 'next' : 'latest';
  for (const { id, path, content } of files) {
    const published = integrityOf(id);
    if (published === '') npm('publish', path, '--access=public', `--tag=${tag}`);
    else if (published !== `sha512-${hash('sha512', content, 'base64')}`)
      throw new ReleaseError(
        `the registry has ${id} with other contents: a version cannot change, so release a new one`,
      );
    console.log(published === '' ? `Published ${id}` : `${id} is already published`);
  }
}

/** Builds one image for both processors with Buildah. The Containerfile verifies the checksums of the archives. */
export function publishImage({ folder, version }: Release, name: string, user: string, token: string): void {
  const host = /^([^/]+[.:][^/]+)\/[^:@]+$/.exec(name)?.[1];
  if (host === undefined) throw new ReleaseError(`IMAGE_NAME must be REGISTRY/PATH without a tag, not '${name}'`);
  const secrets = mkdtempSync(join(tmpdir(), 'naru-login-'));
  const env = { ...process.env, REGISTRY_AUTH_FILE: join(secrets, 'auth.json') };
  const buildah = (argv: readonly string[]): string => run('buildah', argv, root, env);
  // A list of an earlier attempt would get each processor twice.
  const list = `localhost/naru-release:${process.pid}-${Date.now()}`;
  const base = process.env.IMAGE_BASE ? [`--build-arg=BASE=${process.env.IMAGE_BASE}`] : [];
  try {
    const auth = Buffer.from(`${user}:${token}`).toString('base64');
    writeFileSync(env.REGISTRY_AUTH_FILE, JSON.stringify({ auths: { [host]: { auth } } }));
    // The format of OCI would drop the health check.
    const flags = ['--format=docker', '--platform=linux/amd64,linux/arm64', '--file=deploy/container/Containerfile'];
    buildah(['build', '--quiet', ...flags, ...base, `--build-arg=VERSION=${version}`, `--manifest=${list}`, folder]);
    buildah(['manifest', 'push', '--quiet', '--all', '--rm', '--format=v2s2', list, `docker://${name}:${version}`]);
  } finally {
    rmSync(secrets, { recursive: true });
  }
  console.log(`Published ${name}:${version}`);
}

function checkNames(names: readonly string[]): void {
  for (const name of names) {
    if (!packageNames.includes(name))
      throw new ReleaseError(`NPM_PACKAGES names '${name}', but the packages are ${packageNames.join(', ')}`);
    // npm installs a peer by its name, from whoever has published it.
    const { peerDependencies = {} } = readManifest(
      join(root, name === 'naru' ? '' : name.replace('@naru', 'services')),
    );
    const peer = packageNames.find((other) => other in peerDependencies && !names.includes(other));
    if (peer !== undefined) throw new ReleaseError(`${name} needs ${peer}: add it to NPM_PACKAGES`);
  }
}

function checkedFile({ folder }: Release, name: string): { path: string; content: Buffer } {
  const [path, sums] = [join(folder, name), join(folder, 'SHA256SUMS')];
  const content = existsSync(path) && existsSync(sums) ? readFileSync(path) : undefined;
  if (content === undefined || !readFileSync(sums, 'utf8').includes(`${hash('sha256', content)}  ${name}\n`))
    throw new ReleaseError(`${path} is missing or does not match SHA256SUMS: pack it with npm run release:finish`);
  return { path, content };
}
