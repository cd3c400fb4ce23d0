import { describe, expect, test } from 'vitest';
import type { Connection } from '../network.ts';
import type { SimulatedNode } from './node.ts';
import { createSimulation, type Simulation } from './simulation.ts';

interface Pair {
  readonly simulation: Simulation;
  readonly a: SimulatedNode;
  readonly b: SimulatedNode;
  /** The end at a. */
  readonly connection: Connection;
  readonly accepted: Connection;
  /** Events of each end, in order. */
  readonly eventsOfA: string[];
  readonly eventsOfB: string[];
}

/** Connects a to b, which listens on port 1. */
async function connectPair(seed = 1): Promise<Pair> {
  const simulation = createSimulation({ seed });
  const [a, b] = [simulation.addNode('a'), simulation.addNode('b')];
  const [eventsOfA, eventsOfB]: [string[], string[]] = [[], []];
  let accepted: Connection | undefined;
  const onConnection = (connection: Connection): void => {
    accepted = connection;
    listenTo(connection, eventsOfB);
  };
  await simulation.complete(b.runtime.network.listen({ host: 'b', port: 1 }, onConnection));
  const connection = await simulation.complete(a.runtime.network.connect({ host: 'b', port: 1 }));
  listenTo(connection, eventsOfA);
  await simulation.runFor(10);
  return { simulation, a, b, connection, accepted: accepted as unknown as Connection, eventsOfA, eventsOfB };
}

function listenTo(connection: Connection, events: string[]): void {
  connection.handle({
    onData: (bytes) => events.push(Buffer.from(bytes).toString()),
    onClose: (error) => events.push(`closed: ${error?.code ?? 'ended'}`),
  });
}

const text = (value: string): Uint8Array[] => [Buffer.from(value)];

describe('a cut', () => {
  test('stalls both directions silently; after heal everything arrives in order', async () => {
    const { simulation, connection, accepted, eventsOfA, eventsOfB } = await connectPair();
    connection.write(text('under way'));
    simulation.network.cut('a', 'b');
    for (const word of ['1', '2', '3']) {
      connection.write(text(word));
      accepted.write(text(word));
      await simulation.runFor(1_000);
    }
    expect([eventsOfA, eventsOfB]).toEqual([[], []]);
    simulation.network.heal('a', 'b');
    connection.write(text('4'));
    await simulation.runFor(10);
    expect(eventsOfB.join('')).toBe('under way1234');
    expect(eventsOfA.join('')).toBe('123');
  });

  test('can be one-way: b receives data from a, but a receives none', async () => {
    const { simulation, connection, accepted, eventsOfA, eventsOfB } = await connectPair();
    simulation.network.cut('b', 'a', { oneWay: true });
    connection.write(text('to b'));
    accepted.write(text('to a'));
    await simulation.runFor(1_000);
    expect([eventsOfA.join(''), eventsOfB.join('')]).toEqual(['', 'to b']);
    simulation.network.healAll();
    await simulation.runFor(10);
    expect(eventsOfA.join('')).toBe('to a');
  });

  test('makes connecting time out', async () => {
    const { simulation, a } = await connectPair();
    simulation.network.isolate('b');
    const startMs = simulation.nowMs;
    const attempt = a.runtime.network.connect({ host: 'b', port: 1 }, { timeoutMs: 700 });
    await expect(simulation.complete(attempt)).rejects.toMatchObject({ code: 'timeout' });
    expect(simulation.nowMs - startMs).toBe(700);
  });

  test('also delays the reset after a crash', async () => {
    const { simulation, b, eventsOfA } = await connectPair();
    simulation.network.cut('a', 'b');
    b.crash();
    await simulation.runFor(60_000);
    expect(eventsOfA).toEqual([]);
    simulation.network.heal('a', 'b');
    await simulation.runFor(10);
    expect(eventsOfA).toEqual(['closed: reset']);
  });

  test('fills the writer’s buffers: write returns false, and the connection drains after heal', async () => {
    const { simulation, connection } = await connectPair();
    simulation.network.cut('a', 'b');
    let drained = false;
    connection.handle({ onData: () => {}, onClose: () => {}, onDrain: () => (drained = true) });
    let writes = 1;
    while (connection.write([new Uint8Array(65_536)])) writes++;
    await simulation.runFor(1_000);
    expect(writes).toBeLessThan(10);
    expect(drained).toBe(false);
    simulation.network.heal('a', 'b');
    await simulation.runFor(10);
    expect([drained, connection.pendingBytes]).toEqual([true, 0]);
  });
});

