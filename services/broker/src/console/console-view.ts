import type { BrokerCondition, BrokerView } from '@naru/console';
import { isScramMechanism } from '@naru/kafka-protocol';
import { formatAddress } from '@naru/runtime';
import { activityOf, ageOf, overdueText } from '../backup/status.ts';
import type { Broker } from '../broker.ts';
import { type BrokerConfig, brokerConfigDefinition } from '../config/broker-config.ts';
import { consoleModeOf } from '../config/console-mode.ts';
import { userNameProblem } from '../controller/core/user-name.ts';
import { logConfigDefinition } from '../log/log-config.ts';
import { addressOf, type Endpoint } from '../metadata/endpoint.ts';
import { defaultBrokerConfig, type MetadataImage, settledFactorOf } from '../metadata/metadata-image.ts';
import { minIsrFor } from '../metadata/partition-state.ts';
import { decodeInternalRecord } from '../observability/internal-records.ts';
import type { Timeline } from '../observability/timeline/timeline.ts';
import { parseNewAcl } from '../requests/admin/acl-values.ts';
import type { ConsolePeers } from './console-peers.ts';

/** No setting name has different meanings for brokers and topics, so one map holds both. */
const defaults: ReadonlyMap<string, string> = new Map(
  Object.entries({ ...brokerConfigDefinition.settings, ...logConfigDefinition.settings }).flatMap(([name, setting]) => {
    return 'default' in setting ? [[name, String(setting.default)]] : [];
  }),
);

/** The state of the broker that its console shows. */
export function viewOf(config: BrokerConfig, broker: Broker, timeline: Timeline, peers: ConsolePeers): BrokerView {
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
      const own = broker.consoleParts.conditions.report().map((condition) => ({ ...condition, brokerId: broker.id }));
      const others = broker.consoleParts.history.conditions.filter(({ brokerId }) => brokerId !== broker.id);
      return [...own, ...(others as BrokerCondition[])].sort((a, b) => a.brokerId - b.brokerId);
    },
    bootstrapServers: formatAddress(address),
    isWritable: config['console.write.enable'] ?? consoleModeOf(config).kind === 'authenticated',
    hasAuthorizer: config.access !== undefined,
    aclProblem: (acl) => {
      const parsed = parseNewAcl(acl, broker.publisher.image.users);
      return parsed.ok ? undefined : parsed.message;
    },
    userNameProblem: (name) => userNameProblem(name, broker.publisher.image.users),
    settings: Object.fromEntries(Object.entries(config).filter(([name]) => name.startsWith('console.'))),
    history: broker.consoleParts.history,
    scramMechanisms: [...config.logins.values()].flatMap(({ mechanisms }) => mechanisms.filter(isScramMechanism)),
    recordChange: (principal, note) =>
      broker.consoleParts.changes.add({ principal, action: '', topic: '', group: '', ...note }),
    timeline: async (isVisible = () => true) => {
      const changes = [...(await peers.changes()), ...broker.consoleParts.changes.recent].filter(
        ({ topic, group }) => (topic === '' || isVisible(topic)) && (group === '' || isVisible(group, 'group')),
      );
      const nowMs = broker.internalRuntime.clock.wallMs();
      return { sinceMs: timeline.sinceMs, nowMs, stories: timeline.entries(nowMs, isVisible, changes) };
    },
    findIds: (search, visitor = { principal: '', host: '' }) =>
      peers.findIds({ search: '', topic: '', pinsActive: false, pinnedIds: [], ...search, ...visitor }),
    minInsyncReplicas: (topic) => {
      const name = 'min.insync.replicas';
      const { brokerConfigs } = broker.publisher.image;
      const dynamic = brokerConfigs.get(id)?.get(name) ?? brokerConfigs.get(defaultBrokerConfig)?.get(name);
      const stated = topic.config.get(name) ?? dynamic;
      return minIsrFor(stated === undefined ? config[name] : Number(stated), settledFactorOf(topic));
    },
    backup: () => backupOf(broker.publisher.image, broker.internalRuntime.clock.wallMs()),
    decodeInternalRecord,
    defaultOf: (name) => defaults.get(name),
    coordinators: async () =>
      (await broker.consoleParts.coordinators.ask()).map(({ address, status }) => {
        return { address, role: status?.role, conditions: status?.health?.conditions ?? [] };
      }),
  };
}

function backupOf(image: MetadataImage, nowMs: number): ReturnType<BrokerView['backup']> {
  const { backup } = image;
  if (backup === undefined) return undefined;
  const { state } = activityOf(image, backup);
  return {
    state: state === 'active' && overdueText(image, () => nowMs) ? 'overdue' : state,
    intervalMs: backup.intervalMs,
    ageMs: backup.complete ? ageOf(backup, nowMs) : null,
  };
}
