import { kustomizationFile, namespace } from '../harness/operator.ts';
import type { Scenario } from '../harness/scenario.ts';
import { naruKubernetes, type Site } from '../harness/site.ts';
import { addTopic, checkTopic, expendableMachine } from './procedures.ts';

/** Advice must survive the shell. */
const directory = `"Kim's \\$cluster"`;
const rollout = `${naruKubernetes} rollout ${directory}`;

export const resume: Scenario = {
  name: 'resume',
  needsOwnNodes: 'changes the default StorageClass',
  async run(site) {
    await site.operator.run(`ln -s my-cluster ${directory}`);
    await site.install(() => nameStorageClass(site));
    await resumeAfterTimeout(site);
    await correctFailedJob(site);
    await refuseManifests(site);
    await interruptEachPhase(site);
  },
};

async function nameStorageClass(site: Site): Promise<void> {
  const { operator } = site;
  await operator.kubectl('annotate storageclass local storageclass.kubernetes.io/is-default-class-');
  await site.checkFailure(
    'the lack of a StorageClass is reported',
    `${rollout} --timeout 5s`,
    /no default.*timed out/s,
  );
  await operator.kubectl('delete statefulset naru-broker naru-coordinator --cascade=foreground');
  await operator.follow('deleteClaims');
  await operator.follow('classOfEks');
  await operator.kubectl('apply --dry-run=server --validate=strict -f gp3.yaml');
  await operator.follow('nameClass', { gp3: 'local' });
}

async function refuseManifests(site: Site): Promise<void> {
  const { operator, pods } = site;
  const stopped = pods.watchStops();
  const original = operator.read(kustomizationFile);
  operator.edit(kustomizationFile, { [namespace]: 'naru-production' });
  await site.checkRefusal(
    'manifests for another namespace are refused',
    rollout,
    /is for the namespace naru-production/,
  );
  operator.write(kustomizationFile, original.replace('overlays/staging', 'overlays/staging-plaintext'));
  await site.checkRefusal('another selector is refused', rollout, /The selector.* must not change/);
  operator.write(kustomizationFile, original);
  await site.checkRefusal('an unknown context is refused', `${rollout} --context other`, /context.*other/);
  await operator.follow('nameClass', { storageClassName: 'resources/requests/storage', gp3: '30Gi' });
  await operator.paste(await site.checkRefusal('another size of the claims is refused', rollout, /cascade=orphan/));
  site.checkNone('the advice restarts no pod', stopped());
  await operator.run(`${naruKubernetes} stop naru-broker-2`);
  await operator.paste(await site.checkRefusal('a rollout beside a stopped node is refused', rollout, /is stopped/));
}

async function resumeAfterTimeout(site: Site): Promise<void> {
  const { operator } = site;
  const machine = expendableMachine(site);
  await operator.kubectl(`drain ${machine} --ignore-daemonsets --delete-emptydir-data`);
  addTopic(site, 'returns');
  const timeout = await site.checkFailure('a rollout times out', `${rollout} --timeout 30s`, /paused.*still due/);
  await operator.kubectl(`uncordon ${machine}`);
  await site.checkFailure('one without a directory names the due Job', `${naruKubernetes} rollout`, /still due/);
  await operator.paste(timeout);
  await checkTopic(site, 'the advice creates the topic', 'returns');
  await operator.run(`${naruKubernetes} rollout`);
}

async function correctFailedJob(site: Site): Promise<void> {
  const { operator } = site;
  operator.edit('my-cluster/cluster.yaml', { 'partitions: 6': 'partitions: 7' });
  const failure = await site.checkFailure('a Job that needs a flag fails', rollout, /literals: /);
  const due = await site.checkFailure('the failed Job stays due', `${naruKubernetes} rollout`, /still due/);
  operator.edit(kustomizationFile, { '    files:': `    ${/literals: .*/.exec(failure)}\n    files:` });
  await operator.paste(due);
  site.checkText('the advice adds the partition', await operator.follow('export'), /partitions: 7/);
}

/** A wrapper of kubectl sends the signal after a certain call. */
async function interruptEachPhase(site: Site): Promise<void> {
  const { operator, results } = site;
  operator.write(
    'wrapper/kubectl',
    `#!/bin/sh
    PATH=\${PATH#*:} kubectl "$@" || exit
    case "$*" in *"$CALL"*) kill -s "$SIGNAL" $PPID; exec sleep 60 ;; esac`,
  );
  await operator.run('chmod +x wrapper/kubectl');
  const phases = [
    ['INT', `${naruKubernetes} secrets --renew`, 'replace -f', /Secrets listed above/],
    ['INT', rollout, '--dry-run', /Nothing was changed/],
    ['TERM', rollout, 'apply -f', /applied in part/],
    ['INT', `${rollout} --restart`, 'naru-broker-2/eviction', /paused.*still due/],
    ['TERM', rollout, 'create -f', /up to date.*still due/],
    ['INT', rollout, '"naru/job-due":null', /up to date/],
  ] as const;
  for (const [index, [signal, command, call, state]] of phases.entries()) {
    addTopic(site, `phase-${index}`);
    const stopped = site.pods.watchStops();
    const { child, output } = await operator.attempt(
      `PATH=$PWD/wrapper:$PATH SIGNAL=${signal} CALL='${call}' ${command}`,
    );
    results.check(
      `SIG${signal} after ${call} is reported`,
      child.exitCode !== 0 && /Interrupted/.test(output) && state.test(output),
      output,
    );
    const rest = await operator.paste(output);
    if (command.startsWith(rollout)) await checkTopic(site, 'the advice completes the work', `phase-${index}`);
    results.check('the requested pods have restarted', stopped().length === (command.endsWith('--restart') ? 6 : 0));
    site.checkNone('no coordinator restarts twice', rest.match(/restarting naru-coordinator.*/g) ?? []);
  }
}
