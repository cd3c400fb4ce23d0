import { apis } from '@naru/kafka-protocol';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { Throttles } from './throttles.ts';

function setUp() {
  const simulation = createSimulation({ seed: 1 });
  return { simulation, throttles: new Throttles(simulation.addNode('client').runtime, { host: 'b1', port: 9092 }) };
}

test.each([
  [apis.produce, 5],
  [apis.fetch, 7],
  [apis.metadata, 5],
  [apis.heartbeat, 1],
])('the client does not wait again if the broker has delayed the response: $name', (api, lastOldVersion) => {
  const { throttles } = setUp();
  throttles.record(api, lastOldVersion, { throttleTimeMs: 500 });
  expect(throttles.of(api)).toBeUndefined();
  throttles.record(api, lastOldVersion + 1, { throttleTimeMs: 500 });
  expect(throttles.of(api)).toBeDefined();
});

test('a throttle delays only the requests that count against its quota, until it ends', async () => {
  const { simulation, throttles } = setUp();
  throttles.record(apis.produce, 9, { throttleTimeMs: 5_000 });
  expect([throttles.of(apis.metadata), throttles.of(apis.fetch)]).toEqual([undefined, undefined]);
  throttles.record(apis.describeAcls, 3, { throttleTimeMs: 1_000 });
  expect(throttles.of(apis.fetch)?.reason).toContain('(request_percentage)');
  expect(throttles.of(apis.produce)?.reason).toContain('producer_byte_rate');
  await simulation.runFor(5_001);
  expect(throttles.of(apis.produce)).toBeUndefined();
});
