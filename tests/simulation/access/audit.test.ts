import {
  backupMethods,
  brokerMethods,
  groupMethods,
  rebalancerMethods,
  scheduleMethods,
  shareMethods,
  transactionMethods,
} from '@naru/rpc';
import { beforeAll, expect, test } from 'vitest';
import { clientApis } from '../../../services/broker/src/requests/client-apis.ts';
import { type ClientApi, defineApi } from '../../../services/broker/src/requests/define-api.ts';
import type { RequestDependencies } from '../../../services/broker/src/requests/request-dependencies.ts';
import type { AuditLog } from '../../../services/broker/src/security/audit-log.ts';
import { everythingAllowed } from '../../../services/broker/src/security/authorizer.ts';
import { ClientSession } from '../../../services/broker/src/security/caller.ts';
import { AccessWorld } from './access-world.ts';
import { everything } from './acls.ts';
import { names } from './samples.ts';

const methods = {
  ...backupMethods,
  ...brokerMethods,
  ...groupMethods,
  ...rebalancerMethods,
  ...scheduleMethods,
  ...shareMethods,
  ...transactionMethods,
};
const timeoutMs = 10_000;
const topic = 'audited';
const acl = {
  resourceType: 'topic',
  resourceName: 'x',
  patternType: 'literal',
  principal: 'User:x',
  host: '*',
  operation: 'read',
  permission: 'deny',
};
const secret = Buffer.from('the salted password of the user.');
const credential = {
  user: 'carol',
  mechanism: 1,
  iterations: 4_096,
  salt: Buffer.from('the salt of the user'),
  saltedPassword: secret,
};
const newTopic = { name: topic, numPartitions: 1, replicationFactor: 1, assignments: [], configs: {}, topicId: '' };
const producer = { id: 1, epoch: 0 };
const marker = {
  topic: names.topic,
  partition: 0,
  producer,
  committed: false,
  coordinatorEpoch: 0,
  raisesEpoch: false,
};
const offset = { topic: names.topic, partition: 0, offset: 1, leaderEpoch: -1, metadata: '' };

/** The order matters, because later changes depend on earlier ones. */
const changes: readonly (readonly [name: keyof typeof methods, request: object, line: object])[] = [
  ['createTopics', { topics: [newTopic], timeoutMs }, { topic }],
  ['createPartitions', { topics: [{ name: topic, count: 2, assignments: [] }], timeoutMs }, { topic }],
  [
    'alterConfigs',
    { resources: [{ resource: { type: 'topic', name: topic }, set: { 'retention.ms': '5' }, remove: [] }], timeoutMs },
    { resource: `topic ${topic}`, set: ['retention.ms'] },
  ],
  [
    'alterPartitionReassignments',
    { partitions: [{ topic, partition: 0, target: [1], cancel: false }], timeoutMs },
    { topic, partition: 0, target: [1] },
  ],
  ['deleteRecords', { partitions: [{ topic, partition: 0, beforeOffset: 0 }], timeoutMs }, { topic, partition: 0 }],
  ['createAcls', { acls: [acl], timeoutMs }, { acl }],
  ['deleteAcls', { filters: [{ principal: 'User:x' }], timeoutMs }, { acl }],
  ['alterUserScramCredentials', { alterations: [{ ...credential, remove: false }], timeoutMs }, { user: 'carol' }],
  [
    'alterClientQuotas',
    {
      alterations: [{ entity: [{ type: 'user', name: 'x' }], operations: [{ key: 'producer_byte_rate', value: 9 }] }],
      timeoutMs,
    },
    { entity: [{ type: 'user', name: 'x' }] },
  ],
  ['writeMarkers', { markers: [marker] }, { topic: names.topic, partition: 0, producer, committed: false }],
  [
    'offsetDelete',
    { groupId: names.offsets, partitions: [{ topic: names.topic, partition: 0 }] },
    { group: names.offsets, topic: names.topic, partition: 0 },
  ],
  [
    'alterShareGroupOffsets',
    { groupId: names.queue, offsets: [{ topic, partition: 1, startOffset: 7 }] },
    { group: names.queue, topic, partition: 1, startOffset: 7 },
  ],
  [
    'retryDeadJobs',
    { groupId: names.queue, topic, partition: 1, offsets: [0] },
    { group: names.queue, topic, partition: 1, jobs: 1 },
  ],
  ['deleteShareGroupOffsets', { groupId: names.queue, topics: [topic] }, { group: names.queue, topic }],
  ['clearGroupLosses', { groupId: names.offsets }, { group: names.offsets }],
  ['clearScheduleLosses', { topic: names.topic }, { topic: names.topic }],
  ['deleteGroups', { groupIds: [names.offsets] }, { group: names.offsets }],
  ['deleteTopics', { names: [topic], timeoutMs }, { topic }],
];

