import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const version = '1.36.3';
const prometheusOperator = 'github.com/prometheus-operator/prometheus-operator@v0.88.0';
const podMonitorFile = 'example/prometheus-operator-crd/monitoring.coreos.com_podmonitors.yaml';

const certManager = 'github.com/cert-manager/cert-manager@v1.21.3';
const certManagerFiles = ['certificates', 'issuers'].map((kind) => `deploy/crds/cert-manager.io_${kind}.yaml`);

/** Kept between runs, because the build takes long. */
const cache = process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache');
const folder = join(cache, 'naru', `kubernetes-${version}`);

export interface ControlPlaneFiles {
  /**
   * One program that runs as the API server, the controller manager or the scheduler, depending on the name by which it
   * is started.
   */
  readonly program: string;
  /** The definition of PodMonitors. */
  readonly podMonitors: string;
}

const files: ControlPlaneFiles = {
  program: join(folder, 'kubernetes'),
  podMonitors: join(folder, 'pod-monitors.yaml'),
};

/** Returns the files that an earlier run has built, if they exist. */
export function builtControlPlane(): ControlPlaneFiles | undefined {
  return existsSync(files.program) ? files : undefined;
}

/**
 * Builds Kubernetes from its Go modules, which takes ten minutes on two cores. Returns the reason if the build is not
 * possible.
 */
export function buildControlPlane(): ControlPlaneFiles | string {
  if (spawnSync('go', ['version']).status !== 0) return 'go is not installed, which builds Kubernetes';
  mkdirSync(folder, { recursive: true });
  try {
    const operator = download(prometheusOperator);
    copyFileSync(join(operator.Dir, podMonitorFile), files.podMonitors);
    copyFileSync(fileURLToPath(new URL('main.go', import.meta.url)), join(folder, 'main.go'));
    writeFileSync(
      join(folder, 'go.mod'),
      goModule(readFileSync(download(`k8s.io/kubernetes@v${version}`).GoMod, 'utf8')),
    );
    go('mod', 'tidy');
    go('build', '-o', 'unfinished', '.');
    renameSync(join(folder, 'unfinished'), files.program);
    return files;
  } catch (error) {
    const { stderr = '', message } = error as Error & { readonly stderr?: string };
    return `Kubernetes could not be built: ${stderr.trim().split('\n').at(-1) || message}`;
  }
}

/** Returns the definitions of cert-manager's Certificates and Issuers, or the reason why they are not available. */
export function certManagerDefinitions(): readonly string[] | string {
  if (spawnSync('go', ['version']).status !== 0) return 'go is not installed, which downloads them';
  try {
    const { Dir } = download(certManager);
    return certManagerFiles.map((file) => join(Dir, file));
  } catch {
    return 'they cannot be downloaded';
  }
}

interface Module {
  readonly Dir: string;
  readonly GoMod: string;
}

function download(module: string): Module {
  return JSON.parse(go('mod', 'download', '-json', module));
}

function go(...args: readonly string[]): string {
  return execFileSync('go', args, { cwd: folder, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
}

/** Kubernetes requires its own modules at v0.0.0, but they are published as v0.MINOR.PATCH. */
function goModule(kubernetes: string): string {
  const parts = new Set([...kubernetes.matchAll(/^\s+(k8s\.io\/\S+) v0\.0\.0(?:\s|$)/gm)].map(([, part]) => part));
  const published = version.replace(/^1\./, 'v0.');
  const replacements = [...parts].map((part) => `replace ${part} => ${part} ${published}\n`).join('');
  return `module control-plane\n\ngo 1.26\n\nrequire k8s.io/kubernetes v${version}\n\n${replacements}`;
}
