import { spawnSync } from 'node:child_process';
import type { Part, Results } from '../part.ts';
import { deploymentOf } from './deployment.ts';
import { partOf } from './harness/scenario.ts';
import { kustomizations, type Manifest, render, renderOwn, stepsToTls } from './manifests.ts';
import { checkFlux } from './manifests-in-flux.ts';
import { rules } from './rules.ts';
import { accepted } from './scenarios/accepted.ts';
import { damage } from './scenarios/damage.ts';
import { gitops } from './scenarios/gitops.ts';
import { install } from './scenarios/install.ts';
import { laptop } from './scenarios/laptop.ts';
import { lifecycle } from './scenarios/lifecycle.ts';
import { memory } from './scenarios/memory.ts';
import { recovery } from './scenarios/recovery.ts';
import { restore } from './scenarios/restore.ts';
import { resume } from './scenarios/resume.ts';
import { rollout } from './scenarios/rollout.ts';
import { scaling } from './scenarios/scaling.ts';
import { secrets } from './scenarios/secrets.ts';
import { services } from './scenarios/services.ts';
import { sharing } from './scenarios/sharing.ts';
import { toTls } from './scenarios/to-tls.ts';
import { upgradeStopped } from './scenarios/upgrade-stopped.ts';
import { schemaProblems } from './schemas.ts';

/** These parts run on a real Kubernetes. The last one needs a cluster with IPv6. */
export const scenarioParts: readonly Part[] = [
  install,
  accepted,
  lifecycle,
  upgradeStopped,
  rollout,
  damage,
  scaling,
  secrets,
  sharing,
  resume,
  gitops,
  recovery,
  restore,
  memory,
  toTls,
  laptop,
  services,
].map(partOf);

/** Checks `deploy/k8s` against schemas and rules, which needs no server. */
export const part: Part = { name: 'kubernetes', run };

async function run(results: Results): Promise<void> {
  if (spawnSync('kubectl', ['version', '--client']).status !== 0) {
    results.skip('everything', 'kubectl is not installed, which renders the manifests');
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
  await judge(results, 'a client on a laptop', await renderOwn('staging', ['port-forward', 'manual-rollout']));
  await checkFlux(results);
}

async function judge(results: Results, name: string, manifests: readonly Manifest[]): Promise<void> {
  const problems = (await Promise.all(manifests.map(schemaProblems))).flat();
  results.check(`${name}: ${manifests.length} objects fit their schemas`, problems.length === 0, problems.join('; '));
  const deployment = deploymentOf(manifests);
  for (const [rule, violations] of Object.entries(rules)) {
    const found = violations(deployment);
    results.check(`${name}: ${rule}`, found.length === 0, found.join('; '));
  }
}
