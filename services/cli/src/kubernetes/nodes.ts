import { CommandError } from '../command.ts';
import type { Kubectl, KubernetesObject, Metadata } from './kubectl.ts';

/** In the order of a rollout. A role is also the name of the container. */
export const roles = ['coordinator', 'broker'] as const;
export type Role = (typeof roles)[number];
export const setNames: readonly string[] = roles.map((role) => `naru-${role}`);
/** The number of members in `coordinator.properties`. */
export const usualCoordinators = 3;

/** The init container that keeps a node from starting. */
export const stoppedContainer = 'stopped';

export interface Container {
  readonly name: string;
  readonly args?: readonly string[];
  readonly env?: readonly { readonly name: string; readonly value?: string }[];
  readonly ports?: readonly { readonly name?: string; readonly containerPort: number }[];
  readonly [field: string]: unknown;
}

interface PodSpec {
  readonly containers: readonly Container[];
  readonly initContainers?: readonly Container[];
  readonly volumes?: readonly { readonly secret?: { readonly secretName: string } }[];
}

export interface Claim extends KubernetesObject {
  readonly spec?: { readonly storageClassName?: string };
}

export interface StatefulSet extends KubernetesObject {
  readonly spec: {
    readonly replicas: number;
    readonly ordinals?: { readonly start?: number };
    readonly selector?: object;
    readonly serviceName?: string;
    readonly volumeClaimTemplates?: readonly Claim[];
    readonly updateStrategy?: { readonly type?: string };
    readonly template: { readonly metadata?: Partial<Metadata>; readonly spec: PodSpec };
  };
  readonly status?: {
    readonly observedGeneration?: number;
    readonly updateRevision?: string;
    readonly availableReplicas?: number;
  };
}

interface ContainerStatus {
  readonly name: string;
  readonly ready: boolean;
  readonly started?: boolean;
  readonly restartCount: number;
  readonly state: {
    readonly running?: object;
    readonly terminated?: { readonly finishedAt?: string };
    readonly waiting?: { readonly reason?: string; readonly message?: string };
  };
}

export interface Pod extends KubernetesObject {
  readonly spec: PodSpec;
  readonly status: {
    readonly phase?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string; readonly message?: string }[];
    readonly containerStatuses?: readonly ContainerStatus[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
  };
}

/**
 * - `absent`: the pod does not exist, or is being deleted;
 * - `stopped`: `naru kubernetes stop` keeps the node from starting;
 * - `starting`, `crashing`: the node serves nothing, so the cluster loses nothing if the pod is replaced;
 * - `unready`: the node may be serving, for example with a full volume or on an unreachable machine.
 */
export type NodeState = 'absent' | 'stopped' | 'starting' | 'crashing' | 'unready' | 'ready';

/** A coordinator or broker, as Kubernetes sees it. */
export interface Node {
  readonly name: string;
  readonly role: Role;
  readonly pod: Pod | undefined;
  readonly state: NodeState;
  /** The state as a sentence for the user. */
  readonly description: string;
  /** The pod was created from an earlier template. */
  readonly isOutdated: boolean;
}

/** All coordinators, or all brokers. */
export interface NodeSet {
  readonly role: Role;
  readonly set: StatefulSet;
  readonly nodes: readonly Node[];
  /** Kubernetes has processed the last change of the StatefulSet, so `isOutdated` is reliable. */
  readonly isObserved: boolean;
}

/** A node that exits once or twice may only have been waiting for another node. */
const crashLoopRestarts = 2;

export function isNodeSet(object: KubernetesObject): object is StatefulSet {
  return object.kind === 'StatefulSet' && setNames.includes(object.metadata.name);
}

export function idOf({ name }: { readonly name: string }): number {
  return Number(name.split('-').at(-1));
}

/** Returns an empty list before the installation. A `planned` set stands for one that was deleted without its pods. */
export async function findNodeSets(kubectl: Kubectl, planned: readonly StatefulSet[] = []): Promise<NodeSet[]> {
  const objects = await kubectl.get('statefulsets,pods', '--selector=app.kubernetes.io/name=naru');
  return roles.flatMap((role) => {
    const isSet = ({ metadata }: StatefulSet): boolean => metadata.name === `naru-${role}`;
    const isOwn = new RegExp(`^naru-${role}-\\d+$`);
    const pods = objects.filter(({ kind, metadata }) => kind === 'Pod' && isOwn.test(metadata.name));
    const replicas = Math.max(0, ...pods.map(({ metadata }) => (metadata.deletionTimestamp ? 0 : idOf(metadata))));
    const adopters = replicas === 0 ? [] : planned.map((each) => ({ ...each, spec: { ...each.spec, replicas } }));
    const set = [...objects.filter(isNodeSet), ...adopters].find(isSet);
    return set === undefined ? [] : [nodeSetOf(role, set, pods as Pod[])];
  });
}

