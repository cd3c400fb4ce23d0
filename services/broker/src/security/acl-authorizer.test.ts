import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import {
  type AclEntry,
  type Operation,
  operations,
  patternKey,
  type ResourceAcls,
  type ResourcePattern,
} from '../metadata/acl.ts';
import { emptyImage } from '../metadata/metadata-image.ts';
import { SharedMap } from '../metadata/shared-map.ts';
import { AclAuthorizer } from './acl-authorizer.ts';
import { AclIndex } from './acl-index.ts';
import type { Caller } from './caller.ts';
import { type Principal, userPrincipal } from './principal.ts';

type Binding = AclEntry & ResourcePattern;

function caller(name: string, host = '10.0.0.1'): Caller {
  return { principal: userPrincipal(name), host, listener: 'PLAINTEXT' };
}

function rule(text: string): Binding {
  const [permission, principal, operation, patternType, name, host = '*'] = text.split(' ') as [string, ...string[]];
  return { permission, principal, operation, patternType, name, host, type: 'topic' } as Binding;
}

function aclsOf(bindings: readonly Binding[]): SharedMap<ResourceAcls> {
  const byKey = new Map<string, ResourceAcls>();
  for (const binding of bindings) {
    const entries = [...(byKey.get(patternKey(binding))?.entries ?? []), binding];
    byKey.set(patternKey(binding), { pattern: binding, entries, czxid: 1, version: 0 });
  }
  return SharedMap.empty<ResourceAcls>().with(byKey);
}

interface Options {
  readonly superUsers?: readonly Principal[];
  readonly allowsWithoutAcls?: boolean;
}

function authorizerOf(bindings: readonly Binding[], { superUsers = [], allowsWithoutAcls = false }: Options = {}) {
  const source = { image: { ...emptyImage, acls: aclsOf(bindings) }, ready: true };
  return new AclAuthorizer({ source, superUsers: new Set(superUsers), allowsWithoutAcls });
}

test('changes are indexed when they arrive, once a client has needed the index', () => {
  const source = { image: { ...emptyImage, acls: aclsOf([rule('allow User:alice read literal a')]) }, ready: true };
  const authorizer = new AclAuthorizer({ source, superUsers: new Set(), allowsWithoutAcls: false });
  const replace = vi.spyOn(AclIndex.prototype, 'replace');
  authorizer.refresh();
  expect(replace).toHaveBeenCalledTimes(0);
  expect(authorizer.allows(caller('alice'), 'read', 'topic', 'a')).toBe(true);
  source.image = { ...emptyImage, acls: aclsOf([rule('deny User:alice read literal a')]) };
  authorizer.refresh();
  expect(replace).toHaveBeenCalledTimes(2);
  replace.mockRestore();
  expect(authorizer.allows(caller('alice'), 'read', 'topic', 'a')).toBe(false);
});

