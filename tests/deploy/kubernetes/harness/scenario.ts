import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ifAvailable, Unavailable } from '../../../harness/installed.ts';
import type { Part, Results } from '../../part.ts';
import { type Cluster, cache, control, type Family, isKept, namedCluster, ownCluster } from '../cluster/cluster.ts';
import { currentArchive } from '../cluster/images.ts';
import { namespace, Operator } from './operator.ts';
import { Site } from './site.ts';

export interface Scenario {
  readonly name: string;
  /** Why the scenario cannot run on a named cluster. */
  readonly needsOwnNodes?: string;
  readonly family?: Family;
  readonly volumeSize?: string;
  run(site: Site): Promise<void>;
}

export function partOf(scenario: Scenario): Part {
  return {
    name: `kubernetes-${scenario.name}`,
    async run(results) {
      const named = await namedCluster(process.env);
      if (named !== undefined && scenario.needsOwnNodes !== undefined)
        return results.skip('on a named cluster', `the scenario ${scenario.needsOwnNodes}`);
      if (named === undefined && !existsSync('/sys/fs/cgroup/memory'))
        return results.skip('without cgroup v1', 'name a disposable cluster, as in tests/deploy/kubernetes/README.md');
      const outcome = await ifAvailable(() => play(scenario, results, named));
      if (outcome instanceof Unavailable) results.skip('the scenario', outcome.message);
    },
  };
}

async function play(scenario: Scenario, results: Results, named: Cluster | undefined): Promise<void> {
  const cluster = named ?? (await ownCluster(scenario.family ?? 'IPv4'));
  const folder = join(cache, 'scenarios', scenario.name);
  rmSync(folder, { recursive: true, force: true });
  const operator = new Operator(cluster, folder);
  if (named === undefined) {
    await cleanUp(operator, true);
    await control('volumes', scenario.volumeSize ?? '');
  } else if ((await operator.kubectl(`get namespace ${namespace} --ignore-not-found`)) !== '') {
    throw new Error(`the named cluster already has the namespace ${namespace}; delete it if it is disposable`);
  }
  await cluster.load(await currentArchive());
  const site = new Site(results, cluster, operator);
  try {
    await scenario.run(site);
  } finally {
    site.checkHistory();
    await operator.endScripts();
    await saveLogs(operator);
    results.say(`the commands and the logs of the pods are in ${folder}`);
    if (!isKept) await cleanUp(operator, named === undefined);
  }
}

async function saveLogs(operator: Operator): Promise<void> {
  await operator.attempt(`
    kubectl -n ${namespace} get pods,events -o wide > events.log
    for pod in $(kubectl -n ${namespace} get pods -o name); do
      kubectl -n ${namespace} logs --all-containers --ignore-errors --request-timeout=20s $pod \\
        > \${pod#pod/}.log || true
    done`);
}

async function cleanUp(operator: Operator, hasOwnNodes: boolean): Promise<void> {
  for (const node of hasOwnNodes ? ['1', '2', '3'] : []) {
    await control('start-node', node);
    for (const state of ['create', 'condition=Ready'])
      await operator.kubectl(`wait --for=${state} --timeout=5m node/node-${node}`);
  }
  await operator.kubectl('uncordon --selector kubernetes.io/os');
  // Once the deletion of the namespace has begun, no pod is replaced.
  await operator.kubectl(`delete namespace ${namespace} --ignore-not-found --wait=false`);
  await operator.kubectl('delete pods --all --grace-period=1');
  await operator.kubectl(`delete namespace ${namespace} --ignore-not-found`);
}
