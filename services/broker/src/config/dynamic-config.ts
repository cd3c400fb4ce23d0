import { type ConfigError, defineConfig, type Setting, type Settings } from '@naru/config';
import type { Logger } from '@naru/observability';
import type { LogConfig } from '../log/log-config.ts';
import { type ConfigOverrides, defaultBrokerConfig, noConfig } from '../metadata/metadata-image.ts';
import { type BrokerConfig, brokerConfigDefinition } from './broker-config.ts';
import { connectionsPerAddress } from './connections-per-address.ts';
import { unknownCordons } from './data-directories.ts';
import {
  dynamicListenerLimit,
  type ListenerLimit,
  type ListenerLimits,
  listenerLimitKey,
  listenerLimitsIn,
} from './listener-limits.ts';
import { topicDefaultsOf } from './settings/topic-defaults.ts';
import { dynamicListenerTls, dynamicTls } from './tls-config.ts';
import { unsupportedBrokerSetting, unusedBrokerSettings } from './unsupported-settings.ts';

/**
 * Settings that can be changed at run time (KIP-226), for one broker in `/config/brokers/ID` or for all brokers in
 * `/config/brokers/<default>`. A per-broker value overrides a cluster-wide value, and both override the properties
 * file.
 */
const names = [
  // Topic defaults. They apply immediately to all logs of the broker.
  'message.max.bytes',
  'log.cleanup.policy',
  'log.segment.bytes',
  'log.roll.ms',
  'log.retention.ms',
  'log.retention.bytes',
  'log.local.retention.ms',
  'log.local.retention.bytes',
  'log.index.interval.bytes',
  'log.index.size.max.bytes',
  'log.segment.delete.delay.ms',
  'log.message.timestamp.type',
  'log.message.timestamp.before.max.ms',
  'log.message.timestamp.after.max.ms',
  'log.check.records',
  'log.cleaner.min.cleanable.ratio',
  'log.cleaner.min.compaction.lag.ms',
  'log.cleaner.max.compaction.lag.ms',
  'log.cleaner.delete.retention.ms',
  // Topic defaults that the controller also uses. It accepts them only for all brokers.
  'min.insync.replicas',
  'unclean.leader.election.enable',
  // These apply from the next pass of the log cleaner, or the next check for expired producer ids.
  'log.cleaner.backoff.ms',
  'log.cleaner.dedupe.buffer.size',
  'log.cleaner.io.max.bytes.per.second',
  'producer.id.expiration.ms',
  // These apply within a second.
  'log.recompression.enable',
  'cordoned.log.dirs',
  'replica.alter.log.dirs.io.max.bytes.per.second',
  'log.scrub.enable',
  'log.scrub.interval.ms',
  'log.scrub.io.max.bytes.per.second',
  'backup.scrub.interval.ms',
  'backup.spread.max.ms',
  'remote.log.manager.copy.max.bytes.per.second',
  'remote.log.manager.fetch.max.bytes.per.second',
  // These apply to the next dead letter.
  'errors.deadletterqueue.topic.name.prefix',
  'errors.deadletterqueue.auto.create.topics.enable',
  // These apply to new connections.
  'max.connections',
  'max.connection.creation.rate',
  'max.connections.per.ip',
  'max.connections.per.ip.overrides',
] as const satisfies readonly (keyof typeof brokerConfigDefinition.settings)[];

type DynamicName = (typeof names)[number];

const changeable: ReadonlySet<string> = new Set(names);

const ownSettings: Settings = Object.fromEntries(
  Object.entries(brokerConfigDefinition.settings).map(([name, setting]: [string, Setting]): [string, Setting] => {
    if (name === 'max.connections.per.ip.overrides') return [name, { ...setting, refuse: addressProblem } as Setting];
    const ofTls = dynamicTls(name, setting);
    if (ofTls !== undefined) return [name, ofTls];
    return [name, changeable.has(name) ? setting : ({ ...setting, isStatic: true } as Setting)];
  }),
);

function addressProblem(items: readonly string[]): string | undefined {
  try {
    connectionsPerAddress(items);
    return undefined;
  } catch (error) {
    return (error as ConfigError).message;
  }
}

/** Kafka does not read this setting from the properties file either. */
const followerRate: string = 'follower.replication.throttled.rate';

/** Every key that can be set for a broker at run time. */
export const dynamicConfigDefinition = defineConfig(
  {
    ...unusedBrokerSettings,
    ...ownSettings,
    [followerRate]: {
      type: 'long',
      min: 0,
      doc: 'Maximum replication rate for the replicas that their topics list in follower.replication.throttled.replicas, in bytes per second.',
    },
  },
  (key) =>
    dynamicListenerLimit(key) ??
    dynamicListenerTls(key) ??
    unsupportedBrokerSetting(key, Object.keys(brokerConfigDefinition.settings)),
);

/** A setting that is not in the table may be a secret of a plug-in. */
function withoutSecrets(overrides: ConfigOverrides): Readonly<Record<string, string>> {
  const { settings }: { readonly settings: Settings } = dynamicConfigDefinition;
  const isShown = (key: string): boolean => {
    const setting = Object.hasOwn(settings, key)
      ? settings[key]
      : (dynamicListenerLimit(key) ?? dynamicListenerTls(key));
    return setting !== undefined && setting.isSecret !== true;
  };
  return Object.fromEntries([...overrides].map(([key, value]) => [key, isShown(key) ? value : '[hidden]']));
}

