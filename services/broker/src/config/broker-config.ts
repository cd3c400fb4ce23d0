import {
  type ConfigInput,
  type ConfigValues,
  defineConfig,
  type JaasFile,
  type NodePrincipals,
  ProblemCollector,
  processSettings,
  trustedNetworkSetting,
} from '@naru/config';
import type { LogConfig } from '../log/log-config.ts';
import { type AccessConfig, accessOf, accessRemarks, authorizationSettings } from './authorization-config.ts';
import { brokerIdOf } from './broker-id.ts';
import { checkPorts } from './broker-ports.ts';
import { connectionsPerAddress } from './connections-per-address.ts';
import { dataDirectoriesOf } from './data-directories.ts';
import { givenSettings } from './given-settings.ts';
import { boundedGroupSettings, checkGroupBounds } from './group-bounds.ts';
import { brokerPrincipalsOf, interBrokerSecuritySettings } from './inter-broker-security.ts';
import { withKafkaForms } from './kafka-forms.ts';
import { type Listeners, listenerKeys, parseListeners } from './listener-config.ts';
import { type ListenerLimits, listenerLimitsOf, separateListenerLimits } from './listener-limits.ts';
import { listenerSettings } from './listener-settings.ts';
import { type OwnCoordinator, withCoordinators } from './process-roles.ts';
import { type ListenerSasl, saslOfListeners, saslRemarks, saslSettings, separateListenerSasl } from './sasl-config.ts';
import { backupSettings } from './settings/backup-settings.ts';
import { coordinatorSettings } from './settings/coordinator-settings.ts';
import { groupSettings, offsetSettings } from './settings/group-settings.ts';
import { identitySettings } from './settings/identity-settings.ts';
import { httpSettings, loggingSettings } from './settings/monitoring-settings.ts';
import { quotaSettings } from './settings/quota-settings.ts';
import { leadershipSettings, replicationSettings } from './settings/replication-settings.ts';
import { requestLimitSettings, requestSettings } from './settings/request-settings.ts';
import { shareGroupSettings } from './settings/share-group-settings.ts';
import { compactionSettings, scrubSettings, storageSettings } from './settings/storage-settings.ts';
import { streamsGroupSettings } from './settings/streams-group-settings.ts';
import { topicDefaultSettings, topicDefaultsOf } from './settings/topic-defaults.ts';
import { transactionSettings } from './settings/transaction-settings.ts';
import {
  clientAuthRemarks,
  type ListenerTlsValues,
  listenerListRemarks,
  listenerTlsOf,
  listenerTlsSettings,
  separateListenerTls,
} from './tls-config.ts';
import { supportedSettings, withWrittenName } from './unsupported-settings.ts';

/**
 * All settings of a broker, with the names and defaults of Kafka 4 where Kafka has them. The reference page and
 * DescribeConfigs list the settings in this order.
 */
export const brokerConfigDefinition = defineConfig({
  ...identitySettings,
  ...interBrokerSecuritySettings,
  ...listenerTlsSettings,
  ...saslSettings,
  ...httpSettings,
  ...authorizationSettings,
  ...trustedNetworkSetting,
  ...coordinatorSettings,
  ...storageSettings,
  ...scrubSettings,
  ...backupSettings,
  ...compactionSettings,
  ...topicDefaultSettings,
  ...replicationSettings,
  ...groupSettings,
  ...streamsGroupSettings,
  ...shareGroupSettings,
  ...offsetSettings,
  ...transactionSettings,
  ...requestSettings,
  ...processSettings,
  ...quotaSettings,
  ...requestLimitSettings,
  ...leadershipSettings,
  ...loggingSettings,
});

const ownKeys = Object.keys(brokerConfigDefinition.settings);

type Parsed = ConfigValues<typeof brokerConfigDefinition.settings>;

/** The parsed settings, with the broker id and the topic defaults that follow from them. */
export type BrokerConfig = Omit<Parsed, 'broker.id' | 'node.id'> & {
  readonly 'broker.id': number;
  /** The entries of `log.dirs`. */
  readonly dataDirectories: readonly string[];
  /** `node.dir`, or else a data directory. */
  readonly nodeDirectory: string;
  /** The parsed listener settings. */
  readonly listening: Listeners;
  /** The settings of each listener that uses TLS, by listener name. */
  readonly listenerTls: ReadonlyMap<string, ListenerTlsValues>;
  /** The per-listener settings that were specified, by their full names. The values of secrets are omitted. */
  readonly listenerSettings: ReadonlyMap<string, string>;
  /** `broker.principals`. Undefined if brokers do not authenticate to each other. */
  readonly brokerPrincipals?: NodePrincipals | undefined;
  /** The SASL configuration of each listener that requires authentication, by listener name. */
  readonly logins: ReadonlyMap<string, ListenerSasl>;
  /** Per-listener limits such as `listener.name.<name>.max.connections`. */
  readonly listenerLimits: ListenerLimits;
  /** `max.connections.per.ip.overrides`. */
  readonly connectionsPerAddress: ReadonlyMap<string, number>;
  /** Undefined without `authorizer.class.name`. */
  readonly access: AccessConfig | undefined;
  /** The settings that the file or the flags specify. */
  readonly givenSettings: ReadonlyMap<string, string>;
  readonly topicDefaults: LogConfig;
  /**
   * Whether `offsets.topic.replication.factor` was specified. If so, `__consumer_offsets` is created only when that
   * many brokers exist.
   */
  readonly isOffsetsFactorGiven: boolean;
  /** Whether the replication factor of `__transaction_state` was specified, with the same effect. */
  readonly isTransactionsFactorGiven: boolean;
  /** The coordinator that the process runs as well, if Kafka's `process.roles` asks for a controller. */
  readonly ownCoordinator?: OwnCoordinator | undefined;
  /** One line for each reason why some of the given settings have no effect. */
  readonly remarks: readonly string[];
  /** Warnings that may require a change. They are printed before the remarks. */
  readonly advice?: readonly string[];
  /** The passwords of the SCRAM users that the environment defines, by name. */
  readonly initialUsers?: ReadonlyMap<string, string>;
};

