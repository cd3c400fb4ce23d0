import { type Admin, type ClusterDescription, type ConfigEntry, KafkaError, type TopicDescription } from '@naru/client';
import { isLoopback } from '@naru/config';
import type { Address, Runtime } from '@naru/runtime';
import { namesCodec, recompressionSetting } from '../topic-compression.ts';
import { askBroker, askHttpPort, type NodeReport } from './node-report.ts';

const connectTimeoutMs = 2_000;
/** The number of topics in one request for settings. */
const topicsPerRequest = 500;

export interface BrokerView {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly hostId?: string;
  readonly rack: string | undefined;
  /** The reason why this machine cannot connect to the advertised address. */
  readonly unreachable: string | undefined;
  /** The other broker that answers at the advertised address, such as `broker 1`. */
  readonly answeredBy?: string;
  /** The report of the broker comes first. Empty if it gives none to this machine. */
  readonly reports: readonly NodeReport[];
  /** The reason why the reports are incomplete or missing. */
  readonly refusal?: string | undefined;
  /** The coordinator addresses that refer to the same machines from this host as from the broker. */
  readonly coordinators?: readonly CoordinatorAddress[];
  /** Whether the broker is known to ignore the `compression.type` of topics. */
  readonly keepsCodecs?: boolean;
  /** Empty if this client may not read them. */
  readonly settings?: readonly ConfigEntry[] | undefined;
}

export interface CoordinatorAddress {
  readonly address: string;
  readonly isEncrypted: boolean;
}

export interface TopicView extends TopicDescription {
  readonly minInsyncReplicas: number;
  readonly hasCodec?: boolean;
  readonly hasSizeLimit?: boolean;
  readonly hasDefaultMinIsr?: boolean;
  /** Whether records expire by a time that the topic does not set. */
  readonly hasDefaultRetention?: boolean;
}

/** The state of a cluster as seen by a client on this machine. */
export interface ClusterView {
  readonly cluster: ClusterDescription;
  readonly brokers: readonly BrokerView[];
  readonly topics: readonly TopicView[];
  /** The reason why the topics could not be described. */
  readonly topicsError?: string | undefined;
}

/** Returns the reason why this machine cannot connect to an address, or undefined if it can connect. */
async function connectProblem({ network }: Runtime, address: Address): Promise<string | undefined> {
  try {
    (await network.connect(address, { timeoutMs: connectTimeoutMs })).destroy();
    return undefined;
  } catch (error) {
    return (error as Error).message.replace(/^cannot connect to \S+: /, '');
  }
}

/** Asks each address once. The result is a text if the address does not respond, and an error if the broker refuses. */
export function brokerAsker(runtime: Runtime, admin: Admin): (address: Address) => Promise<BrokerResponse> {
  const asked = new Map<string, Promise<BrokerResponse>>();
  const ask = async (address: Address): Promise<BrokerResponse> => {
    const response = (await connectProblem(runtime, address)) ?? (await askBroker(admin, address));
    return response instanceof KafkaError && response.retriable
      ? `it accepts connections, but does not respond (${response.message})`
      : response;
  };
  return ({ host, port }) => {
    const response = asked.get(`${host}:${port}`) ?? ask({ host, port });
    asked.set(`${host}:${port}`, response);
    return response;
  };
}

type BrokerResponse = readonly NodeReport[] | KafkaError | string;
type Asker = ReturnType<typeof brokerAsker>;

export async function viewCluster(admin: Admin, ask: Asker): Promise<ClusterView> {
  const cluster = await admin.describeCluster();
  const [brokers, topics] = await Promise.all([
    Promise.all(cluster.brokers.map((broker) => viewBroker(admin, ask, broker))),
    viewTopics(admin).catch(kafkaError),
  ]);
  return topics instanceof Error
    ? { cluster, brokers, topics: [], topicsError: topics.message }
    : { cluster, brokers, topics };
}

function kafkaError(error: unknown): KafkaError {
  if (error instanceof KafkaError) return error;
  throw error;
}

export async function viewBroker(
  admin: Admin,
  ask: Asker,
  broker: ClusterDescription['brokers'][number],
): Promise<BrokerView> {
  const response = await ask(broker);
  if (typeof response === 'string') return { ...broker, unreachable: response, reports: [] };
  const answeredBy = response instanceof Error ? undefined : response[0]?.node;
  if (answeredBy !== undefined && answeredBy !== `broker ${broker.id}`)
    return { ...broker, unreachable: undefined, answeredBy, reports: [] };
  const described = await admin
    .describeConfigs([{ type: 'broker', name: String(broker.id) }])
    .settled()
    .catch(kafkaError);
  const entries = described instanceof Error ? [] : described[0]?.entries;
  const setting = (name: string): string => entries?.find((entry) => entry.name === name)?.value ?? '';
  const coordinators = setting('coordinator.connect')
    .split(',')
    .filter((server) => server !== '' && (!isLoopback(server.replace(/:\d+$/, '')) || isLoopback(broker.host)))
    .map((address) => ({ address, isEncrypted: setting('coordinator.security.protocol') === 'SSL' }));
  const keepsCodecs = setting(recompressionSetting).toLowerCase() === 'false';
  const view = { ...broker, unreachable: undefined, coordinators, keepsCodecs, settings: entries };
  if (!(response instanceof Error)) return { ...view, reports: response };
  const address = httpAddressOf(broker.host, setting('metrics.host'), Number(setting('metrics.port') || -1));
  const report = address && (await askHttpPort(`broker ${broker.id}`, `http://${address}`));
  return { ...view, refusal: response.message, reports: !report || report instanceof Error ? [] : [report] };
}

/** A port that is bound to the loopback address of another machine cannot be reached. */
export function httpAddressOf(brokerHost: string, boundTo: string, port: number): string | undefined {
  if (port <= 0) return undefined;
  if (['', '0.0.0.0', '::', '[::]'].includes(boundTo)) return `${brokerHost}:${port}`;
  return isLoopback(boundTo) && !isLoopback(brokerHost) ? undefined : `${boundTo}:${port}`;
}

export function isSet(entry: ConfigEntry | undefined): boolean {
  return entry !== undefined && entry.source !== 'default';
}

async function viewTopics(admin: Admin): Promise<TopicView[]> {
  const described = (await admin.describeTopics().settled()).flatMap((topic) => ('error' in topic ? [] : [topic]));
  const views: TopicView[] = [];
  for (let start = 0; start < described.length; start += topicsPerRequest) {
    const topics = described.slice(start, start + topicsPerRequest);
    const configs = await admin.describeConfigs(topics.map(({ name }) => ({ type: 'topic', name }))).settled();
    for (const [i, topic] of topics.entries()) {
      const entry = (wanted: string) => configs[i]?.entries.find(({ name }) => name === wanted);
      const setting = (wanted: string) => entry(wanted)?.value;
      const value = setting('min.insync.replicas');
      const [hasCodec, hasSizeLimit] = [
        namesCodec(setting('compression.type')),
        Number(setting('retention.bytes')) >= 0,
      ];
      const defaults = {
        hasDefaultMinIsr: !isSet(entry('min.insync.replicas')),
        hasDefaultRetention: /delete/.test(setting('cleanup.policy') ?? '') && !isSet(entry('retention.ms')),
      };
      // A topic without a value was deleted after it was described.
      if (value !== undefined)
        views.push({ ...topic, minInsyncReplicas: Number(value), hasCodec, hasSizeLimit, ...defaults });
    }
  }
  return views;
}
