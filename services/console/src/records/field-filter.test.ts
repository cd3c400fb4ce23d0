import { expect, test } from 'vitest';
import { Decimal, parseJson } from '../formats/json.ts';
import { parseFieldFilter } from './field-filter.ts';

const json =
  '{"id":9007199254740993,"status":"Paid","note":null,"a.b":true,"이름":"나루","items":[{"n":2},{"n":10}],"to":{}}';
const value = { ...Object(parseJson(json)), price: new Decimal('12.50') };
const parts = {
  value,
  key: 184n,
  headers: [{ 'trace-id': 'x' }],
  partition: 1,
  offset: 7,
  timestamp: Date.UTC(2026, 0, 2),
};

test.each([
  ['status = Paid', 'status = paid'],
  ['value.status contains "AI"', 'value.to contains object'],
  ['id == 9007199254740993', 'id == 9007199254740992'],
  ['items.n > 9', 'items[0].n > 9'],
  ['price = 12.5', 'price < 9'],
  ['key>=184', 'key>184'],
  ['note = null and to != null', 'note > a or missing != 1'],
  ['value["a.b"] = true && 이름 = 나루', 'a.b exists'],
  ["headers.trace-id = 'x'", 'constructor exists or value.__proto__ exists'],
  ['timestamp > 2026-01-01T12:00Z', 'timestamp > "2026-01-03"'],
  ['offset = 7 or offset = 8 and partition = 0', '(offset = 7 or offset = 8) and partition = 0'],
  ['not missing exists', 'not (note exists)'],
])('%s matches, and %s does not', (...filters) => {
  expect(filters.map((filter) => parseFieldFilter(filter)((root) => parts[root]))).toEqual([true, false]);
});

test.each([
  ['process.exit(1)', 'contains or exists at character 13'],
  ['a = "x', 'a value at character 5'],
  ['a = 1 b = 2', "'and' or 'or'"],
  ['timestamp > soon', 'a time such as'],
  ['('.repeat(1_000), 'the name of a field'],
])('an invalid filter is explained (%#)', (filter, message) => {
  expect(() => parseFieldFilter(filter)).toThrow(message);
});