/** The current settings of a broker. */
export class DynamicConfig {
  readonly #config: BrokerConfig;
  readonly #logger: Logger;
  /** Only the overridden values, because the default of a buffer changes with the limit of the memory. */
  #values: Partial<BrokerConfig> = {};
  #topicDefaults: LogConfig;
  #connectionsPerAddress: ReadonlyMap<string, number>;
  #listenerLimits: ListenerLimits;
  #followerRate: number | undefined;
  #isUpgrading = false;
  readonly #warned = new Set<string>();
  #own: ConfigOverrides = noConfig;
  #ofAll: ConfigOverrides = noConfig;

  constructor(config: BrokerConfig, logger: Logger) {
    this.#config = config;
    this.#logger = logger;
    this.#topicDefaults = config.topicDefaults;
    this.#connectionsPerAddress = config.connectionsPerAddress;
    this.#listenerLimits = config.listenerLimits;
    this.#warnUnknownCordons();
  }

  /** The configuration of topics without overrides. */
  get topicDefaults(): LogConfig {
    return this.#topicDefaults;
  }

  /**
   * The value of an unset `min.insync.replicas` during a rolling upgrade. Brokers of earlier releases use 1, and agree
   * to a restart that leaves one replica in sync.
   */
  get minIsrOfUpgrade(): number | undefined {
    return this.#isUpgrading ? 1 : undefined;
  }

  /** Returns whether that has changed `topicDefaults`. */
  setUpgrading(isUpgrading: boolean): boolean {
    if (isUpgrading === this.#isUpgrading) return false;
    this.#isUpgrading = isUpgrading;
    this.#deriveTopicDefaults();
    return true;
  }

  /** `max.connections.per.ip.overrides`. */
  get connectionsPerAddress(): ReadonlyMap<string, number> {
    return this.#connectionsPerAddress;
  }

  /** A per-listener limit such as `listener.name.<name>.max.connections`. Undefined if the listener has none. */
  limitOf(listener: string, name: ListenerLimit): number | undefined {
    return this.#listenerLimits.get(listenerLimitKey(listener, name));
  }

  /** `follower.replication.throttled.rate`; undefined when it is not set. */
  get followerRate(): number | undefined {
    return this.#followerRate;
  }

  get<Name extends DynamicName>(name: Name): Pick<BrokerConfig, DynamicName>[Name] {
    return (name in this.#values ? (this.#values as BrokerConfig) : this.#config)[name];
  }

  /** The per-broker and cluster-wide overrides, as stored in the coordinators' tree. */
  get overrides(): { readonly own: ConfigOverrides; readonly ofAll: ConfigOverrides } {
    return { own: this.#own, ofAll: this.#ofAll };
  }

  /** Applies the overrides in the metadata. */
  apply(brokerConfigs: ReadonlyMap<string, ConfigOverrides>): void {
    this.#own = brokerConfigs.get(String(this.#config['broker.id'])) ?? noConfig;
    this.#ofAll = brokerConfigs.get(defaultBrokerConfig) ?? noConfig;
    const values: Record<string, unknown> = {};
    for (const [name, value] of [...this.#ofAll, ...this.#own]) {
      try {
        if (changeable.has(name)) values[name] = dynamicConfigDefinition.parseValue(name, value);
      } catch (error) {
        this.#logger.warn(
          { err: error, setting: name, value },
          'invalid dynamic setting; the value of the properties file is used',
        );
      }
    }
    this.#values = values;
    this.#deriveTopicDefaults();
    this.#connectionsPerAddress = connectionsPerAddress(this.get('max.connections.per.ip.overrides'));
    this.#listenerLimits = new Map([
      ...this.#config.listenerLimits,
      ...listenerLimitsIn([...this.#ofAll, ...this.#own]),
    ]);
    const rate = this.#own.get(followerRate) ?? this.#ofAll.get(followerRate);
    this.#followerRate = rate === undefined ? undefined : Number(rate);
    this.#warnWithoutEffect();
    this.#warnUnknownCordons();
    this.#logger.info({ own: withoutSecrets(this.#own), ofAll: withoutSecrets(this.#ofAll) }, 'dynamic settings');
  }

  #deriveTopicDefaults(): void {
    const minIsr = this.get('min.insync.replicas') ?? this.minIsrOfUpgrade;
    const values = { ...this.#config, ...this.#values, 'min.insync.replicas': minIsr };
    this.#topicDefaults = topicDefaultsOf(values, this.#config.givenSettings);
  }

  #warnUnknownCordons(): void {
    const paths = unknownCordons(this.get('cordoned.log.dirs'), this.#config.dataDirectories);
    if (paths.length > 0) this.#logger.warn({ paths }, "these entries of 'cordoned.log.dirs' are not in 'log.dirs'");
  }

  /** These settings are stored and described, but have no effect. Each is logged once. */
  #warnWithoutEffect(): void {
    for (const name of [...this.#ofAll.keys(), ...this.#own.keys()]) {
      const reason = dynamicConfigDefinition.settingOf(name)?.withoutEffect;
      if (reason === undefined || this.#warned.has(name)) continue;
      this.#warned.add(name);
      this.#logger.warn({ setting: name, reason }, 'a dynamic setting has no effect');
    }
  }
}