describe('other network faults', () => {
  test('a clogged link delays everything that is sent meanwhile', async () => {
    const { simulation, connection, eventsOfB } = await connectPair();
    simulation.network.clog('a', 'b', 500);
    connection.write(text('late'));
    await simulation.runFor(499);
    expect(eventsOfB).toEqual([]);
    await simulation.runFor(10);
    expect(eventsOfB.join('')).toBe('late');
  });

  test('a link can be made slow; delays are exponential above the minimum', async () => {
    const { simulation, connection, accepted, eventsOfA } = await connectPair();
    simulation.network.setDelay('a', 'b', { minMs: 20, meanMs: 50 });
    const trips: number[] = [];
    accepted.handle({ onData: (bytes) => accepted.write([bytes]), onClose: () => {} });
    for (let trip = 0; trip < 200; trip++) {
      const startMs = simulation.nowMs;
      eventsOfA.length = 0;
      connection.write(text('x'));
      await simulation.runUntil(() => eventsOfA.length > 0);
      trips.push(simulation.nowMs - startMs);
    }
    expect(Math.min(...trips)).toBeGreaterThanOrEqual(40);
    const meanMs = trips.reduce((sum, trip) => sum + trip, 0) / trips.length;
    expect(meanMs).toBeGreaterThan(85);
    expect(meanMs).toBeLessThan(115);
  });

  test('connections can be reset between two hosts', async () => {
    const { simulation, eventsOfA, eventsOfB } = await connectPair();
    expect(simulation.network.resetConnections('a', 'b')).toBe(1);
    await simulation.runFor(10);
    expect([eventsOfA, eventsOfB]).toEqual([['closed: reset'], ['closed: reset']]);
    expect(simulation.network.resetConnections('a')).toBe(0);
  });

  test('a stream has no message boundaries: one write may arrive in pieces', async () => {
    let pieces = 0;
    for (let seed = 0; seed < 60; seed++) {
      const { simulation, connection, eventsOfB } = await connectPair(seed);
      connection.write(text('abcdef'));
      await simulation.runFor(10);
      expect(eventsOfB.join('')).toBe('abcdef');
      if (eventsOfB.length > 1) pieces++;
    }
    expect(pieces).toBeGreaterThan(0);
  });

  test('a sender that modifies its bytes after write is revealed', async () => {
    const { simulation, connection, eventsOfB } = await connectPair();
    const bytes = Buffer.from('abc');
    connection.write([bytes]);
    bytes.fill(120);
    await simulation.runFor(10);
    expect(eventsOfB.join('')).toBe('xxx');
  });
});

describe('peers of a node that stops', () => {
  test('a crash resets its connections and frees its ports', async () => {
    const { simulation, a, b, connection, eventsOfA, eventsOfB } = await connectPair();
    b.crash();
    connection.write(text('too late'));
    await simulation.runFor(10);
    expect([eventsOfA, eventsOfB]).toEqual([['closed: reset'], []]);
    const refused = a.runtime.network.connect({ host: 'b', port: 1 });
    await expect(simulation.complete(refused)).rejects.toMatchObject({ code: 'refused' });
    const { network } = b.restart();
    await simulation.complete(network.listen({ host: 'b', port: 1 }, () => {}));
    await simulation.complete(a.runtime.network.connect({ host: 'b', port: 1 }));
  });

  test('a crash during a handshake gives the caller an error or a reset', async () => {
    const results = new Set<string>();
    for (let steps = 0; steps < 6; steps++) {
      const { simulation, a, b } = await connectPair();
      const events: string[] = [];
      const start = simulation.eventCount;
      const attempt = a.runtime.network.connect({ host: 'b', port: 1 }, { timeoutMs: 100 });
      attempt.then(
        (connection) => listenTo(connection, events),
        (error) => events.push(error.code),
      );
      await simulation.runUntil(() => simulation.eventCount >= start + steps, 50).catch(() => {});
      b.crash();
      await simulation.runFor(200);
      expect(events).toHaveLength(1);
      results.add(events[0] as string);
    }
    expect([...results].sort()).toEqual(['closed: reset', 'refused']);
  });

  test('a machine that silently loses power does not respond; after a restart it resets unknown connections', async () => {
    const { simulation, a, b, connection, eventsOfA } = await connectPair();
    b.losePower({ silent: true });
    connection.write(text('are you there?'));
    await simulation.runFor(60_000);
    expect(eventsOfA).toEqual([]);
    const attempt = a.runtime.network.connect({ host: 'b', port: 1 }, { timeoutMs: 500 });
    await expect(simulation.complete(attempt)).rejects.toMatchObject({ code: 'timeout' });
    b.restart();
    await simulation.runFor(10);
    expect(eventsOfA).toEqual(['closed: reset']);
  });

  test('after a crash and a silent power loss connections time out instead of being refused', async () => {
    const { simulation, a, b } = await connectPair();
    b.crash();
    b.losePower({ silent: true });
    const attempt = a.runtime.network.connect({ host: 'b', port: 1 }, { timeoutMs: 500 });
    await expect(simulation.complete(attempt)).rejects.toMatchObject({ code: 'timeout' });
  });

  test('an idle peer of such a machine detects the restart when it writes', async () => {
    const { simulation, b, connection, eventsOfA } = await connectPair();
    b.losePower({ silent: true });
    b.restart();
    await simulation.runFor(60_000);
    expect(eventsOfA).toEqual([]);
    connection.write(text('hello again'));
    await simulation.runFor(10);
    expect(eventsOfA).toEqual(['closed: reset']);
  });

  test('the system of a paused node still accepts connections; the node receives everything on resume', async () => {
    const { simulation, a, b, connection, eventsOfA, eventsOfB } = await connectPair();
    b.pause();
    connection.write(text('one'));
    await simulation.runFor(5_000);
    const second = await simulation.complete(a.runtime.network.connect({ host: 'b', port: 1 }));
    second.write(text('two'));
    await simulation.runFor(5_000);
    expect([eventsOfA, eventsOfB]).toEqual([[], []]);
    b.resume();
    await simulation.runFor(10);
    expect(eventsOfB.sort().join(' ')).toBe('one two');
  });
});

