// What must hold before a rollout reports success.
import { CommandError } from '../command.ts';
import { kubectlCommand } from './advice.ts';
import type { Kubectl, KubernetesObject } from './kubectl.ts';
import { isNodeSet, readNodeSets } from './nodes.ts';
import { partitionTrouble, toolArguments } from './partitions.ts';
import { checkBrokerCount } from './scaling.ts';
import { type Target, waitUntil } from './waiting.ts';

/** A restarted broker has usually caught up after this many polls. A removed one never does. */
const pollsUntilSuspicion = 5;
const pollsBetweenChecks = 100;

interface Workload extends KubernetesObject {
  readonly spec: {
    readonly replicas: number;
    readonly paused?: boolean;
    readonly updateStrategy?: { readonly type?: string };
  };
  readonly status?: Readonly<Record<string, number>>;
}

export async function awaitPartitions(target: Target): Promise<void> {
  const { kubectl } = target;
  let polls = 0;
  await waitUntil(target, async () => {
    const [coordinators, brokers] = await readNodeSets(kubectl);
    const trouble = await partitionTrouble(kubectl, brokers.nodes);
    if (trouble === undefined) return coordinators.nodes.find(({ state }) => state !== 'ready')?.description;
    if (++polls < pollsUntilSuspicion) return trouble;
    if (polls % pollsBetweenChecks === pollsUntilSuspicion)
      await checkBrokerCount(kubectl, brokers, brokers.set.spec.replicas);
    return `${trouble}. The doctor names the cause:${kubectlCommand(kubectl, ...toolArguments(brokers.nodes, 'doctor'))}`;
  });
}

/** Returns undefined when Kubernetes has replaced the pods of Connect and the schema registry, and they are ready. */
export async function serviceTrouble(
  kubectl: Kubectl,
  objects: readonly KubernetesObject[],
): Promise<string | undefined> {
  for (const object of objects) {
    const {
      kind,
      metadata: { name, labels },
    } = object;
    if (!/^(StatefulSet|Deployment)$/.test(kind) || labels?.['app.kubernetes.io/name'] !== 'naru' || isNodeSet(object))
      continue;
    const [workload] = await kubectl.get<Workload>(kind, name);
    if (workload === undefined) throw new CommandError(`${name} was deleted during the rollout`);
    const { metadata, spec, status = {} } = workload;
    const isManual = spec.paused || spec.updateStrategy?.type === 'OnDelete';
    const counts = [status.replicas, status.readyReplicas, ...(isManual ? [] : [status.updatedReplicas])];
    if (status.observedGeneration !== metadata.generation || counts.some((count = 0) => count !== spec.replicas))
      return `not all pods of ${name} are up to date and ready`;
  }
  return undefined;
}
