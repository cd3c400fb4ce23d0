import type { Logger } from '@naru/observability';
import { controllerMethods, RpcError } from '@naru/rpc';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { type ControllerCall, ControllerForwarder, type ForwarderOptions } from './forwarder.ts';

/** Broker 1 is the controller, and fails every call. */
function failingController() {
  const sim = createSimulation({ seed: 1 });
  const { clock, timers } = sim.addNode('b2').runtime;
  const endpoints = [{ listener: 'PLAINTEXT', protocol: 'PLAINTEXT', address: { host: 'b1', port: 9092 } }];
  const image = { controllerId: 1, brokers: new Map([[1, { id: 1, epoch: 5, endpoints }]]) };
  const publisher = { image } as unknown as ForwarderOptions['publisher'];
  let calls = 0;
  const channel = {
    call: async () => {
      calls++;
      throw new RpcError('unavailable', 'the connection was lost');
    },
  };
  const logger = { info: () => {} } as unknown as Logger;
  const forwarder = new ControllerForwarder({
    peers: { routeTo: async () => channel },
    publisher,
    controller: { term: undefined } as unknown as ForwarderOptions['controller'],
    timers,
    clock,
    logger,
  });
  return { sim, forwarder, clock, calls: () => calls };
}

test('a failed request is repeated until its deadline: another controller may serve it', async () => {
  const { sim, forwarder, clock, calls } = failingController();
  const call = { method: controllerMethods.createTopics, isNotController: () => false } as unknown as ControllerCall<
    unknown,
    unknown
  >;
  const forwarded = await sim.complete(forwarder.forward(call, {}, clock.monotonicMs() + 1_000));
  expect(forwarded).toEqual({ ok: false, reason: 'timeout' });
  expect(calls()).toBeGreaterThan(3);
});
