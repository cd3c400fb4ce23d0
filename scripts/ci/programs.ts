import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';

export const root = join(import.meta.dirname, '../..');

/** The ignored folder into which programs from conda-forge are installed. */
const condaPrefix = join(root, '.cache/conda');

/** The `PATH` of the stages. It starts with the pinned Node. */
export const searchPath = [join(root, 'node_modules/.bin'), process.env.PATH, join(condaPrefix, 'bin')].join(delimiter);

/** Accepts the name of a program, or the absolute path of a file. */
export function isInstalled(program: string): boolean {
  return searchPath.split(delimiter).some((folder) => existsSync(resolve(folder, program)));
}

const podNetwork = '/usr/lib/cni/ptp';
const arm64Library = '/usr/aarch64-linux-gnu/lib/libstdc++.so.6';

/** The Debian package of each program whose name differs from the name of the package. */
const debianPackages: Readonly<Record<string, string>> = {
  'ansible-playbook': 'ansible-core',
  cc: 'gcc',
  [podNetwork]: 'containernetworking-plugins',
  go: 'golang-go',
  ip: 'iproute2',
  javac: 'default-jdk-headless',
  kubectl: 'kubernetes-client',
  mariadbd: 'mariadb-server',
  'mkfs.ext4': 'e2fsprogs',
  'mkfs.xfs': 'xfsprogs',
  mvn: 'maven',
  nft: 'nftables',
  pg_ctlcluster: 'postgresql',
  pgrep: 'procps',
  promtool: 'prometheus',
  'qemu-aarch64': 'qemu-user',
  [arm64Library]: 'libstdc++6-arm64-cross',
  ssh: 'openssh-client',
  'systemd-analyze': 'systemd',
  'systemd-nspawn': 'systemd-container',
};

/** Debian has no packages of these programs. */
const fromConda: readonly string[] = ['actionlint', 'flux'];

export const arm64: readonly string[] = ['qemu-aarch64', arm64Library];
export const java: readonly string[] = ['javac', 'mvn'];
export const faults: readonly string[] = ['cc', 'ip', 'mkfs.ext4', 'mkfs.xfs'];
export const connectServers: readonly string[] = [
  'pg_ctlcluster',
  'pgbouncer',
  'mariadbd',
  'redis-server',
  'openssl',
  ...java,
];
export const deployChecks: readonly string[] = [
  'ansible-playbook',
  'ansible-lint',
  'yamllint',
  'shellcheck',
  'systemd-analyze',
  'kubectl',
  'flux',
  'promtool',
  'prometheus-node-exporter',
  'ip',
];
export const deployHosts: readonly string[] = [
  'systemd-nspawn',
  'mmdebstrap',
  'ssh',
  'pgrep',
  'kcat',
  'curl',
  'buildah',
  'podman',
  'crun',
  'docker-registry',
];
export const kubernetes: readonly string[] = [
  'containerd',
  'runc',
  podNetwork,
  'buildah',
  'mmdebstrap',
  'catatonit',
  'nft',
  'conntrack',
  'ip',
  'pgrep',
  'openssl',
  'curl',
];

/** The programs that test files need, by their paths. */
export function programsOfTests(files: readonly string[]): string[] {
  const needs: readonly (readonly [RegExp, readonly string[]])[] = [
    [/^tests\/console\//, ['chromium', 'nginx']],
    [/^tests\/site\//, ['chromium']],
    [/^tests\/(connect|schema-registry)\//, connectServers],
    [/^tests\/compatibility\//, ['pg_ctlcluster']],
    [/rotation.*\.system\./, ['logrotate']],
    [/^tests\/(processes|chaos|deploy|aged|manual)\/|\.system\./, ['openssl', 'kubectl', 'kcat', ...faults]],
    [/^tests\/package\//, arm64],
    [/^tests\/(streams\/|chaos\/|processes\/tiered)/, java],
  ];
  return needs.flatMap(([pattern, programs]) => (files.some((file) => pattern.test(file)) ? programs : []));
}

function succeeds(program: string, ...argv: string[]): boolean {
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
  return spawnSync(program, argv, { env, stdio: ['ignore', 'ignore', 'inherit'], timeout: 600_000 }).status === 0;
}

/**
 * Debian packages are installed only as root. A program that cannot be installed is not an error, because the tests
 * that need the program report that they were skipped.
 */
export function installMissing(needed: readonly string[]): void {
  const missing = (): string[] => [...new Set(needed)].filter((program) => !isInstalled(program));
  for (const program of missing().filter((each) => fromConda.includes(each))) {
    // `create` would delete the programs that the prefix already has.
    const verb = existsSync(join(condaPrefix, 'conda-meta')) ? 'install' : 'create';
    succeeds('micromamba', verb, '--yes', '--quiet', '--prefix', condaPrefix, '-c', 'conda-forge', program);
  }

  const packages = missing()
    .filter((program) => !fromConda.includes(program))
    .map((program) => debianPackages[program] ?? program);
  if (packages.length > 0 && process.getuid?.() === 0 && isInstalled('apt-get')) {
    console.log(`installing ${packages.join(' ')}`);
    const install = (...names: string[]) =>
      succeeds('apt-get', 'install', '-qq', '-y', '--no-install-recommends', ...names);
    succeeds('apt-get', 'update', '-qq');
    // One unavailable package makes the whole installation fail.
    if (!install(...packages)) for (const name of packages) install(name);
  }

  for (const program of missing()) console.log(`${program} is not installed; the tests that need it will be skipped`);
}
