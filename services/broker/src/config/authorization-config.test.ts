import { expect, test } from 'vitest';
import { parseBrokerConfig } from './broker-config.ts';

const standard = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';

test.each([standard, 'kafka.security.authorizer.AclAuthorizer'])('%s turns access control on', (name) => {
  const settings = { 'broker.id': 1, 'authorizer.class.name': name };
  expect(parseBrokerConfig(settings).access).toEqual({
    superUsers: new Set(),
    allowsWithoutAcls: false,
    createsDespiteDeny: false,
  });
  const superUsers = ' User:admin ;User:CN=ops,O=example;';
  const all = { ...settings, 'super.users': superUsers, 'allow.everyone.if.no.acl.found': 'true' };
  expect(parseBrokerConfig(all).access).toEqual({
    superUsers: new Set(['User:admin', 'User:CN=ops,O=example']),
    allowsWithoutAcls: true,
    createsDespiteDeny: false,
  });
});

test.each([{}, { 'authorizer.class.name': '' }])('without a class there is no access control: %j', (settings) => {
  expect(parseBrokerConfig({ 'broker.id': 1, ...settings })).toMatchObject({ access: undefined, remarks: [] });
});

test('settings of access control without a class are named as without effect', () => {
  expect(parseBrokerConfig({ 'broker.id': 1, 'allow.everyone.if.no.acl.found': true }).remarks).toEqual([
    'without effect: allow.everyone.if.no.acl.found (authorizer.class.name is not set)',
  ]);
});

test('super users without a class are rejected, because every user would be one', () => {
  expect(() => parseBrokerConfig({ 'broker.id': 1, 'super.users': 'User:a' })).toThrow('set authorizer.class.name=');
  expect(parseBrokerConfig({ 'broker.id': 1, 'super.users': '' }).access).toBeUndefined();
});

test.each(['admin', 'Group:ops', 'User:', 'User:a,b;c'])('the super users %j are rejected', (text) => {
  const parse = () => parseBrokerConfig({ 'broker.id': 1, 'authorizer.class.name': standard, 'super.users': text });
  expect(parse).toThrow(/'super.users' has .* which is not User:name, such as User:admin/);
});
