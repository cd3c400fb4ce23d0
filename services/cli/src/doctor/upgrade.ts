// Tells the operator of a cluster that runs an earlier release how the defaults of 0.10.0 will change it.
import { parseBrokerConfig } from '@naru/broker';
import type { ConfigEntry } from '@naru/client';
import { ConfigError, isLoopback } from '@naru/config';
import { groupBy } from '@naru/runtime';
import { type BrokerView, type ClusterView, isSet, type TopicView } from './cluster-view.ts';
import { countText, type Finding, listed } from './finding.ts';

const note = 'docs/releases/0.10.0.md';

/** The settings that decide whether a broker's ports are protected. None of them is a secret, which would be hidden. */
const portSetting =
  /^((advertised\.)?listeners|listener\.security\.protocol\.map|(security\.)?inter\.broker\.(protocol|.*name)|broker\.principals|.*ssl\.client\.auth|authorizer\.class\.name|super\.users|coordinator\.(connect|security\.protocol)|console\.(enable|authentication\.enable|listener\.name)|metrics\.(host|port))$/;

/** The findings are empty once all brokers have been upgraded. */
export function upgradeFindings({ brokers, topics }: ClusterView): readonly Finding[] {
  const earlier = brokers.filter((one) => entryOf(one, 'coordinator.connect') && !entryOf(one, 'network.trusted'));
  if (earlier.length === 0) return [];
  const ofBrokers = earlier.flatMap((broker) => changesOf(broker, brokers.length).map((one) => ({ one, broker })));
  return [
    ...Array.from(groupBy(ofBrokers, ({ one }) => one.what).values(), (same) => {
      const { one } = same[0]!;
      const ids = listed(same.map(({ broker }) => String(broker.id)));
      return { ...one, what: `after the upgrade of ${same.length === 1 ? 'broker' : 'brokers'} ${ids}, ${one.what}` };
    }),
    ...changesOfTopics(topics, earlier).map((one) => ({ ...one, what: `after the upgrade, ${one.what}` })),
    {
      severity: 'note',
      what: 'the upgrade also changes defaults that this command cannot see',
      why:
        'Connect and the schema registry do not serve other hosts without authentication, other users of a host lose ' +
        "access to the nodes' files, share groups skip aborted jobs, and dead letters contain their records.",
      remedy:
        `take the steps under "Upgrading" in ${note}. ` +
        'From a release before 0.9.0, upgrade to 0.9.1 first, or stop the whole cluster.',
    },
  ];
}

function entryOf({ settings }: BrokerView, name: string): ConfigEntry | undefined {
  return settings?.find((entry) => entry.name === name);
}

function changesOf(broker: BrokerView, brokersCount: number): Finding[] {
  const textOf = (name: string): string => entryOf(broker, name)?.value ?? '';
  const isUnset = (name: string): boolean => !isSet(entryOf(broker, name));
  const refusal = refusalOf(broker);
  const protocols = `${textOf('listeners')},${isUnset('listener.security.protocol.map') ? '' : textOf('listener.security.protocol.map')}`;
  const isSecured = textOf('authorizer.class.name') !== '' || /SSL|SASL/.test(protocols);
  const changes: (Finding | false)[] = [
    refusal !== undefined && {
      severity: 'warning',
      what: 'the start is refused',
      why: 'its settings let clients bypass the access control.',
      remedy: `${refusal}.`,
    },
    isSecured &&
      refusal === undefined &&
      textOf('coordinator.security.protocol') !== 'SSL' && {
        severity: 'note',
        what: 'the start is refused if clients authenticate and a coordinator also binds an address other than loopback',
        why: 'a coordinator without TLS lets every client change the users and the ACLs.',
        remedy: 'set listen.host=127.0.0.1 on the coordinators, or use TLS between nodes.',
      },
    isSecured &&
      Number(textOf('metrics.port')) >= 0 &&
      !isLoopback(textOf('metrics.host')) &&
      isUnset('metrics.token.file') && {
        severity: 'note',
        what: 'metrics for other hosts omit the names of topics, groups and users',
        why: 'dashboards and alerts need these names.',
        remedy: 'set metrics.token.file, and give the token to the scraper.',
      },
    textOf('log.dirs') === '/tmp/kafka-logs' && {
      severity: 'note',
      what: 'the files in config/ no longer keep the data in /tmp',
      why: 'a node that uses these files does not start while its data is still there.',
      remedy: 'stop the node, and move its directory into naru-data.',
    },
    brokersCount > 1 &&
      isUnset('default.replication.factor') && {
        severity: 'note',
        what: `new topics get ${Math.min(3, brokersCount)} replicas instead of one`,
        why: 'they need more disk space. Existing topics keep their replicas.',
        remedy: 'nothing, or set default.replication.factor=1.',
      },
    !isUnset('log.retention.hours') &&
      textOf('log.retention.hours') === '168' && {
        severity: 'note',
        what: 'log.retention.hours=168 still deletes unfinished jobs and imported records',
        why: 'only a retention that nobody has set keeps them.',
        remedy: 'remove the setting if it comes from an old copy of config/server.properties.',
      },
    isUnset('offsets.retention.minutes') && {
      severity: 'note',
      what: 'the offsets of an idle group no longer expire after seven days',
      why: 'unused groups stay, and report the records that they miss.',
      remedy: 'delete unused groups, or set offsets.retention.minutes=10080.',
    },
  ];
  return changes.filter((one) => one !== false);
}