export async function readNodeSets(kubectl: Kubectl): Promise<[coordinators: NodeSet, brokers: NodeSet]> {
  const sets = await findNodeSets(kubectl);
  if (sets.length === roles.length) return sets as [NodeSet, NodeSet];
  throw new CommandError(
    `the namespace ${kubectl.namespace} lacks the StatefulSet ${setNames.join(' or ')}; check --namespace and --context`,
  );
}

export async function readNodeSet(kubectl: Kubectl, role: Role): Promise<NodeSet> {
  return (await readNodeSets(kubectl))[roles.indexOf(role)] as NodeSet;
}

export function nodeNamed(sets: readonly NodeSet[], name: string): Node {
  const nodes = sets.flatMap((set) => set.nodes);
  const node = nodes.find((each) => each.name === name);
  if (node !== undefined) return node;
  throw new CommandError(`there is no node '${name}'; the nodes are ${nodes.map((each) => each.name).join(', ')}`);
}

function nodeSetOf(role: Role, set: StatefulSet, pods: readonly Pod[]): NodeSet {
  const wanted = Array.from({ length: set.spec.replicas }, (_, index) => `naru-${role}-${index + 1}`);
  const nodes = [...new Set([...wanted, ...pods.map(({ metadata }) => metadata.name)])].map((name): Node => {
    const pod = pods.find(({ metadata }) => metadata.name === name);
    const [state, text] = stateOf(role, pod);
    const revision = pod?.metadata.labels?.['controller-revision-hash'];
    const isOutdated = state !== 'absent' && revision !== set.status?.updateRevision;
    return { name, role, pod, state, description: `${name} ${text}`, isOutdated };
  });
  return { role, set, nodes, isObserved: set.status?.observedGeneration === set.metadata.generation };
}

function stateOf(role: Role, pod: Pod | undefined): [NodeState, string] {
  if (pod === undefined) return ['absent', 'has no pod'];
  if (pod.metadata.deletionTimestamp !== undefined) return ['absent', 'is terminating'];
  const stopper = pod.spec.initContainers?.find(({ name }) => name === stoppedContainer);
  if (stopper?.args?.includes(pod.metadata.name)) return ['stopped', 'is stopped'];
  const { conditions = [], containerStatuses = [], initContainerStatuses = [] } = pod.status;
  if (conditions.some(({ type, status }) => type === 'Ready' && status === 'True')) return ['ready', 'is ready'];
  const unscheduled = conditions.find(({ type, status }) => type === 'PodScheduled' && status === 'False');
  if (unscheduled !== undefined) return ['starting', `cannot be scheduled: ${unscheduled.message}`];
  const own = containerStatuses.find(({ name }) => name === role);
  // A coordinator starts without a quorum, and is part of one only while it is ready.
  if (role === 'broker' ? own?.started : own?.ready) return ['unready', 'is not ready'];
  const { name, state, restartCount = 0 } = initContainerStatuses.find(({ ready }) => !ready) ?? own ?? {};
  if (state?.terminated !== undefined || state?.waiting?.reason === 'CrashLoopBackOff') {
    // The count includes all earlier restarts of the pod, but only a recent one causes a back-off.
    const isLoop = restartCount >= crashLoopRestarts && state.terminated === undefined;
    return isLoop ? ['crashing', 'crashes when it starts'] : ['starting', 'has exited'];
  }
  if (state?.waiting?.message !== undefined) return ['starting', `cannot start: ${state.waiting.message}`];
  return ['starting', state?.running === undefined ? 'is being created' : `is starting its container '${name}'`];
}

/** Deletes this pod, but never its successor of the same name. The node has `graceSeconds` to exit. */
export async function deletePod(kubectl: Kubectl, { name, pod }: Node, graceSeconds?: number): Promise<void> {
  const options = { preconditions: { uid: pod?.metadata.uid }, gracePeriodSeconds: graceSeconds };
  const path = `/api/v1/namespaces/${kubectl.namespace}/pods/${name}`;
  await kubectl.delete(['--raw', path, '-f', '-'], { apiVersion: 'v1', kind: 'DeleteOptions', ...options });
}

/** Fails if the PodDisruptionBudget is used up, which keeps a concurrent drain from stopping a second node. */
export async function evictPod(kubectl: Kubectl, { name, pod }: Node): Promise<void> {
  const eviction = { metadata: { name }, deleteOptions: { preconditions: { uid: pod?.metadata.uid } } };
  const path = `/api/v1/namespaces/${kubectl.namespace}/pods/${name}/eviction`;
  await kubectl.call(['create', '--raw', path, '-f', '-'], { apiVersion: 'policy/v1', kind: 'Eviction', ...eviction });
}

/** The hook of a node that has not started would otherwise wait for minutes until the node is safe to stop. */
export const idleGraceSeconds = 5;

export async function crashError(kubectl: Kubectl, { name, role, pod, description }: Node): Promise<CommandError> {
  const container = pod?.status.initContainerStatuses?.find(({ ready }) => !ready)?.name ?? role;
  const log = await kubectl.attempt(['logs', name, '-c', container, '--tail=5']);
  return new CommandError(`${description}:\n${typeof log === 'string' ? log.trimEnd() : log.message}`);
}
