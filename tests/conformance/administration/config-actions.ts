import { apis } from '@naru/kafka-protocol';
import type { Action, Choices } from './choices.ts';

export const resourceTypes = { topic: 2, broker: 4, logger: 8, clientMetrics: 16, group: 32 } as const;
export const operations = { set: 0, delete: 1, append: 2, subtract: 3 } as const;

const policies = ['compact', 'delete', 'compact,delete', '', 'none'];

/** Valid and invalid values of some settings of each type of resource. */
const values: Readonly<Record<number, Readonly<Record<string, readonly string[]>>>> = {
  [resourceTypes.topic]: {
    'retention.ms': ['86400000', '604800000', '-1', '-5', ' 7200000 '],
    'cleanup.policy': policies,
    'segment.bytes': ['2097152', '100', '99999999999'],
    'segment.ms': ['3600000', '0'],
    'max.message.bytes': ['50000', '-1'],
    'min.insync.replicas': ['1', '0'],
    'min.cleanable.dirty.ratio': ['0.25', '1', '1.5'],
    'compression.type': ['lz4', 'producer', 'zip'],
    'unclean.leader.election.enable': ['true', 'FALSE'],
    'follower.replication.throttled.replicas': ['0:1', '0:1,1:1', '', '1'],
  },
  [resourceTypes.broker]: {
    'log.retention.ms': ['7200000', '604800000'],
    'log.retention.hours': ['5'],
    'log.roll.ms': ['7200000'],
    'log.segment.bytes': ['2097152', '100'],
    'log.cleanup.policy': policies,
    'message.max.bytes': ['60000', '70000', '-1'],
    'compression.type': ['gzip', 'producer'],
    'max.connections': ['1000', '-1'],
    'auto.create.topics.enable': ['true'],
    'follower.replication.throttled.rate': ['1000000'],
  },
  [resourceTypes.clientMetrics]: {
    'interval.ms': ['1000', '5'],
    metrics: ['a', 'a,b', ''],
    match: ['client_id=a', 'b'],
  },
  [resourceTypes.group]: {
    'consumer.session.timeout.ms': ['600000', '5'],
    'consumer.heartbeat.interval.ms': ['6000', '5'],
    'share.isolation.level': ['read_committed', 'any'],
    'streams.num.standby.replicas': ['1', '9'],
  },
};

export function settingNames(resourceType: number): string[] {
  return Object.keys(values[resourceType] ?? {});
}

export function settingOf(choose: Choices, resourceType: number): { name: string; value: string | null } {
  const [name, texts] = choose.pick(Object.entries(values[resourceType] ?? {}));
  const usual = { name, value: choose.pick(texts) };
  return choose.mostly<{ name: string; value: string | null }>(
    usual,
    { name, value: 'text' },
    { name, value: null },
    { name: 'no.such.setting', value: '1' },
  );
}

function resourceOf(choose: Choices): { resourceType: number; resourceName: string } {
  const topic = { resourceType: resourceTypes.topic, resourceName: choose.topic() };
  const broker = {
    resourceType: resourceTypes.broker,
    resourceName: choose.mostly(choose.pick(['', '1']), '9', 'one'),
  };
  return choose.pick([
    topic,
    topic,
    broker,
    broker,
    { resourceType: resourceTypes.group, resourceName: choose.mostly(choose.group(), '') },
    { resourceType: resourceTypes.clientMetrics, resourceName: choose.mostly(choose.session.name('metrics'), '') },
  ]);
}

/** Kafka does not respond to a change that names a resource twice. */
function distinctResources(choose: Choices): ReturnType<typeof resourceOf>[] {
  return [...new Map(choose.list(() => resourceOf(choose)).map((one) => [JSON.stringify(one), one])).values()];
}

const describeConfigs: Action = (choose) => {
  const resources = choose.list(() => {
    const resource = resourceOf(choose);
    return {
      ...resource,
      configurationKeys: [...choose.some(settingNames(resource.resourceType), 10), 'no.such.setting'],
    };
  });
  return choose.send(apis.describeConfigs, { resources, includeSynonyms: choose.mostly(true, false) });
};

const alterIncrementally: Action = (choose) => {
  const resources = distinctResources(choose).map((resource) => {
    const configs = choose.list(() => {
      const setting = settingOf(choose, resource.resourceType);
      const isList = /policy|throttled.replicas|metrics/.test(setting.name);
      return {
        ...setting,
        configOperation: isList ? choose.nextInt(4) : choose.mostly(choose.pick([0, 0, 0, 1]), 2, 3),
      };
    });
    return { ...resource, configs };
  });
  return choose.send(apis.incrementalAlterConfigs, { resources, validateOnly: choose.chance(0.3) });
};

const replaceConfigs: Action = (choose) => {
  const resources = distinctResources(choose).map((resource) => {
    const configs = choose.list(() => settingOf(choose, resource.resourceType));
    // Kafka does not let this default be removed.
    const isDefault = resource.resourceType === resourceTypes.broker && resource.resourceName === '';
    return { ...resource, configs: isDefault ? [...configs, { name: 'min.insync.replicas', value: '1' }] : configs };
  });
  return choose.send(apis.alterConfigs, { resources, validateOnly: choose.chance(0.3) });
};

/** Subtractions have the same result in any order, unless one of them is lost. */
export const subtractConcurrently: Action = async ({ session }) => {
  const name = 'follower.replication.throttled.replicas';
  const resource = { resourceType: resourceTypes.topic, resourceName: session.name('orders') };
  const change = (configOperation: number, value: string) => {
    return { resources: [{ ...resource, configs: [{ name, configOperation, value }] }], validateOnly: false };
  };
  await session.send(apis.incrementalAlterConfigs, change(operations.set, '0:1,1:1,2:1,3:1'));
  await session.race(
    apis.incrementalAlterConfigs,
    ['0:1', '1:1', '2:1'].map((item) => change(operations.subtract, item)),
  );
  await session.send(apis.describeConfigs, { resources: [{ ...resource, configurationKeys: [name] }] });
};

export const configActions: readonly Action[] = [
  describeConfigs,
  describeConfigs,
  alterIncrementally,
  alterIncrementally,
  alterIncrementally,
  replaceConfigs,
  (choose) => choose.mostly(describeConfigs, subtractConcurrently)(choose),
  (choose) =>
    choose.send(apis.listConfigResources, {
      resourceTypes: choose.list(() => choose.mostly<number>(choose.pick(Object.values(resourceTypes)), 3)),
    }),
];
