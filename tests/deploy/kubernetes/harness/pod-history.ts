interface ContainerState {
  readonly running?: object;
  readonly terminated?: { readonly reason?: string };
}

interface ContainerStatus {
  readonly ready: boolean;
  readonly restartCount: number;
  readonly state: ContainerState;
  readonly lastState?: ContainerState;
}

export interface Pod {
  readonly metadata: { readonly name: string; readonly uid: string; readonly deletionTimestamp?: string };
  readonly spec: { readonly nodeName?: string };
  readonly status: {
    readonly containerStatuses?: readonly ContainerStatus[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
  };
}

export interface PodEvent {
  readonly type: string;
  readonly object: Pod;
}

export const brokers = ['naru-broker-1', 'naru-broker-2', 'naru-broker-3'] as const;
export const coordinators = ['naru-coordinator-1', 'naru-coordinator-2', 'naru-coordinator-3'] as const;
export const allNodes: readonly string[] = [...coordinators, ...brokers];

/** Follows every change of the pods, so that no short outage goes unnoticed. */
export class PodHistory {
  /** The brokers, or the coordinators, that were down together. */
  readonly outages = new Set<string>();
  readonly killedForMemory = new Set<string>();
  /** Kubernetes keeps the last status of the containers on a crashed machine. */
  readonly crashedMachines = new Set<string>();
  readonly #retired = new Set<string>();
  readonly #pods = new Map<string, Pod>();
  /** The last process of each pod that has been ready. */
  readonly #readyProcesses = new Map<string, string>();

  add({ type, object: pod }: PodEvent): void {
    const { name } = pod.metadata;
    const { containerStatuses = [], initContainerStatuses = [] } = pod.status;
    if (type === 'DELETED') this.#pods.delete(name);
    else this.#pods.set(name, pod);
    if (containerStatuses[0]?.ready) this.#readyProcesses.set(name, this.processOf(name));
    if (type === 'DELETED' && this.#retired.delete(name)) this.#readyProcesses.delete(name);
    const states = [...containerStatuses, ...initContainerStatuses].flatMap((each) => [each.state, each.lastState]);
    if (states.some((state) => state?.terminated?.reason === 'OOMKilled')) this.killedForMemory.add(name);
    for (const prefix of ['naru-broker-', 'naru-coordinator-']) {
      const down = [...this.#readyProcesses.keys()].filter((each) => each.startsWith(prefix) && !this.isUp(each));
      if (down.length > 1) this.outages.add(down.sort().join(' and '));
    }
  }

  /** A pod that is removed on purpose counts as down only until it is gone. */
  retire(name: string): void {
    this.#retired.add(name);
  }

  /** A pod is up from when its process is first ready until the process ends or the deletion of the pod begins. */
  isUp(name: string): boolean {
    const pod = this.#pods.get(name);
    return (
      pod?.status.containerStatuses?.[0]?.state.running !== undefined &&
      pod.metadata.deletionTimestamp === undefined &&
      this.#readyProcesses.get(name) === this.processOf(name) &&
      !this.crashedMachines.has(this.machineOf(name))
    );
  }

  /** Changes when the pod is replaced or its container restarts. */
  processOf(name: string): string {
    const pod = this.#pods.get(name);
    return `${pod?.metadata.uid}/${pod?.status.containerStatuses?.[0]?.restartCount}`;
  }

  machineOf(name: string): string {
    return this.#pods.get(name)?.spec.nodeName ?? '';
  }

  /** Returns a function that names the pods that are up now, and have stopped by the time of its call. */
  watchStops(): () => string[] {
    const before = allNodes.filter((name) => this.isUp(name)).map((name) => [name, this.processOf(name)] as const);
    return () => before.flatMap(([name, process]) => (this.isUp(name) && this.processOf(name) === process ? [] : name));
  }
}
