import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient, ApiObject } from './api-client.ts';

export interface ApiPod extends ApiObject {
  readonly spec: {
    readonly nodeName?: string;
    readonly containers: readonly [{ readonly command: readonly string[] }];
  };
  readonly status: {
    readonly phase: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

interface Claim extends ApiObject {
  readonly spec: {
    readonly volumeName?: string;
    readonly storageClassName: string;
    readonly resources: { readonly requests: { readonly storage: string } };
  };
}

/** An event in the life cycle of a pod. */
export interface PodEvent {
  readonly pod: string;
  readonly kind: 'ready' | 'stopping' | 'gone';
}

const pollMs = 200;
const zoneLabel = 'topology.kubernetes.io/zone';
const selectedNode = 'volume.kubernetes.io/selected-node';

/**
 * Simulated Kubernetes nodes. They report every pod as running and ready, terminate deleted pods, and provision a disk
 * for each claim. Kubernetes itself makes all other decisions.
 */
export class SimulatedNodes {
  readonly events: PodEvent[] = [];
  readonly #api: ApiClient;
  readonly #stopping = new AbortController();
  readonly #seen = new Map<string, PodEvent['kind']>();
  #working: Promise<void> = Promise.resolve();

  private constructor(api: ApiClient) {
    this.#api = api;
  }

  static async start(api: ApiClient, zones: readonly string[], nodesPerZone: number): Promise<SimulatedNodes> {
    const nodes = new SimulatedNodes(api);
    await nodes.#addStorage();
    for (const zone of zones) {
      for (let number = 1; number <= nodesPerZone; number++) await nodes.#addNode(`${zone}-node-${number}`, zone);
    }
    nodes.#working = nodes.#work();
    return nodes;
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#working;
  }

  async #addStorage(): Promise<void> {
    await this.#api.call('POST', '/apis/storage.k8s.io/v1/storageclasses', {
      metadata: { name: 'disks', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
      provisioner: 'example.com/disks',
      volumeBindingMode: 'WaitForFirstConsumer',
    });
  }

  async #addNode(name: string, zone: string): Promise<void> {
    const labels = { 'kubernetes.io/hostname': name, [zoneLabel]: zone };
    const resources = { cpu: '8', memory: '32Gi', pods: '50' };
    const status = {
      capacity: resources,
      allocatable: resources,
      conditions: [{ type: 'Ready', status: 'True' }],
    };
    const node = { metadata: { name, labels }, status };
    await this.#api.call('POST', '/api/v1/nodes', node);
    // The server taints new nodes as not ready. With real machines, a controller would remove the taint.
    await this.#api.call('PATCH', `/api/v1/nodes/${name}`, { spec: { taints: null } });
  }

  async #work(): Promise<void> {
    while (!this.#stopping.signal.aborted) {
      const pods = await this.#api.list<ApiPod>('/api/v1/pods');
      this.#noteGone(new Set(pods.map(({ metadata }) => metadata.uid)));
      for (const pod of pods) await this.#run(pod);
      const claims = await this.#api.list<Claim>('/api/v1/persistentvolumeclaims');
      for (const claim of claims) await this.#provide(claim);
      await sleep(pollMs);
    }
  }

  async #run(pod: ApiPod): Promise<void> {
    const { name, namespace, uid, deletionTimestamp } = pod.metadata;
    const path = `/api/v1/namespaces/${namespace}/pods/${name}`;
    if (deletionTimestamp !== undefined) {
      const isNew = this.#note(uid, name, 'stopping');
      // The pod is removed in the next round, so that observers can see it terminating.
      if (!isNew) await this.#api.call('DELETE', path, { gracePeriodSeconds: 0 });
      return;
    }
    if (pod.spec.nodeName === undefined || isReady(pod)) return;
    const now = new Date().toISOString();
    const conditions = ['Ready', 'ContainersReady'].map((type) => ({ type, status: 'True', lastTransitionTime: now }));
    await this.#api.call('PATCH', `${path}/status`, { status: { phase: 'Running', conditions } });
    this.#note(uid, name, 'ready');
  }

  /** Returns whether the event is new. */
  #note(uid: string, pod: string, kind: PodEvent['kind']): boolean {
    const key = `${uid} ${pod}`;
    if (this.#seen.get(key) === kind) return false;
    this.#seen.set(key, kind);
    this.events.push({ pod, kind });
    return true;
  }

  #noteGone(present: ReadonlySet<string>): void {
    for (const key of this.#seen.keys()) {
      const [uid = '', pod = ''] = key.split(' ');
      if (present.has(uid)) continue;
      this.#seen.delete(key);
      this.events.push({ pod, kind: 'gone' });
    }
  }

  /** Creates a disk in the zone of the node that the scheduler has chosen. */
  async #provide({ metadata, spec }: Claim): Promise<void> {
    const node = metadata.annotations?.[selectedNode];
    if (node === undefined || spec.volumeName !== undefined) return;
    const { name, namespace, uid } = metadata;
    const zone = node.replace(/-node-\d+$/, '');
    await this.#api.call('POST', '/api/v1/persistentvolumes', {
      metadata: { name: `disk-${uid}` },
      spec: {
        capacity: { storage: spec.resources.requests.storage },
        accessModes: ['ReadWriteOnce'],
        storageClassName: spec.storageClassName,
        claimRef: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', name, namespace, uid },
        csi: { driver: 'example.com', volumeHandle: uid },
        nodeAffinity: {
          required: {
            nodeSelectorTerms: [{ matchExpressions: [{ key: zoneLabel, operator: 'In', values: [zone] }] }],
          },
        },
      },
    });
  }
}

export function isReady({ status }: ApiPod): boolean {
  return status.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') ?? false;
}
