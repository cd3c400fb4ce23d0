import { expect, test } from 'vitest';
import { quotaKey } from '../../metadata/client-quota.ts';
import { applyChanges, applySnapshot } from '../../metadata/metadata-builder.ts';
import { emptyImage, type MetadataImage } from '../../metadata/metadata-image.ts';
import { paths, subjectOf } from '../../metadata/znode-paths.ts';
import { addressText } from './address-text.ts';
import { clientQuotasMax, planAlterClientQuota } from './client-quota-change.ts';

const guard = { controllerEpochVersion: 1 };
const alice = [{ type: 'user', name: 'alice/=&\n<default>' }];
const set = (key: string, value: number) => [{ key, value, remove: false }];

const fail = (error: Error) => {
  throw error;
};

function written(image: MetadataImage, alteration: Parameters<typeof planAlterClientQuota>[1]): MetadataImage {
  const planned = planAlterClientQuota(image, alteration, guard);
  if (!planned.ok) throw new Error(planned.message);
  const [, write] = planned.multis[0] as [unknown, { kind: string; path: string; data: Uint8Array }];
  if (write.kind === 'delete') return applyChanges(image, [{ kind: 'deleted', path: write.path }], 1, fail);
  const node = { path: write.path, data: write.data, stat: {} } as never;
  return applyChanges(image, [{ kind: 'changed', node } as never], 1, fail);
}

test('quotas of any name are written, read, changed, and deleted with the last of them', () => {
  const one = written(emptyImage, { entity: alice, ops: set('producer_byte_rate', 1_024) });
  const two = written(one, { entity: alice, ops: set('request_percentage', 12.5) });
  const [[key = '', found] = []] = two.clientQuotas;
  expect(subjectOf(paths.clientQuota(key))).toEqual({ kind: 'client-quota', key });
  expect(found?.entity).toEqual({ user: alice[0]?.name });
  expect([...(found?.limits ?? [])]).toEqual([
    ['producer_byte_rate', 1_024],
    ['request_percentage', 12.5],
  ]);
  const remove = ['producer_byte_rate', 'request_percentage'].map((name) => ({ key: name, value: 0, remove: true }));
  expect(written(two, { entity: alice, ops: remove }).clientQuotas.size).toBe(0);
  expect(planAlterClientQuota(emptyImage, { entity: alice, ops: remove }, guard)).toEqual({ ok: true, multis: [] });
});

test('a name differs from the default, and every entity has a znode of its own', () => {
  const entities = [{ user: 'a' }, { user: null }, { 'client-id': 'a' }, { user: 'a', 'client-id': null }];
  const named = [{ user: '<default>' }, { user: 'a&client-id' }, { user: 'a', 'client-id': '' }];
  expect(new Set([...entities, ...named].map(quotaKey)).size).toBe(7);
});

test('an undecodable znode keeps its last quota', () => {
  const image = written(emptyImage, { entity: alice, ops: set('producer_byte_rate', 5) });
  const [key = ''] = image.clientQuotas.keys();
  const errors: Error[] = [];
  const node = { path: paths.clientQuota(key), data: Buffer.from('{"version":1,"entity":{}}'), stat: {} } as never;
  const next = applySnapshot(image, [node], 9, (error) => errors.push(error));
  expect(errors).toHaveLength(1);
  expect(next.clientQuotas).toEqual(image.clientQuotas);
});

test.each([
  [[], set('producer_byte_rate', 1), 'names no user'],
  [[{ type: 'group', name: 'a' }], set('producer_byte_rate', 1), "not to 'group'"],
  [[{ type: 'user', name: '' }], set('producer_byte_rate', 1), 'is empty'],
  [[...alice, ...alice], set('producer_byte_rate', 1), 'two names'],
  [[{ type: 'ip', name: 'logs.example.com' }], set('connection_creation_rate', 1), 'not an IP address'],
  [[{ type: 'ip', name: null }, ...alice], set('connection_creation_rate', 1), 'as well'],
  [alice, set('connection_creation_rate', 1), 'not a valid quota for users'],
  [alice, set('toString', 1), 'not a valid quota for users'],
  [alice, [...set('producer_byte_rate', 1), ...set('producer_byte_rate', 2)], 'twice'],
  [alice, set('producer_byte_rate', 0), 'above 0'],
  [alice, set('producer_byte_rate', Number.NaN), 'above 0'],
  [alice, set('request_percentage', Number.POSITIVE_INFINITY), 'above 0'],
  [alice, set('producer_byte_rate', 1.5), 'whole number'],
  [[{ type: 'user', name: 'ß'.repeat(400) }], set('producer_byte_rate', 1), 'too long'],
])('refuses %j', (entity, ops, message) => {
  const refused = planAlterClientQuota(emptyImage, { entity, ops }, guard);
  expect(refused).toMatchObject({ ok: false, error: 'INVALID_REQUEST', message: expect.stringContaining(message) });
});

test('the number of entities with quotas is limited', () => {
  const [entry] = written(emptyImage, { entity: alice, ops: set('producer_byte_rate', 5) }).clientQuotas.values();
  const clientQuotas = new Map(Array.from({ length: clientQuotasMax }, (_, i) => [`user=${i}`, entry as never]));
  const image = { ...emptyImage, clientQuotas };
  const planned = planAlterClientQuota(image, { entity: alice, ops: set('producer_byte_rate', 5) }, guard);
  expect(planned).toMatchObject({ ok: false, error: 'POLICY_VIOLATION' });
});

test('addresses are spelled as the network spells them', () => {
  expect(['10.0.0.7', '::ffff:10.0.0.7', '0:0::0001', 'FE80::1'].map(addressText)).toEqual([
    '10.0.0.7',
    '10.0.0.7',
    '::1',
    'fe80::1',
  ]);
  expect(['10.0.0', '010.0.0.7', '1.2.3.256', 'localhost', '::1]/x', 'a', ''].map(addressText)).toEqual(
    new Array(7).fill(undefined),
  );
});