interface NodeFacts {
  readonly hostName?: string | undefined;
  /** Whether no other node can join the cluster, so that no broker has to authenticate. */
  readonly hasNoPeers?: boolean;
}

function givenFactors(settings: ConfigInput): Pick<BrokerConfig, 'isOffsetsFactorGiven' | 'isTransactionsFactorGiven'> {
  return {
    isOffsetsFactorGiven: brokerConfigDefinition.isGiven('offsets.topic.replication.factor', settings),
    isTransactionsFactorGiven: brokerConfigDefinition.isGiven('transaction.state.log.replication.factor', settings),
  };
}

function statedSettings(parsed: Parsed, input: ConfigInput): Pick<BrokerConfig, 'givenSettings' | 'topicDefaults'> {
  const given = givenSettings(brokerConfigDefinition, input);
  return { givenSettings: given, topicDefaults: topicDefaultsOf(parsed, given) };
}

/** `jaas` is the file that `KAFKA_OPTS` names. Throws one `ConfigError` that names all problems. */
export function parseBrokerConfig(input: ConfigInput, jaas?: JaasFile, facts: NodeFacts = {}): BrokerConfig {
  const config = parseSettings(input, jaas, facts);
  checkPorts(config);
  return config;
}

function parseSettings(
  input: ConfigInput,
  jaas: JaasFile | undefined,
  { hostName, hasNoPeers }: NodeFacts,
): BrokerConfig {
  const problems = new ProblemCollector();
  const forms = withKafkaForms(input);
  const service = problems.attempt(() => withCoordinators(forms.settings, hostName));
  const { rest: ofAll, limits: ownLimits } = separateListenerLimits(service?.settings ?? forms.settings);
  const { rest, ofListeners: ownSasl } = separateListenerSasl(ofAll);
  const { settings: general, ofListeners } = separateListenerTls(rest);
  const { settings, remarks, refused } = supportedSettings(general, ownKeys);
  const { values: parsed, problems: wrong, remarks: listRemarks } = brokerConfigDefinition.check(settings);
  problems.add([...refused, ...wrong.map((problem) => withWrittenName(problem, general))]);
  const id = problems.concerns(['broker.id', 'node.id']) ? undefined : problems.attempt(() => brokerIdOf(parsed));
  for (const name of boundedGroupSettings) problems.attempt(() => checkGroupBounds(name, parsed));
  // If a listener setting is invalid, further errors about listeners would be misleading.
  const listening = problems.concerns(listenerKeys)
    ? undefined
    : problems.attempt(() => parseListeners(parsed, hasNoPeers));
  const listenerTls = listening && problems.attempt(() => listenerTlsOf(parsed, ofListeners, listening.bound));
  const brokerPrincipals =
    hasNoPeers && parsed['broker.principals'] === ''
      ? undefined
      : listening &&
        listenerTls &&
        problems.attempt(() => brokerPrincipalsOf(parsed['broker.principals'], listening, listenerTls));
  const sasl = saslOfListeners(listening?.bound ?? [], parsed, listening === undefined ? [] : ownSasl, problems, jaas);
  const { logins } = sasl;
  const { limits: listenerLimits, remarks: limitRemarks } = listenerLimitsOf(
    ownLimits,
    listening?.bound ?? [],
    problems,
  );
  const perAddress = problems.attempt(() => connectionsPerAddress(parsed['max.connections.per.ip.overrides']));
  const access = problems.attempt(() => accessOf(parsed));
  const dataDirectories = problems.attempt(() => dataDirectoriesOf(parsed['log.dirs'])) ?? [];
  problems.throwIfAny();
  return {
    ...parsed,
    'broker.id': id as number,
    dataDirectories,
    nodeDirectory: parsed['node.dir'] ?? (dataDirectories[0] as string),
    listening: listening as Listeners,
    listenerTls: listenerTls as NonNullable<typeof listenerTls>,
    listenerSettings: listenerSettings(ofListeners, ownSasl, ownLimits),
    brokerPrincipals,
    logins,
    listenerLimits,
    connectionsPerAddress: perAddress as ReadonlyMap<string, number>,
    access,
    ...statedSettings(parsed, forms.settings),
    ...givenFactors(settings),
    ownCoordinator: service?.ownCoordinator,
    remarks: [
      ...forms.remarks,
      ...(service?.remarks ?? []),
      ...(listening?.remarks ?? []),
      ...sasl.remarks,
      ...remarks,
      ...listRemarks,
      ...listenerListRemarks(ofListeners),
      ...limitRemarks,
      ...clientAuthRemarks(parsed, ofListeners, listening?.bound ?? []),
      ...accessRemarks(access, (key) => settings[key] !== undefined),
      ...saslRemarks(listening?.bound ?? [], logins, settings),
    ],
  };
}
