// What must hold before a rollout reports success.
import { CommandError } from '../command.ts';
import { graceMs, type Trouble } from '../waiting.ts';
import { kubectlCommand } from './advice.ts';
import type { ChangeCheck } from './change-check.ts';
import type { Kubectl, KubernetesObject } from './kubectl.ts';
import { isNodeSet, readNodeSets } from './nodes.ts';
import { lacksController, toolArguments } from './partitions.ts';
import { checkBrokerCount } from './scaling.ts';
import { type Target, waitUntil } from './waiting.ts';

/** A restarted broker has usually caught up after this many polls. A removed one never does. */
const pollsUntilSuspicion = 5;
const pollsBetweenChecks = 100;

interface Workload extends KubernetesObject {
  readonly spec: {
    readonly replicas: number;
    readonly paused?: boolean;
    readonly updateStrategy?: { readonly type?: string; readonly rollingUpdate?: { readonly partition?: number } };
  };
  readonly status?: Readonly<Record<string, number>>;
}

export async function awaitPartitions(target: Target, changeCheck: ChangeCheck): Promise<void> {
  const { kubectl } = target;
  let polls = 0;
  let trouble: Trouble | undefined;
  const checkCount = async (): Promise<void> => {
    const [, brokers] = await readNodeSets(kubectl);
    await checkBrokerCount(kubectl, brokers, brokers.set.spec.replicas);
  };
  await waitUntil(target, async () => {
    const sets = await readNodeSets(kubectl);
    const [, brokers] = sets;
    const unready = sets.flatMap(({ nodes }) => nodes).find(({ state }) => state !== 'ready');
    if (unready !== undefined) return unready.description;
    if (await lacksController(kubectl, brokers.nodes)) return 'the brokers have no controller';
    trouble = await changeCheck.afterRun(sets);
    if (trouble === undefined || ++polls < pollsUntilSuspicion) return trouble;
    if (polls % pollsBetweenChecks === pollsUntilSuspicion) await checkCount();
    const doctor = kubectlCommand(kubectl, ...toolArguments(brokers.nodes, 'doctor'));
    return { ...trouble, text: `${trouble.text} To find the cause, run:${doctor}` };
  });
  // Replicas on a removed broker are never tolerated.
  if (trouble !== undefined) await checkCount();
  await changeCheck.endRun();
}

/** Connect or the schema registry, whose pods Kubernetes replaces by itself. */
export interface Service {
  readonly kind: string;
  readonly name: string;
  /** It had a ready pod before the rollout. */
  readonly wasServing: boolean;
}

export function findServices(kubectl: Kubectl, objects: readonly KubernetesObject[]): Promise<Service[]> {
  const workloads = objects
    .filter(({ kind }) => kind === 'StatefulSet' || kind === 'Deployment')
    .filter((each) => each.metadata.labels?.['app.kubernetes.io/name'] === 'naru' && !isNodeSet(each));
  return Promise.all(
    workloads.map(async ({ kind, metadata: { name } }) => {
      const [workload] = await kubectl.get<Workload>(kind, name);
      return { kind, name, wasServing: (workload?.status?.readyReplicas ?? 0) > 0 };
    }),
  );
}

/** A service that has not worked yet may wait for a user that is created after the rollout, as in every new cluster. */
export function awaitService(
  target: Target,
  { kind, name, wasServing }: Service,
  isNewCluster: boolean,
): Promise<void> {
  return waitUntil(target, async () => {
    const [workload] = await target.kubectl.get<Workload>(kind, name);
    if (workload === undefined) throw new CommandError(`${name} was deleted during the rollout`);
    const { metadata, spec, status = {} } = workload;
    const isManual =
      spec.paused || spec.updateStrategy?.type === 'OnDelete' || spec.updateStrategy?.rollingUpdate?.partition;
    const counts = [status.replicas, status.readyReplicas, ...(isManual ? [] : [status.updatedReplicas])];
    if (status.observedGeneration === metadata.generation && counts.every((count = 0) => count === spec.replicas))
      return undefined;
    const text = `not all pods of ${name} are up to date and ready`;
    return wasServing ? text : { text, toleratedAfterMs: isNewCluster ? 0 : graceMs };
  });
}
