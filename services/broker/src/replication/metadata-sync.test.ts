// Row 65: which metadata requests a caller may rely on. `simulation/replication/replaced-leaders.test.ts` tests
// complete brokers.
import { RpcError } from '@naru/rpc';
import { beforeEach, expect, test } from 'vitest';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { MetadataSync } from './metadata-sync.ts';
import type { PeerChannels } from './peer-channels.ts';
import { ReplicaWorld } from './testing/replica-world.ts';

const [running, dead, older, frozen] = [2, 3, 4, 5];

let world: ReplicaWorld;
let sync: MetadataSync;
/** Each function completes one read from the coordinators. */
let reads: ((hasSession: boolean) => void)[];
let asked: number[];
let results: Record<string, boolean>;

beforeEach(() => {
  world = new ReplicaWorld(1);
  [reads, asked, results] = [[], [], {}];
  const call = async (brokerId: number) => {
    asked.push(brokerId);
    if (brokerId === dead) throw new RpcError('unavailable', 'dead');
    if (brokerId === older) throw new RpcError('unimplemented', 'AwaitMetadata');
    if (brokerId === frozen) await new Promise(() => {});
    return { zxid: 1 };
  };
  sync = new MetadataSync({
    membership: { isConnected: true, catchUp: () => new Promise((resolve) => reads.push(resolve)) },
    publisher: { waitFor: async () => {} } as unknown as MetadataPublisher,
    peers: { call } as unknown as PeerChannels,
    timers: world.node.runtime.timers,
    turnEnd: world.turnEnd,
  });
});

function call(name: string, brokerIds: number[]): void {
  void sync.catchUpWith(brokerIds).then((result) => {
    results[name] = result;
  });
}

async function completeRead(index: number, hasSession = true): Promise<void> {
  reads[index]?.(hasSession);
  await world.simulation.runFor(1);
}

test('callers of one turn share their queries, and healthy brokers need no read', async () => {
  call('a', [running]);
  call('b', [running]);
  await world.simulation.runFor(1);
  call('late', [running]);
  await world.simulation.runFor(100);
  expect([results, asked, reads.length]).toEqual([{ a: true, b: true, late: true }, [running, running], 0]);
});

test('a dead broker makes the callers share a read at once, and a later one receives the next', async () => {
  call('a', [dead]);
  call('b', [running, dead]);
  await world.simulation.runFor(1);
  call('late', [dead]);
  await completeRead(0);
  expect(results).toEqual({ a: true, b: true });
  await completeRead(1);
  expect([results.late, reads.length]).toEqual([true, 2]);
});

test('a frozen broker delays only the first round', async () => {
  call('first', [frozen]);
  await world.simulation.runFor(60);
  await completeRead(0);
  call('second', [frozen]);
  await world.simulation.runFor(1);
  await completeRead(1);
  expect([results, asked]).toEqual([{ first: true, second: true }, [frozen]]);
});

test('a read comes first for many brokers, and for a caller that can do without some', async () => {
  call('many', [10, 11, 12, 13, 14, 15, 16]);
  await world.simulation.runFor(1);
  await completeRead(0);
  const some = sync.catchUpWith([running], async () => true);
  await world.simulation.runFor(1);
  await completeRead(1);
  expect([results.many, await some, asked]).toEqual([true, true, []]);
});

test('without the coordinators a caller depends only on its own brokers, and reads do not pile up', async () => {
  call('a', [running]);
  call('b', [running, dead]);
  await world.simulation.runFor(100);
  expect(results).toEqual({ a: true });
  await world.simulation.runFor(1_000);
  call('c', [running]);
  call('d', [dead]);
  await world.simulation.runFor(5);
  expect([results, reads.length]).toEqual([{ a: true, b: false, c: true }, 1]);
});

test('a slow read does not count for a round that started after it', async () => {
  call('a', [frozen]);
  await world.simulation.runFor(1_100);
  call('late', [dead]);
  await world.simulation.runFor(1);
  await completeRead(0);
  expect(results).toEqual({ a: false });
  await completeRead(1);
  expect(results.late).toBe(true);
});

test('beside a broker of a release that cannot be asked, only the coordinators confirm', async () => {
  call('without them', [running, older]);
  await world.simulation.runFor(1_100);
  await completeRead(0);
  call('with them', [running, older]);
  await world.simulation.runFor(100);
  await completeRead(1);
  expect(results).toEqual({ 'without them': false, 'with them': true });
});

test('an expired session confirms nothing', async () => {
  call('a', [dead]);
  await world.simulation.runFor(1);
  await completeRead(0, false);
  await world.simulation.runFor(1_000);
  expect(results).toEqual({ a: false });
});

test('close completes all callers and sends no further request', async () => {
  call('asking', [frozen]);
  await world.simulation.runFor(1);
  call('waiting', [running]);
  sync.close();
  call('after', [running]);
  await world.simulation.runFor(100);
  expect([results, asked]).toEqual([{ asking: false, waiting: false, after: false }, [frozen]]);
});
