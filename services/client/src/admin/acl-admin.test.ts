import { errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods, unary } from '@naru/rpc';
import { expect, test } from 'vitest';
import { TimeoutError } from '../errors.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';
import type { NewAcl } from './acl-results.ts';

const stored: broker.Acl = {
  resourceType: 'topic',
  resourceName: 'orders',
  patternType: 'literal',
  principal: 'User:alice',
  host: '*',
  operation: 'read',
  permission: 'allow',
};
const binding = {
  pattern: { type: 'topic', name: 'orders', patternType: 'literal' },
  entry: { principal: 'User:alice', host: '*', operation: 'read', permissionType: 'allow' },
} as const;
const short: NewAcl = {
  pattern: { type: 'topic', name: 'orders' },
  entry: { principal: 'User:alice', operation: 'read' },
};
const later = { errorCode: errorCodes.REQUEST_TIMED_OUT, errorMessage: '1 ACLs were deleted, but broker 3 …' };

async function setUp() {
  const requests: unknown[] = [];
  const cluster = await ScriptedCluster.start(1, 1, () => [
    unary(brokerMethods.describeAcls, (request) => {
      requests.push(request);
      const isDisabled = request.filter?.resourceName === 'disabled';
      return { errorCode: isDisabled ? errorCodes.SECURITY_DISABLED : 0, errorMessage: '', acls: [stored] };
    }),
    unary(brokerMethods.createAcls, (request) => {
      requests.push(request);
      return { results: request.acls.map(() => ({ errorCode: 0, errorMessage: '' })) };
    }),
    unary(brokerMethods.deleteAcls, () => ({ results: [{ ...later, acls: [stored] }] })),
  ]);
  return { cluster, requests, admin: cluster.client().admin({ defaultApiTimeoutMs: 5_000 }) };
}

test('an ACL with defaults allows for a literal name from all hosts, and is described with all fields', async () => {
  const { cluster, requests, admin } = await setUp();
  expect(await cluster.run(admin.createAcls([short]))).toEqual([{ acl: short, error: undefined }]);
  expect(requests).toEqual([{ acls: [stored], timeoutMs: 4_000 }]);
  expect(await cluster.run(admin.describeAcls())).toEqual([binding]);
  expect(requests[1]).toEqual({ filter: {} });
});

test('without an authorizer, describing fails', async () => {
  const { cluster, admin } = await setUp();
  const described = cluster.run(admin.describeAcls({ pattern: { name: 'disabled' } }));
  await expect(described).rejects.toMatchObject({ code: errorCodes.SECURITY_DISABLED });
});

test('a deletion that some brokers have not confirmed has an error and the deleted ACLs', async () => {
  const { cluster, admin } = await setUp();
  const [outcome] = await cluster.run(admin.deleteAcls([{ entry: { principal: 'User:alice' } }]));
  expect(outcome?.error).toBeInstanceOf(TimeoutError);
  expect(outcome).toMatchObject({ acls: [binding], error: { message: later.errorMessage } });
});

test('arguments of another shape are rejected, also those that would match too much', async () => {
  const { admin } = await setUp();
  const kafkaJs = { resourceType: 2, resourceName: 'orders', principal: 'User:alice' };
  for (const wrong of [{ acl: [kafkaJs] }, [kafkaJs], [{ ...short, entry: {} }]]) {
    await expect(admin.createAcls(wrong as never)).rejects.toThrow(
      'createAcls takes a list of ACLs: [{ pattern: { type:',
    );
  }
  for (const wrong of [kafkaJs, { pattern: { resourceName: 'a' } }, { entry: { principal: 5 } }]) {
    await expect(admin.deleteAcls([wrong] as never)).rejects.toThrow('deleteAcls takes filters: [{ pattern: { type:');
    await expect(admin.describeAcls(wrong as never)).rejects.toThrow('describeAcls takes filters');
  }
});
