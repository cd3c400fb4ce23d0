import { expect, test } from 'vitest';
import { History } from '../swarm/history.ts';
import type { World } from '../swarm/world.ts';
import { ClientChecker } from './client.ts';
import type { Truth } from './truth.ts';

/** Offset 4 was acknowledged at 100 ms, and offset 5 at 200 ms. */
function withTwoAcks(): History {
  const world = { sim: { nowMs: 300 }, parameters: { producers: [] }, control: { topicIdOf: () => 'id' } };
  const truth = { of: () => ({ highWatermark: 6 }) };
  const history = new History();
  new ClientChecker(world as unknown as World, history, truth as unknown as Truth);
  history.acked(history.begin(1, 'orders', 0, 10, 0), 4, 100);
  history.acked(history.begin(1, 'orders', 0, 10, 0), 5, 200);
  return history;
}

test('C14: the latest offset is above every record that was acknowledged before the request', () => {
  const answer = (offset: number, askedMs: number) => () =>
    withTwoAcks().latestOffset('admin', 'orders', 0, offset, askedMs);
  expect(answer(5, 250)).toThrow('C14');
  expect(answer(4, 150)).toThrow('C14');
  expect(answer(5, 150)).not.toThrow();
  expect(answer(6, 250)).not.toThrow();
});
