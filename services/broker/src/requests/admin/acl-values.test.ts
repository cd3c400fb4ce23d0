import type { broker } from '@naru/rpc';
import { expect, test } from 'vitest';
import { clientApis } from '../client-apis.ts';
import { parseNewAcl } from './acl-values.ts';

type Acl = broker.Acl;

const acl: Acl = {
  resourceType: 'topic',
  resourceName: 'orders',
  patternType: 'literal',
  principal: 'User:alice',
  host: '*',
  operation: 'read',
  permission: 'allow',
};

const users = new Set(['User:old']);

test.each<Partial<Acl>>([
  {},
  { resourceType: 'cluster', resourceName: 'kafka-cluster' },
  { resourceType: 'group', resourceName: '*', patternType: 'prefixed' },
  { principal: 'User:CN=a,OU="b; c",O=ü' },
  { principal: 'User:CN=a\\ ' },
  { principal: 'User:user:17' },
  { principal: 'User:User:old' },
  { resourceName: '.', patternType: 'prefixed' },
  { resourceType: 'group', resourceName: ' a b* ' },
  { resourceType: 'transactional-id', resourceName: 'ü,*', operation: 'read' },
  { host: '10.0.0.0/8' },
  { host: '2001:DB8::/32' },
  { host: '0:0:0:0:0:0:0:1', operation: 'all', permission: 'deny' },
])('%j is a valid change of an ACL', (change) => {
  const { resourceType, resourceName, patternType, ...entry } = { ...acl, ...change };
  const binding = { pattern: { type: resourceType, name: resourceName, patternType }, entry };
  expect(parseNewAcl({ ...acl, ...change }, users)).toEqual({ ok: true, binding });
});

test.each<[string, Partial<Acl>, RegExp]>([
  ['an unknown type', { resourceType: 'delegation-token' }, /is not one of topic, group, cluster, transactional-id/],
  ['no name', { resourceName: '' }, /name of the resource is empty/],
  ['another cluster', { resourceType: 'cluster', resourceName: 'mine' }, /is kafka-cluster/],
  ['a prefix that no topic has', { resourceName: '*', patternType: 'prefixed' }, /use the literal name '\*'/],
  ['a pasted name', { resourceName: 'orders ' }, /No topic can have the name "orders ": remove the white space/],
  ['a pattern', { resourceName: 'orders-.*' }, /use 'orders-' with the pattern type prefixed/],
  ['a pattern as a prefix', { resourceName: 'orders*', patternType: 'prefixed' }, /the prefix "orders\*"/],
  ['a list', { resourceName: 'a,b' }, /an ACL of its own/],
  ['a name that is too long for a topic', { resourceName: 'a'.repeat(250) }, /at most 249/],
  ['a pasted user', { principal: 'User:alice ' }, /No user can have the name "alice "/],
  ['a repeated type', { principal: 'User:User:alice' }, /leave out 'User:'/],
  [
    'an operation of topics',
    { resourceType: 'group', operation: 'write', permission: 'deny' },
    /needs write on a group/,
  ],
  ['a pattern type of filters', { patternType: 'match' }, /'match' is not one of literal, prefixed/],
  ['a long name', { resourceType: 'group', resourceName: 'ä'.repeat(500) }, /too long/],
  ['a principal without a type', { principal: 'alice' }, /is not User:name, such as User:alice/],
  ['another type of principal', { principal: 'Group:ops' }, /is not User:name/],
  ['the name of a host', { host: 'db1.example.com' }, /is not an IP address/],
  ...['10.0.0.0/33', '10.0.0/8', '10.0.0.0/', '/8', '::/129', '::ffff:10.0.0.0/8', '10.0.0.0/255.0.0.0', '10.0.*'].map(
    (host): [string, Partial<Acl>, RegExp] => [`the range ${host}`, { host }, /a range such as 10\.0\.0\.0\/8/],
  ),
  ['an unknown operation', { operation: 'fly' }, /'fly' is not one of all, read/],
  ['no permission', { permission: '' }, /is not one of allow, deny/],
])('%s is rejected', (_, change, message) => {
  const refusal = { ok: false, error: 'INVALID_REQUEST', message: expect.stringMatching(message) };
  expect(parseNewAcl({ ...acl, ...change }, users)).toEqual(refusal);
});

test('every permission that a request needs can be denied', () => {
  for (const { operation, type } of clientApis.flatMap(({ rule }) => rule.needs.flatMap(({ oneOf }) => oneOf))) {
    const denial = { ...acl, resourceType: type, resourceName: 'kafka-cluster', operation, permission: 'deny' };
    expect(parseNewAcl(denial, users)).toMatchObject({ ok: true });
  }
});
