import { expect, test } from 'vitest';
import { parseBrokerConfig } from './broker-config.ts';

const sasl = {
  listeners: 'SASL_PLAINTEXT://:9092,PLAINTEXT://127.0.0.1:9093',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
};
const acls = { 'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer' };
const certificates = {
  listeners: 'SSL://:9092',
  'inter.broker.listener.name': 'SSL',
  'ssl.client.auth': 'required',
  'broker.principals': 'User:CN=b{id}',
};
const remote = { 'coordinator.connect': 'localhost:2181,c2:2181' };
const openConsole = { 'console.enable': true, 'metrics.port': 9404, 'metrics.host': '' };
const controller = {
  'process.roles': 'controller',
  'controller.listener.names': 'CONTROLLER',
  'controller.quorum.voters': '1@a:9094,2@b:9094,3@c:9094',
  listeners: 'CONTROLLER://:9094',
};
const combined = {
  ...controller,
  'process.roles': 'broker,controller',
  listeners: `${sasl.listeners},CONTROLLER://:9094`,
};
const parse = (settings: object) => parseBrokerConfig({ 'node.id': 1, ...settings });

test.each([
  ['listener PLAINTEXT', { ...sasl, listeners: 'SASL_PLAINTEXT://:9092,PLAINTEXT://:9093' }],
  ['listener PLAINTEXT', { ...acls, listeners: 'PLAINTEXT://a:9092' }],
  ['listener SSL', { ...certificates, ...acls, 'ssl.client.auth': 'requested' }],
  ['the coordinator at c2:2181', { ...sasl, ...remote }],
  ['the coordinator at c2:2181', { ...acls, ...remote }],
  ['the coordinator at c2:2181', { ...certificates, ...remote }],
  ['the coordinator of process.roles', { ...sasl, ...combined }],
  ['the coordinator of process.roles', { ...acls, ...controller }],
  ['the console', { ...certificates, ...openConsole }],
  ['the console', { ...sasl, ...openConsole, 'console.authentication.enable': false }],
])('%s needs a trusted network: %j', (port, settings) => {
  expect(() => parse(settings)).toThrow(new RegExp(`^${port} admits other hosts .* set network.trusted=true$`));
  expect(() => parse({ ...settings, 'network.trusted': true })).not.toThrow();
});

test.each([
  { listeners: 'PLAINTEXT://:9092', ...remote, ...openConsole },
  { listeners: 'PLAINTEXT://127.0.0.1:9092,SSL://:9093', ...remote },
  { ...sasl, ...acls, ...openConsole, 'coordinator.connect': '[::1]:2181' },
  { ...certificates, ...remote, 'coordinator.security.protocol': 'SSL' },
  { ...certificates, ...openConsole, 'metrics.host': 'localhost' },
  { ...sasl, ...combined, 'controller.quorum.voters': '1@localhost:9094' },
])('no client bypasses an authentication: %j', (settings) => {
  expect(() => parse(settings)).not.toThrow();
});
