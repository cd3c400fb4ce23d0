import { RpcError } from '@naru/rpc';
import { expect, test } from 'vitest';
import { CoordinatorReach, reasonOf } from './reach.ts';

test('without a response the text names the addresses and the system’s reasons', () => {
  const reach = new CoordinatorReach();
  expect(reach.trouble).toBeUndefined();
  reach.trying('a:1');
  expect(reach.trouble).toBe('cannot reach the coordinators a:1: no response yet; retrying');
  reach.failed(
    'a:1',
    'no-response',
    reasonOf(new RpcError('unavailable', 'cannot connect to a:1: connection refused (ECONNREFUSED)')),
  );
  reach.trying('b:1');
  reach.failed('b:1', 'no-response', 'connection refused');
  expect(reach.trouble).toBe('cannot reach the coordinators a:1, b:1: connection refused; retrying');
  reach.settled();
  expect(reach.trouble).toBeUndefined();
});

test('coordinators that respond without a leader lack a majority', () => {
  const reach = new CoordinatorReach();
  reach.trying('a:1');
  reach.failed('a:1', 'no-leader', 'does not know a leader');
  reach.trying('b:1');
  reach.failed('b:1', 'no-response', 'connection refused');
  expect(reach.trouble).toContain(
    'have no leader, which requires a running majority: a:1: does not know a leader; b:1: connection refused',
  );
});

test.each([
  [new RpcError('unimplemented', 'unknown method'), 'it is not a coordinator'],
  [new RpcError('unavailable', 'cannot connect to a:1: Protocol error'), 'does not use the protocol'],
])('another server responds: %s', (error, reason) => {
  expect(reasonOf(error)).toContain(reason);
});
