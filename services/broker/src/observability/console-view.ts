import { type BrokerView, type Console, createConsole } from '@naru/console';
import { coordinatorStatus } from '@naru/coordinator-client';
import { isLoopback, type Route } from '@naru/http';
import { formatAddress, type Runtime } from '@naru/runtime';
import type { Broker } from '../broker.ts';
import { isSecured, type SecurityConfig } from '../config/authorization-config.ts';
import { type BrokerConfig, brokerConfigDefinition } from '../config/broker-config.ts';
import { logConfigDefinition } from '../log/log-config.ts';
import { addressOf, type Endpoint } from '../metadata/endpoint.ts';
import { defaultBrokerConfig } from '../metadata/metadata-image.ts';
import { Timeline } from './timeline/timeline.ts';

const coordinatorTimeoutMs = 1_000;

/** No setting name has different meanings for brokers and topics, so one map holds both. */
const defaults: ReadonlyMap<string, string> = new Map(
  Object.entries({ ...brokerConfigDefinition.settings, ...logConfigDefinition.settings }).flatMap(([name, setting]) => {
    return 'default' in setting ? [[name, String(setting.default)]] : [];
  }),
);

/**
 * Adds the timeline and the console to the HTTP port of a running broker. Returns undefined if the console is disabled.
 */
export function addConsole(runtime: Runtime, config: BrokerConfig, broker: Broker): Console | undefined {
  if (broker.http === undefined) return undefined;
  const timeline = new Timeline(broker.id, broker.publisher.image, () => runtime.clock.wallMs());
  broker.publisher.subscribe(timeline.observe);
  broker.http.add([timelineRoute(timeline, runtime)]);
  if (!isConsoleEnabled(config)) return undefined;
  const console = createConsole(viewOf(config, broker));
  broker.http.add(console.routes);
  return console;
}

/**
 * A port that was opened for metrics must not expose records after an upgrade unless the setting enables the console.
 * The console has no authentication, so by default it must not bypass the security of the listeners either.
 */
export function isConsoleEnabled(
  config: Pick<BrokerConfig, 'console.enable' | 'metrics.host'> & SecurityConfig,
): boolean {
  return config['console.enable'] ?? (isLoopback(config['metrics.host']) && !isSecured(config));
}

function timelineRoute(timeline: Timeline, { clock }: Runtime): Route {
  return {
    method: 'GET',
    path: '/v1/timeline',
    isPrivate: true,
    handle: () => {
      const nowMs = clock.wallMs();
      const answer = { sinceMs: timeline.sinceMs, nowMs, stories: timeline.entries(nowMs) };
      return { headers: { 'content-type': 'application/json; charset=utf-8' }, body: JSON.stringify(answer) };
    },
  };
}

function viewOf(config: BrokerConfig, broker: Broker): BrokerView {
  const id = String(broker.id);
  // Brokers can always reach this listener, whereas a client listener may be advertised to another network.
  const address = addressOf(broker, config.listening.interBroker) ?? (broker.endpoints[0] as Endpoint).address;
  return {
    brokerId: broker.id,
    runtime: broker.internalRuntime,
    get cluster() {
      return broker.publisher.image;
    },
    get conditions() {
      return broker.conditions;
    },
    bootstrapServers: formatAddress(address),
    isWritable: config['console.write.enable'],
    minInsyncReplicas: (topic) => {
      const name = 'min.insync.replicas';
      const { brokerConfigs } = broker.publisher.image;
      const dynamic = brokerConfigs.get(id)?.get(name) ?? brokerConfigs.get(defaultBrokerConfig)?.get(name);
      return Number(topic.config.get(name) ?? dynamic ?? config[name]);
    },
    defaultOf: (name) => defaults.get(name),
    coordinators: () => {
      return Promise.all(
        config['coordinator.connect'].map(async (server) => {
          const status = coordinatorStatus(broker.coordinatorRuntime, server, { timeoutMs: coordinatorTimeoutMs });
          return { address: server, role: (await status.catch(() => undefined))?.role };
        }),
      );
    },
  };
}
