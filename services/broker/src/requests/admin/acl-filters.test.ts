import type { broker } from '@naru/rpc';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { patternKey, type ResourceAcls } from '../../metadata/acl.ts';
import { SharedMap } from '../../metadata/shared-map.ts';
import { AclFilters } from './acl-filters.ts';

const fields = {
  resourceType: fc.constantFrom('topic', 'group'),
  resourceName: fc.constantFrom('*', '*a', 'a', 'ab', 'abc', 'b'),
  patternType: fc.constantFrom('literal', 'prefixed'),
  principal: fc.constantFrom('User:a', 'User:*'),
  host: fc.constantFrom('*', '10.0.0.1'),
  operation: fc.constantFrom('read', 'all'),
  permission: fc.constantFrom('allow', 'deny'),
};
const anyFilter: fc.Arbitrary<broker.AclFilter> = fc.record(
  Object.fromEntries(
    Object.entries({ ...fields, patternType: fc.constantFrom('literal', 'prefixed', 'match') }).map(([name, value]) => [
      name,
      fc.option<string, undefined>(value, { nil: undefined, freq: 2 }),
    ]),
  ),
);

/** Kafka's rule (KIP-290), for one filter and one ACL. */
function selects(filter: broker.AclFilter, acl: broker.Acl): boolean {
  if (filter.patternType !== 'match')
    return Object.entries(acl).every(([name, value]) => (filter[name as keyof broker.Acl] ?? value) === value);
  const name = filter.resourceName ?? acl.resourceName;
  const applies =
    acl.patternType === 'prefixed' ? name.startsWith(acl.resourceName) : [name, '*'].includes(acl.resourceName);
  return applies && selects({ ...filter, patternType: undefined, resourceName: undefined }, acl);
}

test('the index finds the same filters as a comparison with each', () => {
  const property = fc.property(fc.array(anyFilter, { maxLength: 40, size: 'max' }), fc.record(fields), (list, acl) => {
    const filters = new AclFilters();
    const nodes = list.map((filter) => filters.add(filter));
    const pattern = { type: acl.resourceType, name: acl.resourceName, patternType: acl.patternType };
    const found = [...filters.matching(pattern, acl)];
    const times = nodes.map((node) => found.filter((one) => one === node).length);
    expect(times).toEqual(list.map((filter) => Number(selects(filter, acl))));
    const stored = { pattern, entries: [acl], czxid: 0, version: 0 };
    const acls = SharedMap.empty<ResourceAcls>().with(new Map([[patternKey(pattern), stored]]));
    if (found.length > 0) expect([...filters.keysIn(acls)]).toContain(patternKey(pattern));
  });
  fc.assert(property, { numRuns: 500 });
});

test('filters with exact names are look-ups', () => {
  const filters = new AclFilters();
  filters.add({ resourceType: 'topic', resourceName: 'a' });
  expect([...filters.keysIn(SharedMap.empty())].sort()).toEqual(['topic:literal:a', 'topic:prefixed:a']);
});
