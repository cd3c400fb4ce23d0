import type { ConfigInput } from '@naru/config';
import { expect, test } from 'vitest';
import { type BrokerConfig, parseBrokerConfig } from './broker-config.ts';
import { withServerDefaults } from './server-defaults.ts';

function parse(given: ConfigInput, isInContainer = false): BrokerConfig {
  return parseBrokerConfig(withServerDefaults(given, isInContainer).settings);
}

const listeners = 'PLAINTEXT://:9092,CONTROLLER://:9093';
const ofThree = { listeners, 'controller.quorum.voters': '1@a:9093,2@b:9093,3@c:9093' };

test('without settings, only the broker of a container is reachable from other hosts', () => {
  expect(parse({}).listeners[0]).toBe('PLAINTEXT://127.0.0.1:9092');
  expect(parse({}, true).listeners[0]).toBe('PLAINTEXT://:9092');
  expect(parse({}, true).ownCoordinator?.settings).toMatchObject({ 'listen.host': '127.0.0.1' });
});

test('a misspelled role is rejected', () => {
  expect(() => parse({ 'process.roles': 'brokr,controller' })).toThrow("'brokr' is neither");
});

test('a member of a quorum needs its own id', () => {
  expect(() => parse(ofThree)).toThrow('set node.id');
  expect(parse({ ...ofThree, 'node.id': 2 }).ownCoordinator?.settings).toMatchObject({ 'node.id': 2 });
});

test.each(['coordinator.connect', 'zookeeper.connect'])('%s does not start a second cluster', (key) => {
  expect(parse({ 'node.id': 1, [key]: 'a:2181' }).ownCoordinator).toBeUndefined();
});

test('with ACLs, a single coordinator keeps its id and is private, and several are rejected', () => {
  const acls = { 'node.id': 2, 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' };
  const { ownCoordinator } = parse({ ...acls, listeners, 'controller.quorum.voters': '2@b:9093' });
  expect(ownCoordinator?.settings).toMatchObject({ 'node.id': 2, 'listen.host': '127.0.0.1', 'client.port': 9093 });
  expect(() => parse({ ...acls, ...ofThree })).toThrow('ACLs do not protect');
});
