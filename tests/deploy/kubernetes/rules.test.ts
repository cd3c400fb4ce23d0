import { spawnSync } from 'node:child_process';
import { beforeAll, describe, expect, test } from 'vitest';
import { deploymentOf } from './deployment.ts';
import { type Manifest, renderText, toObjects } from './manifests.ts';
import { rules } from './rules.ts';
import { schemaProblems } from './schemas.ts';

/** Checks that the rules detect each mistake. `npm run test:deploy -- kubernetes` checks the shipped manifests. */
describe.skipIf(spawnSync('kubectl', ['version', '--client']).status !== 0)('a mistake in the manifests', () => {
  let text = '';

  beforeAll(async () => {
    text = await renderText('deploy/k8s/overlays/staging');
  });

  async function mistaken(from: string | RegExp, to: string): Promise<readonly Manifest[]> {
    const changed = text.replace(from, to);
    expect(changed).not.toBe(text);
    return toObjects(changed);
  }

  test.each([
    ['fsGroupChangePolicy', 'fsGroupPolicy', 'there is no field .spec.template.spec.securityContext.fsGroupPolicy'],
    ['maxUnavailable: 1', 'maxUnavailable: true', 'maxUnavailable must be'],
  ])(
    '%s → %s',
    async (from, to, problem) => {
      const problems = await Promise.all((await mistaken(from, to)).map(schemaProblems));
      expect(problems.flat().join()).toContain(problem);
    },
    60_000,
  );

  test.each([
    ['log.dirs=', 'log.dirz=', 'nodes accept their settings', "unknown configuration key 'log.dirz'"],
    ['3@naru-coordinator-3', '3@naru-coordinator-4', 'every coordinator is a member, and brokers know all of them', ''],
    [/replicas: 3/g, 'replicas: 4', 'the number of coordinators is odd', 'it is 4'],
    ['metrics.port=9404', 'metrics.port=9400', 'ports of settings, containers and Services are the same', '9400'],
    ['port: 9096', 'port: 9099', 'ports of settings, containers and Services are the same', 'Service naru'],
    [/image: naru:.*/, 'image: naru:latest', 'the image has the version of this release', 'naru:latest'],
    ['maxUnavailable: 1', 'maxUnavailable: 2', 'a disruption budget protects each StatefulSet', 'naru-broker'],
    ['PeriodSeconds: 300', 'PeriodSeconds: 250', 'the grace period of a pod covers its shutdown', '250 seconds'],
    ['defaultMode: 288', 'defaultMode: 292', 'other users cannot read passwords and keys', 'has the mode 444'],
    ['secretName: naru-admin', 'secretName: naru-new', 'every Secret that a pod needs is in the manual', 'naru-new'],
    ['secretName: naru-admin', 'optional: true', 'no pod starts without its Secrets', 'is optional'],
    ['memory: 1Gi', 'memory: 2Gi', 'requested memory is the limit', 'naru-broker'],
  ])(
    '%s → %s',
    async (from, to, rule, violation) => {
      const found = rules[rule]?.(deploymentOf(await mistaken(from, to)));
      expect(found).not.toEqual([]);
      expect(found?.join()).toContain(violation);
    },
    60_000,
  );
});
