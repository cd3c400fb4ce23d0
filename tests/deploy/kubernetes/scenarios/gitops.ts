import { kustomizationFile, namespace } from '../harness/operator.ts';
import { allNodes } from '../harness/pod-history.ts';
import type { Scenario } from '../harness/scenario.ts';
import type { Site } from '../harness/site.ts';
import { blockOf } from '../harness/steps.ts';
import { addTopic, checkTopic, setCounts } from './procedures.ts';

const synchronize = 'apply --server-side --force-conflicts --field-manager=kustomize-controller -k my-cluster';

export const gitops: Scenario = {
  name: 'gitops',
  async run(site) {
    const { operator } = site;
    await site.install(async () => {
      await operator.follow('manualRollout');
      await operator.follow('keepJob');
    });
    const maps = await operator.kubectl("get configmaps -o 'jsonpath={..kustomize\\.toolkit\\.fluxcd\\.io/prune}'");
    site.checkText('the settings of the nodes are exempt from pruning', maps, /^disabled disabled$/);
    await followJobs(site);
    await revertRestart(site);
    await shutDown(site);
    await rollOutLargeFile(site);
  },
};

async function followJobs(site: Site): Promise<void> {
  const { operator } = site;
  const original = operator.read(kustomizationFile);
  await operator.follow('keepJob', { remove: 'add', ttlSecondsAfterFinished: 'backoffLimit, value: 0' });
  await operator.follow('clusterFile', { partitions: 'partitons' });
  await operator.kubectl(synchronize);
  const restricted = await restrictedRollout(site);
  await site.checkFailure('a role that may not read Jobs sees the failure', restricted, /naru-apply has failed/);
  await operator.paste(
    await site.checkFailure("the tool's failed Job is reported", blockOf('rolloutAfterSync').code, /partitons/),
  );
  operator.write(kustomizationFile, original);
  await operator.follow('clusterFile');
  addTopic(site, 'returns');
  await operator.kubectl(synchronize);
  site.checkText("a rollout waits for the tool's Job", await operator.follow('rolloutAfterSync'), /returns/);
  site.checkText('the Job remains', await operator.kubectl('get job naru-apply'), /1\/1/);
  site.checkText('a role without exec succeeds', await operator.run(restricted), /WARNING.*cannot be verified/);
}

/** Returns a rollout by a role that may access only StatefulSets and pods. */
async function restrictedRollout({ operator }: Site): Promise<string> {
  await operator.kubectl('create serviceaccount deployer');
  await operator.kubectl('create role deployer --verb=get,list,patch --resource=statefulsets,pods');
  await operator.kubectl(`create rolebinding deployer --role=deployer --serviceaccount=${namespace}:deployer`);
  const user = `system:serviceaccount:${namespace}:deployer`;
  operator.write('deployer/kubectl', `#!/bin/sh\nPATH=\${PATH#*:} exec kubectl --as=${user} "$@"\n`);
  await operator.run('chmod +x deployer/kubectl');
  return `PATH=$PWD/deployer:$PATH ${blockOf('rolloutAfterSync').code.trim()} 2>&1`;
}

async function revertRestart(site: Site): Promise<void> {
  const { operator } = site;
  const restart = operator.start(blockOf('restart').code);
  await site.untilPrinted('a restart begins', restart, /restarting/);
  const managers = await operator.kubectl(
    "get statefulset naru-broker --show-managed-fields -o 'jsonpath={..manager}'",
  );
  site.checkText('its change has the manager that Flux respects', managers, /flux-client-side-apply/);
  const patch = JSON.stringify({ spec: { template: { metadata: { annotations: null } } } });
  await operator.kubectl(`patch statefulset naru-broker naru-coordinator --patch '${patch}'`);
  await site.checkFailure('a reverted restart fails', restart, /changed the StatefulSets.*rollout --restart/s);
}

async function shutDown(site: Site): Promise<void> {
  const { operator } = site;
  for (const name of allNodes) await operator.kubectl(`exec ${name} -- touch /dev/shm/cluster-stops`);
  setCounts(site, 0, 0);
  site.checkText('both counts may be 0', await operator.follow('rollout'), /shut down/);
  setCounts(site, 3);
  await operator.follow('rollout');
  await checkTopic(site, 'the cluster returns with its topics', 'returns');
}

async function rollOutLargeFile(site: Site): Promise<void> {
  const { operator } = site;
  const configs = '{retention.ms: 604800000, cleanup.policy: delete, min.insync.replicas: 1}';
  const write = (length: number): void => {
    const topics = Array.from(
      { length },
      (_, index) =>
        `  - {name: warehouse-events-${index + 1}, partitions: 1, replicationFactor: 1, configs: ${configs}}\n`,
    );
    operator.write('my-cluster/cluster.yaml', `topics:\n${topics.join('')}`);
  };
  write(8_000);
  await site.checkRefusal('a file above the limit of a ConfigMap is refused', blockOf('rollout').code, /1 MiB/);
  write(2_000);
  site.results.check('the file exceeds an annotation', operator.read('my-cluster/cluster.yaml').length > 2 ** 18);
  await operator.follow('rollout');
  const count = (await operator.follow('listTopics')).match(/^warehouse/gm)?.length;
  site.results.check('a file of 2,000 topics is rolled out', count === 2_000, `${count}`);
  site.checkText('its repetition changes nothing', await operator.follow('rollout'), /No changes/);
}