/** Applies the checks of this release to the broker's settings. */
function refusalOf({ settings = [] }: BrokerView): string | undefined {
  const given = settings.filter((entry) => portSetting.test(entry.name) && isSet(entry) && entry.value !== undefined);
  try {
    const values = Object.fromEntries(given.map(({ name, value }) => [name, value]));
    parseBrokerConfig({ ...values, 'broker.id': 1, ...saslOf(values) });
    return undefined;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    // Other errors can come from the settings that were left out.
    return /network\.trusted|super\.users/.test(error.message) ? error.message : undefined;
  }
}

/** A mechanism without settings stands in for the real ones, whose logins are secret. */
function saslOf(values: Readonly<Record<string, unknown>>): object {
  const isUsed = /SASL/i.test(`${values.listeners} ${values['listener.security.protocol.map']}`);
  return isUsed ? { 'sasl.enabled.mechanisms': 'SCRAM-SHA-512' } : {};
}

function changesOfTopics(topics: readonly TopicView[], brokers: readonly BrokerView[]): Finding[] {
  const namesOf = (some: readonly TopicView[]): string => listed(some.map(({ name }) => name));
  const stricter = topics.filter(
    ({ hasDefaultMinIsr, partitions }) => hasDefaultMinIsr && partitions.some(({ replicas }) => replicas.length >= 3),
  );
  const short = stricter.filter(({ partitions }) => partitions.some(({ isr }) => isr.length < 2));
  const hasRetention = brokers.some((one) =>
    ['hours', 'minutes', 'ms'].some((unit) => isSet(entryOf(one, `log.retention.${unit}`))),
  );
  const kept = topics.filter(({ hasDefaultRetention }) => hasDefaultRetention && !hasRetention);
  const changes: (Finding | false)[] = [
    stricter.length > 0 && {
      severity: short.length > 0 ? 'warning' : 'note',
      what: `${countText(stricter.length, 'topic')} min.insync.replicas=2 instead of 1: ${namesOf(stricter)}`,
      why: `writes with acks=all stop while only one replica is in sync${short.length > 0 ? `, as now in ${namesOf(short)}` : ''}.`,
      remedy: 'keep two replicas in sync, or set min.insync.replicas=1 to accept single copies.',
    },
    kept.length > 0 && {
      severity: 'note',
      what: `${countText(kept.length, 'topic')} a retention that also counts from a record's arrival, and keeps unfinished and dead jobs: ${namesOf(kept)}`,
      why: 'they can need more disk space.',
      remedy: 'delete abandoned share groups, or set retention.ms.',
    },
  ];
  return changes.filter((one) => one !== false);
}
