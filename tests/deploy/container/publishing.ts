import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { freePort } from '../../harness/ports.ts';
import { isInstalled, Program, run } from '../../harness/processes.ts';
import type { Releases } from '../hosts/releases.ts';
import type { Results } from '../part.ts';
import type { Engine } from './engine.ts';

const root = join(import.meta.dirname, '../../..');
const timeoutMs = 600_000;
const [user, token] = ['owner', 'a-trial-password'];

/** Publishes the image as the release workflow does, to a registry on the loopback interface, and pulls it again. */
export async function checkPublishing(
  results: Results,
  engine: Engine,
  base: string,
  release: Releases,
): Promise<void> {
  if (!(await isInstalled('docker-registry')))
    return results.skip('publishing the image', 'apt-get install docker-registry');
  const { folder, version } = release;
  const other = process.arch === 'x64' ? 'linux-arm64' : 'linux-x64';
  await run(process.execPath, ['scripts/release/main.ts', '--target', other, '--output', folder], {
    cwd: root,
    timeoutMs,
  });
  const host = `127.0.0.1:${await freePort()}`;
  await using _ = await startRegistry(engine.folder, host);
  const login = ['--tls-verify=false', `--creds=${user}:${token}`];

  // The image for the other processor is never run, so its base needs only the label.
  await engine.podman('manifest', 'create', 'bases');
  for (const arch of ['amd64', 'arm64']) {
    await engine.podman('import', '--quiet', `--arch=${arch}`, join(engine.folder, 'root.tar'), `${base}:${arch}`);
    await engine.podman('manifest', 'add', 'bases', `containers-storage:${base}:${arch}`);
  }
  await engine.podman('manifest', 'push', ...login, '--all', 'bases', `docker://${host}/base`);

  const env = { ...buildahSettings(engine.folder), IMAGE_BASE: `${host}/base` };
  const publish = (password: string) => {
    const argv = JSON.stringify([{ folder, version }, `${host}/naru`, user, password]);
    const code = `require('./scripts/release/registries.ts').publishImage(...${argv})`;
    return run(process.execPath, ['--eval', code], { cwd: root, env, timeoutMs });
  };
  const refused = await publish('wrong');
  results.check(
    'a wrong password stops the publishing',
    /authentication required|unauthorized/.test(refused.stderr),
    refused.stderr,
  );
  const published = await publish(token);
  results.check('the image is published', published.status === 0, published.stderr);
  if (published.status !== 0) return;

  for (const [arch, machine] of [
    ['amd64', 0x3e],
    ['arm64', 0xb7],
  ] as const) {
    const id = await engine.podman('pull', '--quiet', ...login, `--arch=${arch}`, `${host}/naru:${version}`);
    const mounted = await engine.mount(id);
    const node = join(mounted.root, `usr/local/naru-${version}/runtime/bin/node`);
    // Byte 18 of an ELF file names its processor.
    const { stdout } = await run('od', ['--address-radix=n', '--format=u1', '--skip-bytes=18', '--read-bytes=1', node]);
    results.check(`the published image for ${arch} has the Node of that processor`, Number(stdout) === machine, stdout);
    const inspected = await engine.podman('image', 'inspect', id);
    results.check(`the published image for ${arch} has its health check`, inspected.includes('ready.mjs"'), inspected);
  }
}

async function startRegistry(folder: string, addr: string): Promise<Program> {
  // The registry accepts only bcrypt.
  const hashed = await run('perl', ['-e', 'print crypt($ARGV[0], q($2b$04$) . "." x 22)', token]);
  const [path, file] = [join(folder, 'users'), join(folder, 'registry.yml')];
  writeFileSync(path, `${user}:${hashed.stdout}\n`);
  const [authority, pem] = [new CertificateAuthority(), join(folder, 'registry.pem')];
  const { certificate, key } = authority.issue({ subject: [['CN', 'registry']], names: ['127.0.0.1'] });
  writeFileSync(pem, certificate + key);
  writeFileSync(join(folder, 'ca.pem'), authority.certificate);
  const storage = { filesystem: { rootdirectory: join(folder, 'registry') } };
  const auth = { htpasswd: { realm: 'trial', path } };
  writeFileSync(
    file,
    JSON.stringify({ version: '0.1', http: { addr, tls: { certificate: pem, key: pem } }, storage, auth }),
  );
  const registry = new Program('docker-registry', ['serve', file]);
  await registry.waitUntilReady('the registry', () => registry.output.includes('listening on'));
  return registry;
}

/** A store of its own, the CA of the registry, and a build that needs no container runtime. */
function buildahSettings(folder: string): Record<string, string> {
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const storage = `[storage]\ndriver="overlay"\ngraphroot="${folder}/publisher"\nrunroot="${folder}/publisher-run"\n`;
  return {
    BUILDAH_ISOLATION: 'chroot',
    CONTAINERS_STORAGE_CONF: file('storage.conf', storage),
    SSL_CERT_FILE: join(folder, 'ca.pem'),
    CONTAINERS_CONF: file('containers.conf', '[containers]\ndefault_ulimits=["nofile=8192:8192", "nproc=4096:4096"]\n'),
  };
}
