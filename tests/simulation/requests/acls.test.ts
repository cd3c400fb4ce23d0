import { errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods, type UnaryMethod } from '@naru/rpc';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';

const brokerConfig = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
};

let cluster: SimulatedCluster;

beforeEach(async () => {
  cluster = await SimulatedCluster.start({ seed: 29, brokerConfig });
});

afterEach(() => expect(cluster.failures).toEqual([]));

async function call<Request, Response>(at: number, method: UnaryMethod<Request, Response>, request: Request) {
  const channel = await cluster.rpc.connect(cluster.addressOf(at));
  try {
    return await channel.call(method, request);
  } finally {
    await channel.close();
  }
}

function acl(user: string, resourceName = 'orders', permission = 'allow'): broker.Acl {
  const all = { host: '*', operation: 'read', permission };
  return { resourceType: 'topic', resourceName, patternType: 'literal', principal: `User:${user}`, ...all };
}

async function create(at: number, ...acls: broker.Acl[]): Promise<broker.AclResult[]> {
  return (await call(at, brokerMethods.createAcls, { acls, timeoutMs: 10_000 })).results;
}

async function remove(at: number, filter: broker.AclFilter): Promise<broker.DeletedAcls | undefined> {
  return (await call(at, brokerMethods.deleteAcls, { filters: [filter], timeoutMs: 15_000 })).results[0];
}

/** The principals with ACLs, as each running broker knows them. */
function known(): readonly (readonly string[])[] {
  return cluster.brokers.map(({ publisher }) =>
    [...publisher.image.acls.values()].flatMap(({ entries = [] }) => entries.map(({ principal }) => principal)),
  );
}

const ok = { errorCode: 0, errorMessage: '' };

const many = (length: number, user: string): broker.Acl[] => Array.from({ length }, (_, i) => acl(user, `t${i}`));

describe('a change of ACLs', () => {
  test('that takes several writes keeps what another broker adds meanwhile, and reports each deletion', async () => {
    const [old, added] = [many(1_200, 'alice'), many(1_200, 'bob').reverse()];
    await cluster.sim.complete(create(1, ...old));
    const deletion = call(1, brokerMethods.deleteAcls, { filters: old, timeoutMs: 0 });
    const [{ results }] = await cluster.sim.complete(Promise.all([deletion, create(2, ...added)]));
    expect(results).toEqual(old.map((one) => ({ ...ok, acls: [one] })));
    expect(known()[2]).toEqual(added.map(({ principal }) => principal));
  });

  test('is refused if its response would repeat millions of ACLs', async () => {
    await cluster.sim.complete(create(1, ...many(900, 'alice')));
    const request = { filters: new Array(5_000).fill({}), timeoutMs: 0 };
    const { results } = await cluster.sim.complete(call(1, brokerMethods.deleteAcls, request));
    expect(results[0]?.errorCode).toBe(errorCodes.POLICY_VIOLATION);
    expect((await cluster.sim.complete(remove(1, {})))?.acls.length).toBe(900);
  });

  test('is known to all brokers when it is acknowledged, and the last deletion removes the znode', async () => {
    const { sim } = cluster;
    const images = create(1, acl('alice')).then((results) => ({ results, principals: known() }));
    const everywhere = [['User:alice'], ['User:alice'], ['User:alice']];
    expect(await sim.complete(images)).toEqual({ results: [ok], principals: everywhere });
    const after = remove(2, { resourceName: 'orders' }).then((result) => ({ result, principals: known() }));
    expect(await sim.complete(after)).toEqual({ result: { ...ok, acls: [acl('alice')] }, principals: [[], [], []] });
    expect(cluster.broker(3).publisher.image.acls.size).toBe(0);
  });

  test('does not undo others that are made at the same time', async () => {
    const users = Array.from({ length: 12 }, (_, i) => `user-${i}`);
    const created = Promise.all(users.map((user, i) => create((i % 3) + 1, acl(user))));
    expect((await cluster.sim.complete(created)).flat()).toEqual(users.map(() => ok));
    expect([...(known()[0] ?? [])].sort()).toEqual(users.map((user) => `User:${user}`).sort());
    const removed = Promise.all(users.map((user, i) => remove((i % 3) + 1, { principal: `User:${user}` })));
    expect((await cluster.sim.complete(removed)).map((result) => result?.acls.length)).toEqual(users.map(() => 1));
    expect(known()).toEqual([[], [], []]);
  });

  test('is acknowledged without a killed broker once its session has expired', async () => {
    await cluster.sim.complete(create(1, acl('alice')));
    cluster.crashBroker(3);
    expect(await cluster.sim.complete(remove(1, {}))).toMatchObject(ok);
  });

  test('is not acknowledged by a broker that has lost the coordinators, although it finds nothing to delete', async () => {
    const { sim } = cluster;
    for (const id of cluster.coordinatorIds) sim.network.cut('b3', `c${id}`);
    await sim.complete(create(1, acl('alice')));
    await expect(sim.complete(remove(3, {}))).rejects.toThrow('broker 3 may have missed changes');
    sim.network.healAll();
    await sim.runFor(3_000);
    expect(await sim.complete(remove(3, {}))).toEqual({ ...ok, acls: [acl('alice')] });
  });

  test('names a live broker that has lost the coordinators, because it may still grant the revoked permission', async () => {
    const { sim } = cluster;
    await sim.complete(create(1, acl('alice')));
    for (const id of cluster.coordinatorIds) sim.network.cut('b3', `c${id}`);
    const result = await sim.complete(remove(1, {}));
    expect(result).toMatchObject({ errorCode: errorCodes.REQUEST_TIMED_OUT, acls: [acl('alice')] });
    expect(result?.errorMessage).toMatch(/^1 ACLs were deleted, but broker 3 has not confirmed it/);
    expect(await sim.complete(create(1, acl('bob')))).toEqual([ok]);
    expect(await sim.complete(create(1, acl('bob', 'orders', 'deny')))).toMatchObject([
      { errorCode: errorCodes.REQUEST_TIMED_OUT },
    ]);
  });
});

