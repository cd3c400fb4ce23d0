import { expect, test } from 'vitest';
import { applyChanges } from '../../metadata/metadata-builder.ts';
import { emptyImage } from '../../metadata/metadata-image.ts';
import { paths, subjectOf } from '../../metadata/znode-paths.ts';
import { planAlterResourceConfig, resourceConfigsMax } from './resource-config-change.ts';

const guard = { controllerEpoch: 1, controllerEpochVersion: 1 } as never;
const key = 'group:orders/eu 100%';
const path = paths.resourceConfig(key);
const set = { set: new Map([['consumer.session.timeout.ms', '50000']]), remove: [] };

test('the settings of a group are written, read, changed, and deleted with the last of them', () => {
  expect(subjectOf(path)).toEqual({ kind: 'resource-config', key });
  const created = planAlterResourceConfig(emptyImage, key, set, guard);
  const [, write] = (created.ok && created.multis[0]) || [];
  expect(write).toMatchObject({ kind: 'create', path });
  const node = { path, data: (write as { data: Uint8Array }).data, stat: { version: 0 } } as never;
  const fail = (error: Error) => {
    throw error;
  };
  const image = applyChanges(emptyImage, [{ kind: 'created', node } as never], 1, fail);
  expect(image.resourceConfigs).toEqual(new Map([[key, set.set]]));
  const removal = { set: new Map(), remove: [...set.set.keys()] };
  expect(planAlterResourceConfig(image, key, set, guard)).toMatchObject({ multis: [[{}, { kind: 'set-data' }]] });
  expect(planAlterResourceConfig(image, key, removal, guard)).toMatchObject({
    multis: [[{}, { kind: 'delete', path }]],
  });
  expect(applyChanges(image, [{ kind: 'deleted', path } as never], 2, fail).resourceConfigs.size).toBe(0);
  expect(planAlterResourceConfig(emptyImage, key, removal, guard)).toEqual({ ok: true, multis: [] });
});

test('a name that is too long for the tree is rejected', () => {
  const long = `group:${'ß'.repeat(200)}`;
  expect(planAlterResourceConfig(emptyImage, long, set, guard)).toMatchObject({ ok: false, error: 'INVALID_REQUEST' });
});

test('the number of resources with settings is limited', () => {
  const full = new Map(Array.from({ length: resourceConfigsMax }, (_, i) => [`group:${i}`, set.set]));
  const image = { ...emptyImage, resourceConfigs: full };
  expect(planAlterResourceConfig(image, key, set, guard)).toMatchObject({ ok: false, error: 'POLICY_VIOLATION' });
  expect(planAlterResourceConfig(image, 'group:7', set, guard)).toMatchObject({ ok: true });
});
