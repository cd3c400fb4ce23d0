import { TurnScheduler } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import type { Authorizer } from '../../security/authorizer.ts';
import { ClientSession } from '../../security/caller.ts';
import { userPrincipal } from '../../security/principal.ts';
import { Access } from './access.ts';
import { eachItem, type Rule } from './acl-rule.ts';
import { need, nothing, textOf } from './required-acls.ts';

interface Request {
  readonly names: readonly string[];
}

interface Response {
  readonly results: readonly string[];
}

const rule: Rule<Request, Response> = eachItem([need('read', 'topic')], {
  of: ['names', 'results'],
  resources: (topic) => ({ topic }),
  refused: (_, { error, message }) => `${error}: ${message}`,
});

/** Allows reading the topics whose name begins with a lower-case letter. */
const authorizer: Authorizer = {
  allows: (_, operation, type, name) => operation === 'read' && type === 'topic' && /^[a-z]/.test(name),
  verdict: () => undefined,
  allowsAny: () => false,
  version: undefined,
};
const access = new Access(authorizer, new ClientSession('127.0.0.1', 'PLAINTEXT', userPrincipal('alice')));
const refusal = (name: string) => `TOPIC_AUTHORIZATION_FAILED: User:alice needs Read on Topic '${name}'.`;

describe('a request for several items', () => {
  const passedOn: string[][] = [];
  const handle = async ({ names }: Request): Promise<Response> => {
    passedOn.push([...names]);
    return { results: names.map((name) => `read ${name}`) };
  };

  test('the handler receives only the allowed items, and the results keep the order of the request', async () => {
    const { results } = await rule.apply(access, { names: ['A', 'b', 'C', 'd'] }, handle);
    expect(passedOn.splice(0)).toEqual([['b', 'd']]);
    expect(results).toEqual([refusal('A'), 'read b', refusal('C'), 'read d']);
  });

  test('a handler is not called without items, because it may interpret an empty list as everything', async () => {
    expect(await rule.apply(access, { names: ['A'] }, handle)).toEqual({ results: [refusal('A')] });
    expect(passedOn).toEqual([]);
  });

  test('an empty request is passed on as it is', async () => {
    expect(await rule.apply(access, { names: [] }, handle)).toEqual({ results: [] });
    expect(passedOn.splice(0)).toEqual([[]]);
  });
});

test('a need for a resource that the request does not name is not met', () => {
  expect(access.refusal([need('read', 'topic')], {})?.error).toBe('CLUSTER_AUTHORIZATION_FAILED');
  expect(access.refusal(nothing, {})).toBeUndefined();
});

test('needs are written as in the documentation of Kafka', () => {
  expect(textOf([need('create', 'topic', 'cluster'), { ...need('alter-configs', 'group'), when: 'sometimes' }])).toBe(
    'Create on Topic or Cluster, AlterConfigs on Group sometimes',
  );
});

test('a long list is checked over several turns, with the results of one turn', async () => {
  const simulation = createSimulation({ seed: 1 });
  const scheduler = new TurnScheduler(simulation.addNode('b1').runtime);
  const caller = new ClientSession('127.0.0.1', 'PLAINTEXT', userPrincipal('alice'));
  const names = Array.from({ length: 3_000 }, (_, i) => `${i % 2 ? 'A' : 'b'}${i}`);
  const echo = (allowed: Request) => ({ results: allowed.names });
  const response = rule.apply(new Access(authorizer, caller, scheduler), { names }, echo);
  expect(response).toBeInstanceOf(Promise);
  expect(await simulation.complete(Promise.resolve(response))).toEqual(rule.apply(access, { names }, echo));
});
