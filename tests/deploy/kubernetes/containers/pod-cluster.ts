import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Deployment } from '../deployment.ts';
import type { Pod } from '../kubelet.ts';
import { type Family, PodNetwork } from './network.ts';
import { RunningPod, type StopTimes } from './running-pod.ts';

/**
 * Runs all pods of a deployment as containers on this machine, with the names that the Kubernetes DNS would resolve.
 */
export class PodCluster {
  readonly coordinators: readonly RunningPod[];
  readonly brokers: readonly RunningPod[];
  readonly services: readonly RunningPod[];
  /** A pod with the tools, for clients in the namespace. */
  readonly client: RunningPod;
  readonly #deployment: Deployment;
  readonly #network: PodNetwork;
  readonly #folder = mkdtempSync(join(tmpdir(), 'naru-pods-'));
  /** The endpoints of the Service for clients. */
  readonly #serving = new Set<RunningPod>();

  constructor(deployment: Deployment, family: Family = 'IPv4') {
    this.#network = new PodNetwork(family);
    this.#deployment = deployment;
    const create = (pod: Pod): RunningPod => {
      const folder = join(this.#folder, pod.name);
      mkdirSync(folder);
      return new RunningPod(pod, this.#network, folder);
    };
    this.coordinators = deployment.coordinatorPods.map(create);
    this.brokers = deployment.brokerPods.map(create);
    this.services = deployment.servicePods.map(create);
    const [broker] = deployment.brokerPods;
    this.client = create({ ...(broker as Pod), name: 'client', command: ['sleep', 'infinity'], before: [] });
  }

  get pods(): readonly RunningPod[] {
    return [...this.coordinators, ...this.brokers];
  }

  /** The option of `nsenter` for a server beside the pods. */
  get hostNetwork(): string {
    return `--net=/run/netns/${this.#network.host}`;
  }

  /** Starts the pods concurrently. `command` overrides their command. */
  start(pods: readonly RunningPod[], command?: readonly string[]): void {
    for (const pod of pods) pod.renewAddress();
    this.#publishNames();
    for (const pod of pods) pod.start(command);
  }

  /**
   * Waits until the startup and readiness probes of each pod succeed. Returns the pods that are not ready in time.
   * Returns early if a container exits, because no container should need a restart.
   */
  async waitUntilReady(pods: readonly RunningPod[], limitMs: number): Promise<readonly RunningPod[]> {
    const end = Date.now() + limitMs;
    let waiting = pods;
    while (waiting.length > 0 && Date.now() < end && !pods.some(({ hasEnded }) => hasEnded)) {
      await sleep(500);
      const probed = await Promise.all(waiting.map(isReady));
      for (const pod of waiting.filter((_, i) => probed[i])) this.#serving.add(pod);
      this.#publishNames();
      waiting = waiting.filter((pod) => !this.#serving.has(pod));
    }
    return waiting;
  }

  /**
   * Stops a pod as Kubernetes does. The pod is removed from its Service, the preStop command runs, and then SIGTERM is
   * sent.
   */
  async stop(pod: RunningPod): Promise<StopTimes> {
    this.#serving.delete(pod);
    this.#publishNames();
    return pod.stop();
  }

  kill(pod: RunningPod): Promise<void> {
    this.#serving.delete(pod);
    return pod.kill();
  }

  async remove(): Promise<void> {
    await Promise.allSettled([...this.pods, ...this.services, this.client].map((pod) => pod.kill()));
    this.#network.remove();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** Publishes the names that the Kubernetes DNS and the external load balancers would resolve. */
  #publishNames(): void {
    const { brokers, coordinators } = this.#deployment;
    const lines = ['127.0.0.1 localhost'];
    const services = [
      { pods: this.coordinators, service: coordinators.spec.serviceName },
      { pods: this.brokers, service: brokers.spec.serviceName },
    ];
    for (const { pods, service } of services) {
      for (const { address, pod } of pods.filter((each) => each.address !== '')) {
        lines.push(`${address} ${pod.name}.${service} ${pod.name}.${service}.${pod.namespace}.svc`);
      }
    }
    for (const broker of this.brokers.filter((each) => each.address !== '')) {
      const { labels, environment } = broker.pod;
      lines.push(`${broker.address} broker-${labels['apps.kubernetes.io/pod-index']}.${environment.OUTSIDE_DOMAIN}`);
      if (this.#serving.has(broker)) lines.push(`${broker.address} naru`);
    }
    for (const { address, pod } of this.services.filter((each) => each.address !== '')) {
      lines.push(
        `${address} ${pod.container.name === 'connect' ? `${pod.name}.naru-workers naru-connect` : 'naru-schema-registry'}`,
      );
    }
    for (const pod of [...this.pods, ...this.services, this.client]) pod.writeHosts(`${lines.join('\n')}\n`);
  }
}

async function isReady(pod: RunningPod): Promise<boolean> {
  const { startupProbe, readinessProbe } = pod.pod.container;
  return (await pod.probe(startupProbe)) === 200 && (await pod.probe(readinessProbe)) === 200;
}
