import { asAdmin } from '../harness/client-pod.ts';
import { kustomizationFile } from '../harness/operator.ts';
import { brokers } from '../harness/pod-history.ts';
import type { Scenario } from '../harness/scenario.ts';
import { naruKubernetes, type Site } from '../harness/site.ts';
import { blockOf } from '../harness/steps.ts';
import { checkRetentionHours, impatientRollout } from './procedures.ts';

export const rollout: Scenario = {
  name: 'rollout',
  async run(site) {
    await site.install();
    await site.underLoad('four rollouts', async () => {
      await correctWrongSetting(site);
      await waitForNewVolume(site);
      await applyWithKubectl(site);
    });
  },
};

async function correctWrongSetting(site: Site): Promise<void> {
  const { operator, pods, results } = site;
  const { code } = blockOf('rollout');
  const stopped = pods.watchStops();
  await operator.follow('changeRetention', { '=72': '=3d' });
  for (const attempt of ['a rollout', 'its repetition'])
    await site.checkFailure(
      `${attempt} fails with the log of the crashed broker`,
      code,
      /log.retention.hours.*paused/s,
    );
  results.check('only one broker has the wrong setting', stopped().length === 1, stopped().join());

  operator.edit(kustomizationFile, { '=3d': '=72' });
  const interrupted = operator.start(code);
  await site.untilPrinted('the correction reaches a second broker', interrupted, /(restarting naru-broker.*){2}/s);
  await interrupted.closeInput();
  await site.eventually('the second broker stops', () => stopped().length > 1);
  await site.untilUp('an interruption leaves no broker stopped');
  await operator.kubectl("wait --timeout=5m '--for=jsonpath={.status.availableReplicas}=3' statefulset/naru-broker");
  results.check('Kubernetes does not continue the rollout', stopped().length === 2, stopped().join());
  site.checkText(
    'a repetition restarts only the last broker',
    await operator.follow('rollout'),
    /^(?!(.*restarting){2}).*restarting/s,
  );
  await checkRetentionHours(site, 72);
}

/** A throttle keeps a ready broker from catching up. */
async function waitForNewVolume(site: Site): Promise<void> {
  const { operator, client, pods } = site;
  const alter = `kafka-configs.sh ${asAdmin} --alter --entity-type brokers --entity-default`;
  await client.run(`
    kafka-topics.sh ${asAdmin} --create --topic large --config 'follower.replication.throttled.replicas=*'
    kafka-producer-perf-test.sh ${asAdmin} --topic large --num-records 300 --record-size 100000 --throughput -1
    ${alter} --add-config follower.replication.throttled.rate=20000`);
  await operator.follow('replaceVolumes');
  await site.untilUp('a broker and a coordinator start on new volumes');
  const stopped = pods.watchStops();
  operator.edit(kustomizationFile, { '=72': '=96' });
  const pausesForReplicas = async (): Promise<boolean> => {
    const { output, child } = await operator.attempt(impatientRollout());
    if (child.exitCode === 0) throw new Error(`the rollout has not waited for the new volume: ${output}`);
    return /timed out.*large-0/.test(output);
  };
  await site.eventually('a rollout pauses while the broker catches up', pausesForReplicas);
  const stop = `${naruKubernetes} stop naru-broker-1 --timeout 5s`;
  await site.checkFailure('another broker cannot be stopped either', stop, /--force/);
  site.checkNone(
    'the other brokers keep running',
    stopped().filter((name) => name !== 'naru-broker-2'),
  );
  await client.run(`${alter} --delete-config follower.replication.throttled.rate`);
  await operator.follow('rollout');
  await checkRetentionHours(site, 96);
}

async function applyWithKubectl(site: Site): Promise<void> {
  const { operator } = site;
  operator.edit(kustomizationFile, { '=96': '=120' });
  await operator.kubectl('apply -k my-cluster');
  await operator.kubectl('rollout status statefulset/naru-broker');
  await site.untilUp('after kubectl apply, Kubernetes restarts the brokers', brokers);
  await checkRetentionHours(site, 120);

  const stopped = site.pods.watchStops();
  operator.addComponents('manual-rollout');
  operator.edit(kustomizationFile, { '=120': '=144' });
  await operator.kubectl('apply -k my-cluster');
  const generation = await operator.kubectl("get statefulset/naru-broker -o 'jsonpath={.metadata.generation}'");
  await operator.kubectl(`wait '--for=jsonpath={.status.observedGeneration}=${generation}' statefulset/naru-broker`);
  site.checkNone('with the component manual-rollout, Kubernetes restarts no pod', stopped());
  await operator.run(`${naruKubernetes} rollout`);
  await checkRetentionHours(site, 144);
}
