import { expect, test } from 'vitest';
import { ConnectError } from '../../api/errors.ts';
import type { Capture } from './capture.ts';
import { TableState } from './table-state.ts';

function stateWith(offset?: unknown) {
  const capture = { config: { 'topic.prefix': 'shop' }, offsets: { get: () => offset }, repairs: { routeOf: String } };
  return new TableState(capture as unknown as Capture, 'public.orders', 1, new Set());
}

test('a table continues with what its offset has stored', () => {
  const memory = { id: 16_384, topic: 'shop.public.orders', lsn: 7 };
  const first = stateWith();
  first.remember(memory);
  const second = stateWith(first.position.offset);
  expect(second.restore()).toBe(true);
  expect(second.memory).toEqual(memory);
});

test.each(['{"id":1', 'null', '{"id":1,"lsn":7}'])('an offset with the memory %s is refused', (text) => {
  const restore = () => stateWith({ __memory: text }).restore();
  expect(restore).toThrow(ConnectError);
  expect(restore).toThrow('the offset of the table public.orders');
});