describe("Kafka's order of decision", () => {
  const check = (rules: readonly string[], operation: Operation, name: string, who = caller('alice')) =>
    authorizerOf(rules.map(rule)).allows(who, operation, 'topic', name);

  test.each([
    ['10.0.0.0/8', '10.255.255.255', true],
    ['10.0.0.0/8', '10.0.0.0', true],
    ['10.0.0.0/8', '11.0.0.0', false],
    ['192.168.1.77/23', '192.168.0.1', true],
    ['192.168.1.77/23', '192.168.2.1', false],
    ['10.0.0.1/32', '10.0.0.1', true],
    ['0.0.0.0/0', '255.1.2.3', true],
    ['0.0.0.0/0', '::1', false],
    ['::/0', '10.0.0.1', false],
    ['127.0.0.0/8', '::ffff:127.0.0.1', true],
    ['2001:DB8:0:0:0:0:0:0/33', '2001:db8:7fff::1', true],
    ['2001:db8::/33', '2001:db8:8000::', false],
    ['fe80::/10', 'fe80::1%eth0', true],
  ])('the range %s contains %s: %s', (range, host, isInside) => {
    const who = caller('alice', host);
    expect(check([`allow User:alice read literal orders ${range}`], 'read', 'orders', who)).toBe(isInside);
    const denying = ['allow User:alice read literal orders', `deny User:* all prefixed ord ${range}`];
    expect(check(denying, 'read', 'orders', who)).toBe(!isInside);
  });

  test.each<[string, string[], Operation, string, boolean]>([
    ['without ACLs, nothing is allowed', [], 'read', 'orders', false],
    ['an Allow for the name', ['allow User:alice read literal orders'], 'read', 'orders', true],
    ['another name', ['allow User:alice read literal orders'], 'read', 'orders2', false],
    ['another user', ['allow User:bob read literal orders'], 'read', 'orders', false],
    ['all users', ['allow User:* read literal orders'], 'read', 'orders', true],
    ['all names', ['allow User:alice read literal *'], 'read', 'orders', true],
    ['a prefix', ['allow User:alice read prefixed ord'], 'read', 'orders', true],
    ['a prefix is not a name', ['allow User:alice read literal ord'], 'read', 'orders', false],
    ['the prefix * is a character', ['allow User:alice read prefixed *'], 'read', 'orders', false],
    [
      'a shorter prefix',
      ['allow User:alice read prefixed o', 'allow User:b read prefixed ord'],
      'read',
      'orders',
      true,
    ],
    ['a Deny wins', ['allow User:alice all literal orders', 'deny User:* read prefixed o'], 'read', 'orders', false],
    ['another operation', ['allow User:alice read literal orders'], 'write', 'orders', false],
    ['All includes everything', ['allow User:alice all literal orders'], 'alter-configs', 'orders', true],
    ['Read includes Describe', ['allow User:alice read literal orders'], 'describe', 'orders', true],
    [
      'AlterConfigs includes DescribeConfigs',
      ['allow User:alice alter-configs literal a'],
      'describe-configs',
      'a',
      true,
    ],
    ['Create does not include Describe', ['allow User:alice create literal a'], 'describe', 'a', false],
    [
      'a Deny for Read leaves Describe',
      ['allow User:alice all literal a', 'deny User:alice read literal a'],
      'describe',
      'a',
      true,
    ],
    ['an operation of a later version', ['allow User:alice two-phase-commit literal a'], 'read', 'a', false],
  ])('%s', (_, rules, operation, name, isAllowed) => {
    expect(check(rules, operation, name)).toBe(isAllowed);
  });

  test('hosts are compared as addresses', () => {
    const rules = [
      'allow User:alice read literal a 0:0:0:0:0:0:0:1',
      'allow User:alice read literal b ::ffff:10.0.0.9',
    ];
    expect(check(rules, 'read', 'a', caller('alice', '::1'))).toBe(true);
    expect(check(rules, 'read', 'a', caller('alice', '::2'))).toBe(false);
    expect(check(rules, 'read', 'b', caller('alice', '10.0.0.9'))).toBe(true);
  });

  test('super users may do everything, even what is denied', () => {
    const authorizer = authorizerOf([rule('deny User:* all literal *')], { superUsers: ['User:root'] });
    expect(authorizer.allows(caller('root'), 'delete', 'topic', 'a')).toBe(true);
    expect(authorizer.allowsAny(caller('root'), 'write', 'topic')).toBe(true);
    expect(authorizer.allows(caller('alice'), 'delete', 'topic', 'a')).toBe(false);
  });

  test('allow.everyone.if.no.acl.found concerns only resources without any ACL', () => {
    const authorizer = authorizerOf([rule('allow User:bob read literal a')], { allowsWithoutAcls: true });
    expect(authorizer.allows(caller('alice'), 'read', 'topic', 'b')).toBe(true);
    expect(authorizer.allows(caller('alice'), 'read', 'topic', 'a')).toBe(false);
    expect(authorizer.allows(caller('alice'), 'read', 'group', 'a')).toBe(true);
  });

  test('nothing is allowed while the ACLs are not known', () => {
    const options = { superUsers: new Set(['User:root']), allowsWithoutAcls: true };
    const authorizer = new AclAuthorizer({ ...options, source: { image: emptyImage, ready: false } });
    expect(authorizer.allows(caller('alice'), 'read', 'topic', 'a')).toBe(false);
    expect(authorizer.allowsAny(caller('alice'), 'write', 'topic')).toBe(false);
    expect(authorizer.allows(caller('root'), 'read', 'topic', 'a')).toBe(true);
  });

  test('unreadable ACLs may contain a Deny', () => {
    const pattern: ResourcePattern = { type: 'topic', patternType: 'literal', name: 'a' };
    const acls = aclsOf([rule('allow User:alice read literal *')]).with(
      new Map([[patternKey(pattern), { pattern, entries: undefined, czxid: 0, version: 0 }]]),
    );
    const source = { image: { ...emptyImage, acls }, ready: true };
    const authorizer = new AclAuthorizer({ source, superUsers: new Set(), allowsWithoutAcls: false });
    expect(authorizer.allows(caller('alice'), 'read', 'topic', 'a')).toBe(false);
    expect(authorizer.allows(caller('alice'), 'read', 'topic', 'b')).toBe(true);
  });
});

