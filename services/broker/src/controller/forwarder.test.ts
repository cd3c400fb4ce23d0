import type { Logger } from '@naru/observability';
import { controllerMethods, RpcError } from '@naru/rpc';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { type AdminDependencies, forwardingError } from '../requests/admin/admin-dependencies.ts';
import { alterClientQuotas } from '../requests/admin/client-quotas.ts';
import { type ControllerCall, ControllerForwarder, type ForwarderOptions } from './forwarder.ts';

/** Broker 1 is the controller, and runs a release that rejects every method as unknown. */
function beforeUpgrade() {
  const sim = createSimulation({ seed: 1 });
  const { clock, timers, random } = sim.addNode('b2').runtime;
  const endpoints = [{ listener: 'PLAINTEXT', protocol: 'PLAINTEXT', address: { host: 'b1', port: 9092 } }];
  const image = { controllerId: 1, brokers: new Map([[1, { id: 1, epoch: 5, endpoints }]]) };
  const publisher = { image } as unknown as ForwarderOptions['publisher'];
  let calls = 0;
  const channel = {
    call: async () => {
      calls++;
      throw new RpcError('unimplemented', 'no such method');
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
  const deps: AdminDependencies = { publisher, forwarder, clock, random };
  return { sim, deps, calls: () => calls };
}

test('a controller of an earlier release: the change is rejected immediately, with the cause and the fix', async () => {
  const { sim, deps, calls } = beforeUpgrade();
  const alterations = [
    { entity: [{ type: 'user', name: 'alice' }], operations: [{ key: 'producer_byte_rate', value: 1, remove: false }] },
  ];
  const { results } = await sim.complete(alterClientQuotas(deps, { alterations, validateOnly: false }));
  expect(results).toEqual([
    {
      errorCode: 35,
      errorMessage:
        'Broker 1 is the controller, and its older release does not know this request. Nothing was changed. Upgrade broker 1, then retry the request.',
    },
  ]);
  expect(calls()).toBe(1);
});

test('a request that every release knows is repeated: another controller may serve it', async () => {
  const { sim, deps, calls } = beforeUpgrade();
  const call = { method: controllerMethods.createTopics, isNotController: () => false } as unknown as ControllerCall<
    unknown,
    unknown
  >;
  const forwarded = await sim.complete(deps.forwarder.forward(call, {}, deps.clock.monotonicMs() + 1_000));
  expect(forwarded).toEqual({ ok: false, reason: 'timeout' });
  expect(calls()).toBeGreaterThan(3);
  if (!forwarded.ok) expect(forwardingError(forwarded).error).toBe('REQUEST_TIMED_OUT');
});
