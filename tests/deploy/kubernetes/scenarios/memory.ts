import { inPlaintext } from '../harness/client-pod.ts';
import { kustomizationFile, namespace, quoted } from '../harness/operator.ts';
import { coordinators } from '../harness/pod-history.ts';
import type { Scenario } from '../harness/scenario.ts';
import type { Site } from '../harness/site.ts';
import { checkOrders, writeOrders } from './procedures.ts';

export const memory: Scenario = {
  name: 'memory',
  needsOwnNodes: 'sends its load directly to the pods',
  async run(site) {
    const { operator, pods } = site;
    await site.install(() => useAclsInPlaintext(site));
    await writeOrders(site, inPlaintext);
    await checkOrders(site, 'before the load', inPlaintext);
    const limitOf = (name: string) =>
      operator.kubectl(`exec ${name} -- cat /sys/fs/cgroup/memory/memory.limit_in_bytes`);
    const limits = (await Promise.all(['naru-broker-1', 'naru-coordinator-1'].map(limitOf))).map(Number);
    site.results.check(
      'the kernel enforces limits',
      limits.every((bytes) => bytes <= 2 ** 30),
      limits.join(),
    );

    let stopped = pods.watchStops();
    await runLoad(site, 'fillAcls');
    await checkWarnings(site, 'the coordinators warn, and ACLs are refused', coordinators);
    site.checkNone('no node has stopped for its ACLs', stopped());
    await operator.follow('replaceVolumes');
    await site.untilUp('a new coordinator and a new broker copy the full metadata');

    stopped = pods.watchStops();
    await runLoad(site, 'fillHeap');
    await checkWarnings(site, 'a broker warns, and refuses offsets', ['naru-broker-1']);
    // The manual runs the doctor within the limit of the broker.
    const [doctor] = await Promise.all([
      operator.attempt(`kubectl -n ${namespace} exec naru-broker-1 -- naru doctor ${inPlaintext}`),
      runLoad(site, 'fillBuffers'),
    ]);
    site.checkText('the doctor names the lack of memory', doctor.output, /lack\s+of\s+memory/);
    site.checkNone('no node has stopped with a full heap and full buffers', stopped());
    await checkOrders(site, 'from the full cluster', inPlaintext);
  },
};

/** The load uses neither TLS nor SASL. */
function useAclsInPlaintext({ operator }: Site): void {
  operator.edit(kustomizationFile, { 'overlays/staging': 'overlays/staging-plaintext' });
  operator.patchContainers(
    'naru-broker',
    'args/-',
    '--override=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  );
  operator.patchContainers('naru-broker', 'args/-', '--override=super.users=User:ANONYMOUS');
  operator.patchContainers('naru-broker', 'args/-', '--override=network.trusted=true');
}

/** The steps that fill a heap end when they are refused, and fail if they never are. */
async function runLoad({ operator, results }: Site, step: string): Promise<void> {
  const command = [process.execPath, 'naru/tests/harness/memory/load.ts', `naru.${namespace}.svc:9092`, step];
  results.say((await operator.run(quoted(command))).trim());
}

function checkWarnings(site: Site, what: string, names: readonly string[]): Promise<void> {
  return site.eventually(what, () => site.haveLogged(names, /memory-(filling|full)/));
}
