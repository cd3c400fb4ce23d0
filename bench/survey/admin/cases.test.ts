import { expect, test } from 'vitest';
import { adminMethods, cases } from './cases.ts';

test('every method of the admin has a case, and every case has a method', () => {
  expect(adminMethods).toEqual(expect.arrayContaining(['createTopics', 'rebalancer.plan']));
  expect(Object.keys(cases).sort()).toEqual(adminMethods.toSorted());
});
