import { waitUntil } from '../../../harness/wait.ts';
import type { Results } from '../../part.ts';
import { everyComponent, renderText, replacingCommand } from '../manifests.ts';
import type { ApiClient, ApiObject } from './api-client.ts';
import type { ControlPlane } from './control-plane.ts';
import { type ApiPod, isReady, type PodEvent, SimulatedNodes } from './simulated-nodes.ts';

const zones = ['zone-a', 'zone-b', 'zone-c'] as const;
const zoneLabel = 'topology.kubernetes.io/zone';
const brokers = '/apis/apps/v1/namespaces/naru/statefulsets/naru-broker';
const coordinators = '/apis/apps/v1/namespaces/naru/statefulsets/naru-coordinator';
const pods = '/api/v1/namespaces/naru/pods';
const waitLimitMs = 180_000;

interface StatefulSetState {
  readonly metadata: { readonly generation: number };
  readonly status: { readonly observedGeneration?: number; readonly updatedReplicas?: number };
}

/** Kubernetes' own controllers and scheduler run the StatefulSets of `three-zones` on simulated nodes. */
export async function checkRollout(results: Results, plane: ControlPlane): Promise<void> {
  const nodes = await SimulatedNodes.start(plane.api, zones, 2);
  plane.startControllers();
  try {
    if (!(await checkPlaces(results, plane.api))) return;
    await checkBudget(results, plane.api);
    await checkWaitingPod(results, plane);
    await checkUpdate(results, plane.api, nodes);
    await checkScaling(results, plane.api);
  } finally {
    await nodes.stop();
  }
}

async function checkPlaces(results: Results, api: ApiClient): Promise<boolean> {
  const areReady = await waitFor(async () => (await readyPods(api, '')).length === 6);
  results.check('three coordinators and three brokers are placed and start', areReady, 'not all pods are ready');
  for (const component of ['coordinator', 'broker']) {
    const own = await readyPods(api, component);
    const places = own.map(({ metadata }) => metadata.labels?.[zoneLabel]);
    results.check(
      `each zone has a ${component}, which knows its zone`,
      places.toSorted().join() === zones.join(),
      places.join(),
    );
    const numbers = own.map(({ metadata }) => metadata.labels?.['apps.kubernetes.io/pod-index']);
    results.check(`the numbers of the ${component}s begin at 1`, numbers.toSorted().join() === '1,2,3', numbers.join());
  }
  return areReady;
}

async function checkBudget(results: Results, api: ApiClient): Promise<void> {
  const evict = async (number: number): Promise<number> => {
    const metadata = { name: `naru-broker-${number}`, namespace: 'naru' };
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata };
    return (await api.call('POST', `${pods}/${metadata.name}/eviction`, eviction)).status;
  };
  let first = 0;
  // The disruption budget counts the pods only some time after they become ready.
  await waitFor(async () => {
    first = await evict(1);
    return first === 201;
  });
  const second = await evict(2);
  results.check('draining a node evicts one broker at a time', first === 201 && second === 429, `${first}, ${second}`);
}

/**
 * Follows the manual's procedure for pausing one coordinator while its state is copied. The other coordinators keep
 * running.
 */
async function checkWaitingPod(results: Results, plane: ControlPlane): Promise<void> {
  const { api } = plane;
  const before = await uidsOf(api);
  const containers = [{ name: 'coordinator', command: replacingCommand }];
  const spec = { updateStrategy: { type: 'OnDelete' }, template: { spec: { containers } } };
  await api.call('PATCH', coordinators, { spec });
  await api.call('DELETE', `${pods}/naru-coordinator-2`);
  const commandOf = async (): Promise<string | undefined> => {
    const all = await readyPods(api, 'coordinator');
    const second = all.find(({ metadata }) => metadata.name === 'naru-coordinator-2');
    return second?.spec.containers[0].command[0];
  };
  const isWaiting = await waitFor(async () => (await commandOf()) === replacingCommand[0]);
  await plane.kubectl(['apply', '-f', '-'], await renderText(everyComponent));
  const isBack = await waitFor(async () => (await commandOf()) === 'naru');
  const after = await uidsOf(api);
  const isSame = before.get('naru-coordinator-1') === after.get('naru-coordinator-1');
  const seen = `it waited: ${isWaiting}, it is back: ${isBack}, another one was left alone: ${isSame}`;
  results.check('a coordinator can wait while the others run', isWaiting && isBack && isSame, seen);
}

async function uidsOf(api: ApiClient): Promise<ReadonlyMap<string, string>> {
  return new Map((await api.list<ApiPod>(pods)).map(({ metadata }) => [metadata.name, metadata.uid]));
}

async function checkUpdate(results: Results, api: ApiClient, { events }: SimulatedNodes): Promise<void> {
  await waitFor(async () => (await readyPods(api, 'broker')).length === 3);
  const from = events.length;
  const containers = [{ name: 'broker', image: 'naru:next' }];
  await api.call('PATCH', brokers, { spec: { template: { spec: { containers } } } });
  const isUpdated = await waitFor(async () => {
    const { metadata, status } = (await api.call<StatefulSetState>('GET', brokers)).body;
    // Until the controller has seen the change, it counts the old pods.
    if (status.observedGeneration !== metadata.generation || status.updatedReplicas !== 3) return false;
    return (await readyPods(api, 'broker')).length === 3;
  });
  const seen = events.slice(from).filter(({ pod }) => pod.startsWith('naru-broker-'));
  const expected = [3, 2, 1].flatMap((number) =>
    (['stopping', 'gone', 'ready'] as const).map((kind) => `${kind} ${number}`),
  );
  const text = seen.map(({ kind, pod }: PodEvent) => `${kind} ${pod.replace('naru-broker-', '')}`).join(', ');
  results.check('an upgrade replaces one broker after the other', isUpdated && text === expected.join(', '), text);
}

async function checkScaling(results: Results, api: ApiClient): Promise<void> {
  const scaleTo = async (replicas: number): Promise<boolean> => {
    await api.call('PATCH', `${brokers}/scale`, { spec: { replicas } });
    return waitFor(async () => {
      const own = await api.list<ApiPod>(`${pods}?labelSelector=app.kubernetes.io/component=broker`);
      return own.length === replicas && own.every(isReady);
    });
  };
  results.check('a fourth broker starts', await scaleTo(4), 'it is not ready');
  const isSmaller = await scaleTo(3);
  const claims = await api.list<ApiObject>('/api/v1/namespaces/naru/persistentvolumeclaims');
  const isKept = claims.some(({ metadata }) => metadata.name === 'data-naru-broker-4');
  results.check('its disk remains when it is removed', isSmaller && isKept, `${claims.length} claims`);
}

async function readyPods(api: ApiClient, component: string): Promise<readonly ApiPod[]> {
  const selector = component === '' ? '' : `?labelSelector=app.kubernetes.io/component=${component}`;
  const all = await api.list<ApiPod>(`${pods}${selector}`);
  return all.filter((pod) => isReady(pod) && pod.metadata.deletionTimestamp === undefined);
}

function waitFor(condition: () => Promise<boolean>): Promise<boolean> {
  return waitUntil(condition, waitLimitMs, 300);
}
