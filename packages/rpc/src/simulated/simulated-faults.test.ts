import { createSimulation, type Simulation } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { Pair, produceRequest, produceResponse } from '../contracts/transport-world.ts';

function pairIn(simulation: Simulation): Pair {
  return new Pair({
    server: simulation.addNode('server').runtime,
    client: simulation.addNode('client').runtime,
    address: { host: 'server', port: 9_092 },
    run: (task) => simulation.complete(task()),
    close: async () => {},
  });
}

describe('the simulated transport under faults', () => {
  test('keepalive detects a silent network partition on both sides within three intervals', async () => {
    const simulation = createSimulation({ seed: 7 });
    const pair = pairIn(simulation);
    await simulation.complete(pair.start({ keepaliveMs: 1_000 }));
    const { recorder } = pair.open();
    await simulation.complete(pair.accepted(1));
    // An idle but healthy connection stays open.
    await simulation.runFor(20_000);
    expect(recorder.closes).toEqual([]);
    simulation.network.cut('client', 'server');
    const cutAt = simulation.nowMs;
    expect(await simulation.complete(recorder.closed())).toMatchObject({ code: 'unavailable' });
    const [server] = pair.recorders;
    await simulation.runUntil(() => server?.closes.length === 1);
    expect(server?.closes).toMatchObject([{ code: 'unavailable' }]);
    expect(simulation.nowMs - cutAt).toBeLessThanOrEqual(3_001);
    expect(pair.channel.closed).toBe(true);
  });

  test('a connection survives a message that delays its pings for six intervals', async () => {
    const simulation = createSimulation({ seed: 7 });
    const pair = pairIn(simulation);
    pair.onStream = (accepted, recorder) => {
      recorder.onEach = (message) => accepted.send(produceResponse(message.correlationId));
    };
    await simulation.complete(pair.start());
    simulation.network.narrow(['client'], ['server'], 3_000);
    const { stream, recorder } = pair.open();
    stream.send(produceRequest(1, Buffer.alloc(180_000)));
    await simulation.complete(recorder.received(1), 61_000);
    expect(recorder.closes).toEqual([]);
  });

  test('after a crash of the server each stream ends once with "unavailable", and new connections fail', async () => {
    const simulation = createSimulation({ seed: 8 });
    const pair = pairIn(simulation);
    await simulation.complete(pair.start());
    const opened = [pair.open(), pair.open()];
    await simulation.complete(pair.accepted(2));
    simulation.nodes[0]?.crash();
    for (const { recorder } of opened) {
      expect(await simulation.complete(recorder.closed())).toMatchObject({ code: 'unavailable' });
      expect(recorder.closes).toHaveLength(1);
    }
    await expect(
      simulation.complete(pair.clientRpc.connect({ host: 'server', port: 9_092 }, { timeoutMs: 100 })),
    ).rejects.toMatchObject({ code: 'unavailable', message: expect.stringContaining('server:9092') });
  });

  test('the same seed gives the same run', async () => {
    const run = async (seed: number): Promise<string> => {
      const simulation = createSimulation({ seed });
      const pair = pairIn(simulation);
      pair.onStream = (accepted, recorder) => {
        recorder.onEach = (message) => accepted.send(produceResponse(message.correlationId));
      };
      await simulation.complete(pair.start());
      const { stream, recorder } = pair.open();
      for (let id = 1; id <= 200; id += 1) stream.send(produceRequest(id, Buffer.alloc(20_000, id)));
      await simulation.complete(recorder.received(200));
      await simulation.complete(pair.stop());
      return simulation.traceHash;
    };
    expect(await run(1)).toBe(await run(1));
    expect(await run(1)).not.toBe(await run(2));
  });
});
