import { expect, test } from 'vitest';
import type { Repair } from '../api/repairs.ts';
import { parseRepair, recordOf } from './repair-log.ts';

const asked: Repair = { topic: 't', id: 1, connector: 'shop', tables: ['public.orders'], start: [3], end: [5] };
const automatic: Repair = { ...asked, id: 2, isAutomatic: true, removalId: 0 };

test('an automatic repair lacks a field that 0.9.1 requires, and does not replace the repair of an operator', () => {
  for (const repair of [asked, automatic]) expect(parseRepair(recordOf(repair).value)).toEqual(repair);
  expect(recordOf(asked)).toEqual({ key: 't', value: JSON.stringify(asked) });
  expect(JSON.parse(recordOf(automatic).value)).not.toHaveProperty('start');
  expect(recordOf(automatic).key).not.toBe('t');
});
