import { expect, test } from 'vitest';
import { ConnectError } from '../../api/errors.ts';
import type { Repair } from '../../api/repairs.ts';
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

const running: Repair = { topic: 't', id: 1, connector: 'shop', tables: ['public.orders'], start: [0] };

function restored(snapshot: unknown, condition: object): TableState {
  const state = stateWith({ snapshot, __memory: JSON.stringify({ id: 1, topic: 't', lsn: 7, ...condition }) });
  state.restore();
  return state;
}

test('every stored combination opens, and a repair leads from it to a complete table', () => {
  const conditions = { none: {}, due: { repair: 'due' }, running: { repair: running } };
  for (const snapshot of ['initial', 'new', 'requested', 'done', true])
    for (const [repair, condition] of Object.entries(conditions)) {
      const state = restored(snapshot, condition);
      expect([state.snapshot, state.repair]).toEqual([snapshot === true ? 'requested' : snapshot, repair]);
      state.requestRepair();
      state.beginRepair(running);
      state.completeSnapshot();
      state.endRepair();
      expect(state.position.offset).toMatchObject({ snapshot: 'done', __memory: '{"id":1,"topic":"t","lsn":7}' });
    }
});

test.each([
  ['outdated', { outdatedBy: 'x' }, 'values'],
  ['done', { staleBy: 'x' }, 'rows'],
])("a table that 0.9.1 has left %s with %j is repaired, but not as an operator's request", (snapshot, facts, cause) => {
  const state = restored(snapshot, facts);
  expect(state.snapshot).toBe('requested');
  expect(state.memory).toEqual({ id: 1, topic: 't', lsn: 7, repair: 'due', cause });
});

test.each([
  ['cancelSnapshot', running],
  ['endRepair', running],
  ['completeSnapshot', 'due'],
] as const)('%s cannot cut a repair short', (event, repair) => {
  const state = restored('requested', { repair });
  const { position } = state;
  expect(() => state[event]()).toThrow(`the event ${event} cannot change the table public.orders`);
  expect(state.position).toEqual(position);
});