/** Requests that a single-broker cluster rejects, each with the response that a larger cluster would return. */
const elsewhere: readonly (readonly [name: keyof typeof methods, request: object, response: object, object])[] = [
  [
    'electLeaders',
    { unclean: true },
    { errorCode: 0, partitions: [{ topic, partition: 0, errorCode: 0 }] },
    { topic, partition: 0, unclean: true },
  ],
  [
    'alterReplicaLogDirs',
    { replicas: [{ topic, partition: 0, path: '/b' }] },
    { results: [{ topic, partition: 0, errorCode: 0 }] },
    { topic, partition: 0, path: '/b' },
  ],
  ['alterRebalance', { id: 'a', cancel: true }, { errorCode: 0 }, { id: 'a', cancel: true }],
  ['enableBackup', { intervalMs: 5 }, { errorCode: 0, status: { url: 's3://a' } }, { url: 's3://a', intervalMs: 5 }],
  ['disableBackup', {}, { errorCode: 0 }, {}],
  ['requestBackupPoint', {}, { errorCode: 0 }, {}],
  ['resumeBackup', { force: true }, { errorCode: 0 }, { force: true }],
  [
    'moveBackup',
    { skipDamaged: true },
    { errorCode: 0, status: { url: 's3://a' } },
    { url: 's3://a', skipDamaged: true },
  ],
  ['holdBackupPoint', { round: 4 }, { errorCode: 0 }, { round: 4 }],
  ['giveUpBackupPoint', { round: 4 }, { errorCode: 0 }, { round: 4 }],
  ['unregisterBroker', { brokerId: 3 }, { errorCode: 0 }, { broker: 3 }],
];

let world: AccessWorld;

beforeAll(async () => {
  world = await AccessWorld.start();
  await world.acls.set(everything);
  await world.schedule(names.topic);
  await call('findCoordinator', { keyType: 0, keys: [names.offsets] });
  const commit = { groupId: names.offsets, generationId: -1, offsets: [offset, { ...offset, partition: 1 }] };
  const isCommitted = async () => !/"errorCode":[^0]/.test(JSON.stringify(await call('offsetCommit', commit)));
  while (!(await isCommitted())) await world.cluster.sim.runFor(100);
});

/** Omitted fields have their defaults. */
function call(name: keyof typeof methods, request: object): Promise<unknown> {
  const method = methods[name] as typeof brokerMethods.metadata;
  return world.cluster.sim.complete(
    world.channel.call(method, { ...method.request.decode(new Uint8Array()), ...request }),
  );
}

async function written(): Promise<readonly string[]> {
  await world.cluster.sim.runFor(1_000);
  const { disk } = world.cluster.node('b1');
  return Buffer.from(disk.contentOf('/data/audit.log')).toString().trimEnd().split('\n');
}

test('every call that changes something has a row', () => {
  const tested = [...changes, ...elsewhere].map(([name]) => methods[name].path);
  const audited = clientApis.filter(({ audit }) => audit !== 'none').map(({ method }) => method.path);
  expect(tested.sort()).toEqual(audited.sort());
});

test.each(changes)('%s is in the audit log, with principal and address', async (action, request, change) => {
  const before = (await written()).length;
  await call(action, request);
  const lines = (await written()).slice(before).map((line) => JSON.parse(line));
  const who = { principal: 'User:ANONYMOUS', host: 'client', listener: 'PLAINTEXT' };
  expect(lines).toEqual([expect.objectContaining({ event: 'changed', ...who, action, ...change })]);
});

test.each(elsewhere)('%s is in the audit log', (action, request, response, change) => {
  const lines: unknown[] = [];
  const audit = { changed: (...line: unknown[]) => lines.push(line) } as unknown as AuditLog;
  const declared = clientApis.find(({ method }) => method.path === methods[action].path) as ClientApi;
  const api = defineApi(declared.method, { ...declared, handle: () => response });
  const caller = new ClientSession('10.0.0.1', 'CLIENTS', 'User:alice');
  const currency = { check: () => 'current' };
  api.call({ audit, authorizer: everythingAllowed, currency } as RequestDependencies, request, caller);
  expect(lines).toEqual([[caller, action, change]]);
});

test('nothing is written for a request that only asks whether a change is possible', async () => {
  const before = await written();
  await call('createTopics', { topics: [{ ...newTopic, name: 'possible' }], timeoutMs, validateOnly: true });
  expect(await written()).toEqual(before);
  expect(before.join()).not.toContain(secret.toString('base64'));
});