describe('a lossy link', () => {
  /** The distinct durations of many operations, in ascending order and without the usual delay. */
  async function durationsOf({ simulation }: Pair, operation: () => Promise<unknown>): Promise<number[]> {
    const durations = new Set<number>();
    for (let count = 0; count < 200; count++) {
      const startMs = simulation.nowMs;
      await operation();
      durations.add(100 * Math.floor((simulation.nowMs - startMs) / 100));
    }
    return [...durations].sort((x, y) => x - y);
  }

  test('retransmits data after 200 ms and a SYN after a second, and doubles these times', async () => {
    const pair = await connectPair();
    const { simulation, a, connection, eventsOfB } = pair;
    simulation.network.setLoss('a', 'b', 0.2, { oneWay: true });
    const send = (): Promise<void> => {
      connection.write(text('x'));
      return simulation.runUntil(() => eventsOfB.pop() !== undefined);
    };
    const connect = () => simulation.complete(a.runtime.network.connect({ host: 'b', port: 1 }, { timeoutMs: 60_000 }));
    expect((await durationsOf(pair, send)).slice(0, 3)).toEqual([0, 200, 600]);
    expect((await durationsOf(pair, connect)).slice(0, 3)).toEqual([0, 1_000, 3_000]);
  });

  test('holds the data that follows a lost packet', async () => {
    const { simulation, connection, eventsOfB } = await connectPair();
    simulation.network.setLoss('a', 'b', 0.99);
    connection.write(text('1'));
    simulation.network.setLoss('a', 'b', 0);
    await simulation.runFor(1);
    connection.write(text('2'));
    await simulation.runFor(190);
    expect(eventsOfB).toEqual([]);
    await simulation.runUntil(() => eventsOfB.join('') === '12', 1e9);
  });
});

test('a starved process runs only in its share of a period, and not at all while it is stopped', async () => {
  const { simulation, b, connection, eventsOfB } = await connectPair();
  const receivedAfter = async (ms: number): Promise<number> => {
    connection.write(text('x'));
    await simulation.runFor(ms);
    return eventsOfB.splice(0).length;
  };
  const end = b.starve(0.1, 500);
  expect([await receivedAfter(440), await receivedAfter(70), await receivedAfter(430)]).toEqual([0, 2, 0]);
  b.pause();
  expect(await receivedAfter(1_000)).toBe(0);
  b.resume();
  end();
  expect([await receivedAfter(100), await receivedAfter(10)]).toEqual([3, 1]);
});

test('a machine that gives up its name keeps its connections, its faults and its own address', async () => {
  const { simulation, a, b, connection, eventsOfB } = await connectPair();
  const connect = (host: string) => simulation.complete(a.runtime.network.connect({ host, port: 1 }));
  simulation.network.addAddress('b', 'first-machine');
  simulation.network.cut('a', 'b');
  simulation.exchangeNames(b, simulation.addNode('spare'));
  await expect(connect('b')).rejects.toMatchObject({ code: 'refused' });
  connection.write(text('x'));
  await simulation.runFor(100);
  expect([b.name, eventsOfB]).toEqual(['spare', []]);
  simulation.network.heal('a', 'spare');
  await connect('first-machine');
  expect(eventsOfB).toEqual(['x']);
});
