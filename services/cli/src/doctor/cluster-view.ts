import type { Admin, Client, ClusterDescription, TopicDescription } from '@naru/client';
import { type CoordinatorStatus, coordinatorStatus } from '@naru/coordinator-client';
import type { Address, Runtime } from '@naru/runtime';
import { type HealthResponse, healthAt } from './health-response.ts';

const connectTimeoutMs = 2_000;
/** The number of topics in one request for settings. */
const topicsPerRequest = 500;

export interface BrokerView {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | undefined;
  /** The reason why this machine cannot connect to the advertised address. */
  readonly unreachable: string | undefined;
  /** Undefined when its HTTP port cannot be reached from here. */
  readonly health: HealthResponse | undefined;
}

export interface TopicView extends TopicDescription {
  readonly minInsyncReplicas: number;
}

/** The state of a cluster as seen by a client on this machine. */
export interface ClusterView {
  readonly cluster: ClusterDescription;
  readonly brokers: readonly BrokerView[];
  readonly topics: readonly TopicView[];
  /** Undefined if no coordinator responds to this machine. */
  readonly quorum: CoordinatorStatus | undefined;
}

/** Returns the reason why this machine cannot connect to an address, or undefined if it can connect. */
export async function connectProblem({ network }: Runtime, address: Address): Promise<string | undefined> {
  try {
    (await network.connect(address, { timeoutMs: connectTimeoutMs })).destroy();
    return undefined;
  } catch (error) {
    return (error as Error).message.replace(/^cannot connect to \S+: /, '');
  }
}

/** `encrypted` is used to connect to coordinators that use TLS. */
export async function viewCluster(runtime: Runtime, client: Client, encrypted?: Runtime): Promise<ClusterView> {
  const admin = client.admin();
  const cluster = await admin.describeCluster();
  const examined = await Promise.all(cluster.brokers.map((broker) => viewBroker(runtime, admin, broker)));
  const found = examined.find(({ coordinators }) => coordinators.length > 0);
  const reach = found?.isEncrypted ? encrypted : runtime;
  const asked = reach === undefined ? undefined : viewQuorum(reach, found?.coordinators ?? []);
  const [topics, quorum] = await Promise.all([viewTopics(admin), asked]);
  return { cluster, brokers: examined.map(({ view }) => view), topics, quorum };
}

interface ExaminedBroker {
  readonly view: BrokerView;
  /** The coordinator addresses that refer to the same machines from this host as from the broker. */
  readonly coordinators: readonly string[];
  /** The broker connects to the coordinators with TLS. */
  readonly isEncrypted?: boolean;
}

export async function viewBroker(
  runtime: Runtime,
  admin: Admin,
  broker: ClusterDescription['brokers'][number],
): Promise<ExaminedBroker> {
  const unreachable = await connectProblem(runtime, broker);
  if (unreachable !== undefined) return { view: { ...broker, unreachable, health: undefined }, coordinators: [] };
  const [described] = await admin.describeConfigs([{ type: 'broker', name: String(broker.id) }]);
  const setting = (name: string): string => described?.entries.find((entry) => entry.name === name)?.value ?? '';
  const address = httpAddressOf(broker.host, setting('metrics.host'), Number(setting('metrics.port') || -1));
  const health = address === undefined ? undefined : await healthAt(address);
  const isSeenAlike = (server: string): boolean => !isLoopback(server) || isLoopback(broker.host);
  const coordinators = setting('coordinator.connect')
    .split(',')
    .filter((server) => server !== '' && isSeenAlike(server));
  const isEncrypted = setting('coordinator.security.protocol') === 'SSL';
  return { view: { ...broker, unreachable, health }, coordinators, isEncrypted };
}

/** A port that is bound to the loopback address of another machine cannot be reached. */
function httpAddressOf(brokerHost: string, boundTo: string, port: number): string | undefined {
  if (port <= 0) return undefined;
  if (['', '0.0.0.0', '::', '[::]'].includes(boundTo)) return `${brokerHost}:${port}`;
  return isLoopback(boundTo) && !isLoopback(brokerHost) ? undefined : `${boundTo}:${port}`;
}

export function isLoopback(address: string): boolean {
  return /^(?:localhost|127\.|\[?::1\b)/.test(address);
}

async function viewTopics(admin: Admin): Promise<TopicView[]> {
  const described = (await admin.describeTopics()).flatMap((topic) => ('error' in topic ? [] : [topic]));
  const views: TopicView[] = [];
  for (let start = 0; start < described.length; start += topicsPerRequest) {
    const topics = described.slice(start, start + topicsPerRequest);
    const configs = await admin.describeConfigs(topics.map(({ name }) => ({ type: 'topic', name })));
    for (const [i, topic] of topics.entries()) {
      const value = configs[i]?.entries.find(({ name }) => name === 'min.insync.replicas')?.value;
      // A topic without a value was deleted after it was described.
      if (value !== undefined) views.push({ ...topic, minInsyncReplicas: Number(value) });
    }
  }
  return views;
}

async function viewQuorum(runtime: Runtime, servers: readonly string[]): Promise<CoordinatorStatus | undefined> {
  const asked = servers.map((server) => coordinatorStatus(runtime, server, { timeoutMs: connectTimeoutMs }));
  return Promise.any(asked).catch(() => undefined);
}
