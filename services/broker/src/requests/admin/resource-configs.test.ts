import { errorCodes } from '@naru/kafka-protocol';
import type { LogLevel } from '@naru/observability';
import { TurnScheduler } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { brokerConfigDefinition } from '../../config/broker-config.ts';
import { emptyImage } from '../../metadata/metadata-image.ts';
import type { DescribeConfigsDependencies } from './admin-dependencies.ts';
import { alterConfigs, type BrokerSettings } from './alter-configs.ts';
import { configDescriber } from './describe-configs.ts';
import { serverAssignedGroupTimes } from './group-configs.ts';
import { resourceConfigError } from './resource-configs.ts';

const scheduler = new TurnScheduler(createSimulation({ seed: 1 }).addNode('b1').runtime);
const bounds = {
  'group.consumer.session.timeout.ms': 45_000,
  'group.consumer.min.session.timeout.ms': 40_000,
  'group.consumer.max.session.timeout.ms': 60_000,
  'group.consumer.heartbeat.interval.ms': 6_000,
  'group.consumer.min.heartbeat.interval.ms': 5_000,
  'group.consumer.max.heartbeat.interval.ms': 15_000,
};
const group = { type: 'group', name: 'orders' };
const imageWith = (settings: Record<string, string>) => {
  return { ...emptyImage, resourceConfigs: new Map([['group:orders', new Map(Object.entries(settings))]]) };
};
const errorOf = (resource: typeof group, set: Record<string, string>) =>
  resourceConfigError(resource, new Map(Object.entries(set)), bounds);

describe('groups', () => {
  test("the times of a group apply within the broker's limits; the default is the broker's", () => {
    const timesOf = (settings: Record<string, string>) =>
      serverAssignedGroupTimes(imageWith(settings), 'orders', bounds);
    expect(timesOf({ 'consumer.session.timeout.ms': '50000' })).toEqual({
      sessionTimeoutMs: 50_000,
      heartbeatIntervalMs: 6_000,
    });
    expect(timesOf({ 'consumer.session.timeout.ms': '99000' }).sessionTimeoutMs).toBe(60_000);
    expect(timesOf({ 'consumer.heartbeat.interval.ms': 'from another version' }).heartbeatIntervalMs).toBe(6_000);
    expect(serverAssignedGroupTimes(emptyImage, 'orders', bounds).sessionTimeoutMs).toBe(45_000);
  });

  test.each([
    [{ 'consumer.session.timeout.ms': '50000', 'share.auto.offset.reset': 'by_duration:PT1H' }, undefined],
    [{ 'consumer.session.timeout.ms': '1000' }, 'consumer.session.timeout.ms must be from 40000 to 60000'],
    [{ 'consumer.heartbeat.interval.ms': 'x' }, 'it must be a whole number'],
    [{ 'consumer.sesion.timeout.ms': '1' }, "did you mean 'consumer.session.timeout.ms'?"],
    [{ 'share.auto.offset.reset': 'never' }, 'by_duration'],
  ])('%j', (set, message) => {
    const error = errorOf(group, set as unknown as Record<string, string>);
    if (message === undefined) expect(error).toBeUndefined();
    else expect(error).toMatchObject({ error: 'INVALID_CONFIG', message: expect.stringContaining(message) });
  });

  test('groups have no common settings under an empty name', () => {
    expect(errorOf({ type: 'group', name: '' }, {})?.error).toBe('INVALID_REQUEST');
  });
});

test.each([
  [{ 'interval.ms': '60000', match: 'client_id=a.*,client_source_port=9.*' }, undefined],
  [{ match: 'host=a' }, 'it must be attribute=pattern'],
  [{ 'interval.ms': '5' }, 'from 100 to 3600000'],
])('client metrics %j', (set, message) => {
  const error = errorOf({ type: 'client-metrics', name: 'm' }, set as unknown as Record<string, string>);
  expect(error?.message).toEqual(message === undefined ? undefined : expect.stringContaining(message));
});

describe('DescribeConfigs', () => {
  const logThreshold: { level: LogLevel } = { level: 'info' };
  const deps = {
    publisher: { image: imageWith({ 'consumer.session.timeout.ms': '50000' }) },
    brokerId: 1,
    brokerValues: bounds,
    brokerSettings: brokerConfigDefinition.settings,
    dynamic: { overrides: { own: new Map(), ofAll: new Map() } },
    listenerSettings: new Map(),
    logThreshold,
  } as unknown as DescribeConfigsDependencies & BrokerSettings;
  const ask = (type: string, name: string) => configDescriber(deps)({ type, name });
  const entryOf = (type: string, name: string, key: string) =>
    ask(type, name)?.entries.find((entry) => entry.name === key);

  test('a group has all settings, its own before those of the broker', () => {
    expect(entryOf('group', 'orders', 'consumer.session.timeout.ms')).toMatchObject({
      value: '50000',
      source: 8,
      synonyms: [{ source: 8 }, { name: 'group.consumer.session.timeout.ms', value: '45000', source: 5 }],
    });
    expect(entryOf('group', 'other', 'consumer.heartbeat.interval.ms')).toMatchObject({ value: '6000', source: 4 });
    expect(ask('group', '')?.errorCode).toBe(errorCodes.INVALID_REQUEST);
  });

  test("the level of the broker's only logger can be changed until it stops", async () => {
    const alter = async (name: string, set: Record<string, string>, remove: string[] = [], validateOnly = false) => {
      const resources = [{ resource: { type: 'broker-logger', name }, set, remove }];
      return (await alterConfigs({} as never, { resources, validateOnly }, { ...deps, scheduler })).results[0]
        ?.errorCode;
    };
    expect(entryOf('broker-logger', '1', 'root')).toMatchObject({ value: 'INFO', source: 6 });
    expect(await alter('1', { root: 'DEBUG' }, [], true)).toBe(errorCodes.NONE);
    expect(logThreshold.level).toBe('info');
    expect(await alter('1', { root: 'trace' })).toBe(errorCodes.NONE);
    expect(entryOf('broker-logger', '1', 'root')?.value).toBe('DEBUG');
    expect(await alter('1', { root: 'loud' })).toBe(errorCodes.INVALID_CONFIG);
    expect(await alter('1', { 'kafka.server.KafkaApis': 'DEBUG' })).toBe(errorCodes.INVALID_CONFIG);
    expect(await alter('1', {}, ['root'])).toBe(errorCodes.INVALID_REQUEST);
    expect(await alter('2', { root: 'INFO' })).toBe(errorCodes.INVALID_REQUEST);
    expect(ask('broker-logger', '2')?.errorCode).toBe(errorCodes.INVALID_REQUEST);
  });
});