test('an ACL that could never match is rejected, and the others of the request are created', async () => {
  const [wrong, right] = await cluster.sim.complete(create(1, acl('alice', ''), acl('bob')));
  expect(wrong).toMatchObject({ errorCode: errorCodes.INVALID_REQUEST });
  expect(right).toEqual(ok);
  expect(known()[1]).toEqual(['User:bob']);
});

test('filters find the ACLs that they name, and "match" finds all ACLs that apply to a resource', async () => {
  const { sim } = cluster;
  const [exact, all] = [acl('exact'), acl('all', '*')];
  const prefixed = { ...acl('prefixed', 'ord'), patternType: 'prefixed' };
  const group = { ...acl('group'), resourceType: 'group' };
  await sim.complete(create(1, exact, all, prefixed, group, acl('other', 'others')));
  const find = async (filter: broker.AclFilter): Promise<string[]> => {
    const { acls } = await sim.complete(call(2, brokerMethods.describeAcls, { filter }));
    return acls.map(({ principal }) => principal.slice('User:'.length)).sort();
  };
  expect(await find({})).toEqual(['all', 'exact', 'group', 'other', 'prefixed']);
  expect(await find({ resourceName: 'orders' })).toEqual(['exact', 'group']);
  const orders = { resourceType: 'topic', resourceName: 'orders' };
  expect(await find({ ...orders, patternType: 'match' })).toEqual(['all', 'exact', 'prefixed']);
  expect(await find({ patternType: 'prefixed' })).toEqual(['prefixed']);
  expect(await find({ principal: 'User:all', operation: 'read' })).toEqual(['all']);
  expect(await find({ permission: 'deny' })).toEqual([]);
  expect(await find({ resourceType: 'user' })).toEqual([]);
  const typo = await sim.complete(call(2, brokerMethods.describeAcls, { filter: { resourceType: 'topics' } }));
  expect(typo).toMatchObject({ errorCode: errorCodes.INVALID_REQUEST, acls: [] });
  const none = await sim.complete(remove(1, { resourceType: 'topics' }));
  expect(none).toMatchObject({ errorCode: errorCodes.INVALID_REQUEST, acls: [] });
});
