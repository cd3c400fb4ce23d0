import { spawnSync } from 'node:child_process';
import type { Form, Part, Results } from '../part.ts';
import { checkChangeToTls } from './containers/change-to-tls.ts';
import { checkPods, namespacesUnavailable } from './containers/checks.ts';
import { checkRestore } from './containers/restore.ts';
import { buildControlPlane, builtControlPlane } from './control-plane/build.ts';
import { ControlPlane } from './control-plane/control-plane.ts';
import { checkAccepted, checkCertManager, checkGuard } from './control-plane/manifests-check.ts';
import { checkRollout } from './control-plane/rollout-check.ts';
import { deploymentOf } from './deployment.ts';
import { kustomizations, type Manifest, render, renderOwn, stepsToTls } from './manifests.ts';
import { rules } from './rules.ts';
import { schemaProblems } from './schemas.ts';

/** These procedures take minutes, so they are separate parts. */
export const changePart = procedure('kubernetes-to-tls', checkChangeToTls);
export const restorePart = procedure('kubernetes-restore', checkRestore);

function procedure(name: string, check: (results: Results) => Promise<void>): Part {
  return {
    name,
    async run(results, form) {
      if (form === 'short') return;
      const reason = podsUnavailable();
      if (reason === undefined) await check(results);
      else results.skip('everything', reason);
    },
  };
}

/** Checks `deploy/k8s` against schemas and rules, with a real API server, and by running the processes of its pods. */
export const part: Part = { name: 'kubernetes', run };

async function run(results: Results, form: Form): Promise<void> {
  if (!hasKubectl()) {
    results.skip('everything', noKubectl);
    return;
  }
  for (const kustomization of kustomizations) await judge(results, kustomization, await render(kustomization));
  for (const step of stepsToTls)
    await judge(results, step, await renderOwn('three-zones-plaintext', [step, 'outside']));
  await judge(results, 'backup and restore', await renderOwn('three-zones', ['backup', 'restore', 'backup-keys']));
  const complete = await renderOwn('three-zones', [
    'pod-monitor',
    'outside',
    'connect',
    'schema-registry',
    'metrics-token',
  ]);
  await judge(results, 'connect and schema-registry', complete);
  await checkPods(results, complete, form);
  if (form === 'whole') await askKubernetes(results);
}

const noKubectl = 'kubectl is not installed, which renders the manifests';

function hasKubectl(): boolean {
  return spawnSync('kubectl', ['version', '--client']).status === 0;
}

function podsUnavailable(): string | undefined {
  return hasKubectl() ? namespacesUnavailable() : noKubectl;
}

/** Runs the checks that require no server. */
async function judge(results: Results, name: string, manifests: readonly Manifest[]): Promise<void> {
  const problems = (await Promise.all(manifests.map(schemaProblems))).flat();
  results.check(`${name}: ${manifests.length} objects fit their schemas`, problems.length === 0, problems.join('; '));
  const deployment = deploymentOf(manifests);
  for (const [rule, violations] of Object.entries(rules)) {
    const found = violations(deployment);
    results.check(`${name}: ${rule}`, found.length === 0, found.join('; '));
  }
}

async function askKubernetes(results: Results): Promise<void> {
  const what = 'an API server and controllers of Kubernetes';
  if (spawnSync('etcd', ['--version']).status !== 0) {
    results.skip(what, 'etcd is not installed');
    return;
  }
  let files = builtControlPlane();
  if (files === undefined) {
    results.say('building Kubernetes, which takes ten minutes on the first run');
    const built = buildControlPlane();
    if (typeof built === 'string') {
      results.skip(what, built);
      return;
    }
    files = built;
  }
  const plane = await ControlPlane.start(files.program);
  try {
    await plane.kubectl(['create', '-f', files.podMonitors]);
    await plane.kubectl(['wait', '--for=condition=established', '--timeout=60s', '-f', files.podMonitors]);
    await checkAccepted(results, plane);
    await checkGuard(results, plane);
    await checkCertManager(results, plane);
    await checkRollout(results, plane);
  } finally {
    await plane.stop();
  }
}
