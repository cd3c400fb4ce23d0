import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Release, releases } from '../../../compatibility/releases.ts';
import { Unavailable } from '../../../harness/installed.ts';
import { run } from '../../../harness/processes.ts';
import { cache } from '../cluster/cluster.ts';
import { kustomizationFile, namespace, quoted } from '../harness/operator.ts';
import type { Scenario } from '../harness/scenario.ts';
import type { Site } from '../harness/site.ts';
import { repository } from '../manifests.ts';

const overlays = readdirSync(join(repository, 'deploy/k8s/overlays'));
const apply = `kubectl -n ${namespace} apply --validate=strict --warnings-as-errors -k my-cluster`;

/** The Go modules that contain the resource definitions of a component. Their controllers do not run. */
const definitions = {
  'pod-monitor': [
    'github.com/prometheus-operator/prometheus-operator@v0.88.0',
    'example/prometheus-operator-crd/monitoring.coreos.com_podmonitors.yaml',
  ],
  'cert-manager': [
    'github.com/cert-manager/cert-manager@v1.21.3',
    'deploy/crds/cert-manager.io_{certificates,issuers}.yaml',
  ],
} as const;

export const accepted: Scenario = {
  name: 'accepted',
  async run(site) {
    const { operator } = site;
    await operator.kubectl(`create namespace ${namespace}`);
    // Kubernetes only warns about a template whose pods the strictest policy would reject.
    await operator.kubectl(`label namespace ${namespace} pod-security.kubernetes.io/warn=restricted`);
    await operator.kubectl('create quota no-pods --hard=pods=0,persistentvolumeclaims=0');
    await checkComponents(site);
    // 0.1.0 had no manifests.
    for (const release of Object.values(releases).slice(1).reverse()) {
      const checkout = await extractManifests(site, release);
      for (const overlay of overlays) {
        useOverlay(site, overlay);
        operator.useCheckout(checkout);
        await operator.kubectl('create --save-config --validate=false -k my-cluster');
        operator.useCheckout();
        await checkAccepted(site, `${overlay} over that of ${release.version}`, apply);
        await operator.kubectl('delete -k my-cluster --wait=false');
        // The ConfigMaps of the release have other names if their contents have changed since.
        await operator.kubectl('delete configmaps --selector app.kubernetes.io/part-of=naru');
      }
    }
  },
};

async function extractManifests({ operator }: Site, { version, commit }: Release): Promise<string> {
  const archive = quoted(['git', '-C', repository, 'archive', `--prefix=${version}/`, commit, 'deploy/k8s']);
  const { child } = await operator.attempt(`${archive} | tar -x`);
  if (child.exitCode !== 0) throw new Unavailable(`the history of this checkout lacks ${version}`);
  return join(operator.folder, version);
}

function useOverlay({ operator }: Site, overlay: string): void {
  operator.write(
    kustomizationFile,
    JSON.stringify({ namespace, resources: [`../naru/deploy/k8s/overlays/${overlay}`] }),
  );
}

async function checkAccepted({ operator, results }: Site, what: string, script: string): Promise<void> {
  const { child, stderr } = await operator.attempt(script);
  results.check(`the API server accepts ${what}`, child.exitCode === 0, stderr);
}

async function checkComponents(site: Site): Promise<void> {
  const { operator, results } = site;
  await operator.follow('kustomization');
  await operator.follow('clusterFile');
  for (const [component, [module, files]] of Object.entries(definitions)) {
    const download = await run('go', ['mod', 'download', '-json', module], { cwd: cache, timeoutMs: 300_000 });
    if (download.status !== 0) {
      results.skip(`the component ${component}`, `go cannot download ${module}: ${download.stderr || download.stdout}`);
      continue;
    }
    const flags = `--filename=${quoted([JSON.parse(download.stdout).Dir])}/${files}`;
    await operator.kubectl(`apply --server-side ${flags}`);
    await operator.kubectl(`wait --for=condition=established ${flags}`);
    operator.addComponents(component);
  }
  await operator.follow('outsideComponent');
  operator.addComponents('metrics-token');
  await checkAccepted(site, 'the components', `${apply} --dry-run=server`);
  operator.patchContainers('naru-broker', 'workingdir', '/data');
  await site.checkFailure('the API server rejects a misspelled field', `${apply} --dry-run=server`, /workingdir/);
}