/** The rules as they are written in Kafka's documentation, without any index. */
function reference(bindings: readonly Binding[], who: Caller, operation: Operation, name: string, otherwise: boolean) {
  const included: Partial<Record<string, readonly string[]>> = {
    describe: ['describe', 'read', 'write', 'delete', 'alter'],
    'describe-configs': ['describe-configs', 'alter-configs'],
  };
  const forName = bindings.filter(({ patternType, name: pattern }) => {
    if (patternType === 'prefixed') return name.startsWith(pattern);
    return pattern === name || pattern === '*';
  });
  if (forName.length === 0) return otherwise;
  const forCaller = forName.filter(({ principal, host }) => {
    return [who.principal, 'User:*'].includes(principal) && [who.host, '*'].includes(host);
  });
  const has = (permission: string, names: readonly string[]) =>
    forCaller.some((each) => each.permission === permission && names.includes(each.operation));
  return !has('deny', [operation, 'all']) && has('allow', [...(included[operation] ?? [operation]), 'all']);
}

const hosts = ['10.0.0.1', '10.0.0.2'];
const users = ['alice', 'bob'];
const names = fc.string({ unit: fc.constantFrom('a', 'b', '\uffff'), minLength: 1, maxLength: 4 });
const bindings = fc.record({
  type: fc.constant('topic' as const),
  patternType: fc.constantFrom('literal' as const, 'prefixed' as const),
  name: fc.oneof({ weight: 1, arbitrary: fc.constant('*') }, { weight: 8, arbitrary: names }),
  principal: fc.constantFrom('User:alice', 'User:bob', 'User:*'),
  host: fc.constantFrom('*', ...hosts),
  operation: fc.constantFrom('all', ...operations),
  permission: fc.constantFrom('allow' as const, 'allow' as const, 'deny' as const),
});
const callers = fc
  .tuple(fc.constantFrom(...users), fc.constantFrom(...hosts))
  .map(([user, host]) => caller(user, host));

test('decides like the reference, after any sequence of changes', () => {
  const steps = fc.array(fc.array(bindings, { maxLength: 12 }), { minLength: 1, maxLength: 4 });
  const questions = fc.array(fc.tuple(callers, fc.constantFrom(...operations), names), { minLength: 5, maxLength: 20 });
  fc.assert(
    fc.property(steps, questions, fc.boolean(), (states, asked, otherwise) => {
      const source = { image: emptyImage, ready: true };
      const authorizer = new AclAuthorizer({ source, superUsers: new Set(), allowsWithoutAcls: otherwise });
      for (const state of states) {
        source.image = { ...emptyImage, acls: aclsOf(state) };
        for (const [who, operation, name] of asked) {
          const expected = reference(state, who, operation, name, otherwise);
          if (authorizer.allows(who, operation, 'topic', name) !== expected) return false;
        }
      }
      return true;
    }),
    { numRuns: 500 },
  );
});

test('allowsAny is correct for the names that the ACLs mention, and for others', () => {
  const rules = fc.array(bindings, { maxLength: 8 });
  fc.assert(
    fc.property(rules, callers, fc.constantFrom(...operations), fc.boolean(), (state, who, operation, otherwise) => {
      const mentioned = state
        .filter(({ patternType, name }) => patternType === 'prefixed' || name !== '*')
        .map(({ name }) => name);
      // A name that no ACL mentions, and for each prefix a name that only this prefix matches.
      const candidates = ['unmentioned', ...mentioned, ...mentioned.map((name) => `${name}unmentioned`)];
      const expected = candidates.some((name) => reference(state, who, operation, name, otherwise));
      const authorizer = authorizerOf(state, { allowsWithoutAcls: otherwise });
      expect(authorizer.allowsAny(who, operation, 'topic')).toBe(expected);
    }),
    { numRuns: 500 },
  );
});
