import { errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods, unary } from '@naru/rpc';
import { expect, test } from 'vitest';
import { TimeoutError } from '../errors.ts';
import { type ClientLogger, silentLogger } from '../logger.ts';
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
  const warnings: string[] = [];
  const logger: ClientLogger = { ...silentLogger, warn: (_, text) => void warnings.push(text) };
  return { cluster, requests, warnings, admin: cluster.client({ logger }).admin({ defaultApiTimeoutMs: 5_000 }) };
}

test('an ACL with defaults allows for a literal name from all hosts, and is described with all fields', async () => {
  const { cluster, requests, admin } = await setUp();
  expect(await cluster.run(admin.createAcls([short]).settled())).toEqual([{ acl: short, error: undefined }]);
  expect(requests).toEqual([{ acls: [stored], timeoutMs: 4_000 }]);
  expect(await cluster.run(admin.describeAcls())).toEqual([binding]);
  expect(requests[1]).toEqual({ filter: {} });
});

const withEntry = (fields: object): NewAcl => ({ ...short, entry: { ...short.entry, ...fields } });

test.each([
  ['permission', withEntry({ permission: 'deny' })],
  ['effect', withEntry({ effect: 'DENY' })],
  ['permissionType', { ...short, permissionType: 2 }],
  ['deny', { ...short, deny: true }],
  ['hosts', { ...short, hosts: ['10.0.0.1'] }],
  ['clientHost', withEntry({ clientHost: '::1' })],
  ['ip', withEntry({ ip: '10.0.*' })],
  ['address', withEntry({ address: '2001:db8::/32' })],
  ['patternType', withEntry({ permissionType: 'deny', patternType: 'prefixed' })],
])('no ACL is created if ignoring the field %s would permit more', async (name, acl) => {
  const { cluster, requests, admin } = await setUp();
  await expect(cluster.run(admin.createAcls([short, acl]))).rejects.toThrow(`would ignore '${name}'`);
  expect(requests).toEqual([]);
});

test.each(['db: orders', '1.2.3', '2026.01.31', '12:30'])(
  'the description %s is not taken for a host',
  async (description) => {
    const { cluster, requests, admin } = await setUp();
    await cluster.run(admin.createAcls([withEntry({ description })]));
    expect(requests).toMatchObject([{ acls: [stored] }]);
  },
);

test('fields that resemble no field are accepted', async () => {
  const { cluster, requests, warnings, admin } = await setUp();
  await cluster.run(
    admin.createAcls([binding, withEntry({ comment: 'deny later' })], { requestTimeoutMs: 1 } as never),
  );
  expect([requests, warnings]).toMatchObject([[{ acls: [stored, stored] }], []]);
});

const resource = { type: 'topic', name: 't' };
const alice = { user: 'alice', mechanism: 'SCRAM-SHA-256' };

test.each([
  ['listOffsets', [[], { isolationLevel: 1 }], 'ignores the isolationLevel 1'],
  ['listOffsets', [[], { isolation: 'read_committed' }], 'ignores isolation; did you mean isolationLevel'],
  ['listGroups', [{ state: ['Empty'] }], 'did you mean states'],
  ['listTransactions', [{ duration: 5 }], 'did you mean durationMs'],
  ['listGroupOffsets', ['g', { partition: [] }], 'did you mean partitions'],
  ['deleteTopics', [['t'], { dryRun: true }], 'did you mean validateOnly'],
  ['deleteTopics', [['t'], { signal: new AbortController() }], 'takes an AbortSignal'],
  ['createTopics', [[{ name: 't' }], { validate_only: true }], 'did you mean validateOnly'],
  ['createTopics', [[{ name: 't', config: {} }]], 'did you mean configs'],
  ['createTopics', [[{ name: 't', 'retention.ms': -1 }]], 'did you mean configs'],
  ['createTopics', [[{ name: 't', partitionCount: 3 }]], 'did you mean partitions'],
  ['incrementalAlterConfigs', [[{ resource, configs: {} }]], 'did you mean set'],
  ['alterPartitionReassignments', [[{ topic: 't', partition: 0, targetReplicas: [1] }]], 'did you mean replicas'],
  ['alterClientQuotas', [[{ entity: { user: 'a', 'client-id': 'b' } }]], 'did you mean clientId'],
  ['alterClientQuotas', [[{ entity: { user: 'a' }, limits: {} }]], 'did you mean set'],
  ['describeClientQuotas', [{ username: 'a' }], 'did you mean user'],
  ['alterUserScramCredentials', [[{ ...alice, pass: 'x' }]], 'did you mean password'],
  ['alterUserScramCredentials', [[{ ...alice, password: undefined }]], 'omit the field'],
  ['updateFeatures', [[{ feature: 'f', level: 1, upgradeType: 'x' }]], 'did you mean type'],
  ['deleteAcls', [[{ entry: { principal: undefined } }]], 'would delete all ACLs'],
] as const)('%s refuses %j', async (call, args, message) => {
  const { cluster, admin } = await setUp();
  await expect(cluster.run(Reflect.apply(admin[call], admin, args))).rejects.toThrow(message);
});

test('a change that cannot be validated is not made with validateOnly', async () => {
  const { cluster, requests, admin } = await setUp();
  const options = { validateOnly: true };
  await expect(cluster.run(admin.createAcls([short], options))).rejects.toThrow('does not support validateOnly');
  await expect(cluster.run(admin.deleteTopics(['orders'], options))).rejects.toThrow('does not support validateOnly');
  expect(requests).toEqual([]);
  expect(await cluster.run(admin.describeAcls({}, options))).toEqual([binding]);
});

test('without an authorizer, describing fails', async () => {
  const { cluster, admin } = await setUp();
  const described = cluster.run(admin.describeAcls({ pattern: { name: 'disabled' } }));
  await expect(described).rejects.toMatchObject({ code: errorCodes.SECURITY_DISABLED });
});

test('a deletion that some brokers have not confirmed has an error and the deleted ACLs', async () => {
  const { cluster, admin } = await setUp();
  const [outcome] = await cluster.run(admin.deleteAcls([{ entry: { principal: 'User:alice' } }]).settled());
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
