import type { Results } from '../../part.ts';
import { kustomizations, type Manifest, render, renderOwn, renderText } from '../manifests.ts';
import { certManagerDefinitions } from './build.ts';
import type { ControlPlane, KubectlResult } from './control-plane.ts';

const trial = ['apply', '--dry-run=server', '--validate=strict', '-f', '-'];

/** Checks that a real API server accepts every kustomization, first in a dry run and then when it is applied. */
export async function checkAccepted(results: Results, plane: ControlPlane): Promise<void> {
  for (const kustomization of kustomizations) {
    const text = await renderText(kustomization);
    await addNamespace(plane, (await render(kustomization))[0]?.metadata.namespace ?? '');
    const tried = await plane.kubectl(trial, text);
    results.check(`the API server accepts ${kustomization}`, isClean(tried), tried.output);
    const applied = await plane.kubectl(['apply', '--validate=strict', '-f', '-'], text);
    results.check(`${kustomization} is applied`, isClean(applied), applied.output);
    const misspelt = await plane.kubectl(trial, text.replaceAll('serviceName:', 'servicename:'));
    results.check(`the API server rejects a misspelled field`, misspelt.status !== 0, misspelt.output);
  }
}

async function addNamespace(plane: ControlPlane, name: string): Promise<void> {
  // Kubernetes' strictest rules for pods.
  const labels = {
    'pod-security.kubernetes.io/enforce': 'restricted',
    'pod-security.kubernetes.io/warn': 'restricted',
  };
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } };
  await plane.kubectl(['apply', '-f', '-'], JSON.stringify(namespace));
}

/** Checks that a plaintext cluster keeps all its pods if the manifests of a secured cluster are applied by mistake. */
export async function checkGuard(results: Results, plane: ControlPlane): Promise<void> {
  const name = 'running';
  await addNamespace(plane, name);
  const apply = async (overlay: string): Promise<KubectlResult> => {
    const text = await renderText(`deploy/k8s/overlays/${overlay}`);
    return plane.kubectl(['apply', '-f', '-'], text.replaceAll('namespace: naru-staging', `namespace: ${name}`));
  };
  const sets = ['--namespace', name, 'get', 'statefulsets', '--output=jsonpath={.items[*].metadata.generation}'];
  const installed = await apply('staging-plaintext');
  const before = await plane.kubectl(sets);
  const { status, output } = await apply('staging');
  const after = await plane.kubectl(sets);
  const isRefused = status !== 0 && output.match(/updates to statefulset spec for fields other than/g)?.length === 2;
  const isKept = installed.status === 0 && before.output === '1 1' && after.output === '1 1';
  results.check('a running cluster without TLS stays as it is', isRefused && isKept, `${after.output} ${output}`);
}

/** Validates the manifests for cert-manager against its resource definitions. cert-manager itself does not run here. */
export async function checkCertManager(results: Results, plane: ControlPlane): Promise<void> {
  const what = 'the API server accepts the component cert-manager';
  const files = certManagerDefinitions();
  if (typeof files === 'string') {
    results.skip(what, files);
    return;
  }
  const definitions = files.flatMap((file) => ['-f', file]);
  await plane.kubectl(['create', ...definitions]);
  await plane.kubectl(['wait', '--for=condition=established', '--timeout=60s', ...definitions]);
  const manifests = await renderOwn('three-zones', ['cert-manager']);
  const tried = await plane.kubectl(trial, listOf(manifests));
  results.check(what, isClean(tried), tried.output);
}

function listOf(items: readonly Manifest[]): string {
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
}

/**
 * Warnings count as failures, because Kubernetes only warns about pods that the policy of their namespace will reject.
 */
function isClean({ status, output }: KubectlResult): boolean {
  return status === 0 && !output.includes('Warning');
}
