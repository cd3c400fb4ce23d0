import { brokerMethods, createRpc, type RpcChannel } from '@naru/rpc';
import { createSimulation, type Simulation } from '@naru/runtime/simulated';
import { beforeEach, expect, test } from 'vitest';
import { entry } from '../../requests/unary-entry.ts';
import { RequestMetrics } from '../../traffic/request-metrics.ts';
import { RequestBudget } from '../limits/request-budget.ts';
import { unaryServices } from './grpc-services.ts';

const address = { host: 'b1', port: 9092 };
const large = 65_536;

let sim: Simulation;
let budget: RequestBudget;
let channel: RpcChannel;
/** Resolvers of the calls that are running. */
let running: (() => void)[];

/** A broker with room for two large calls, whose producers have exceeded the budget. */
beforeEach(async () => {
  sim = createSimulation({ seed: 1 });
  budget = new RequestBudget(2 * large);
  budget.take(100 * large, { pause: () => {}, resume: () => {} });
  running = [];
  const answered = <Answer>(answer: Answer): Promise<Answer> =>
    new Promise((resolve) => running.push(() => resolve(answer)));
  const entries = [
    entry(brokerMethods.metadata, () => answered({ clusterId: 'c', controllerId: 1, brokers: [], topics: [] }), large),
    entry(brokerMethods.listOffsets, () => ({ partitions: [] }), 4_096),
  ];
  const [server, client] = [createRpc(sim.addNode('b1').runtime), createRpc(sim.addNode('c').runtime)];
  const requests = new RequestMetrics({ monotonicMs: () => 0 });
  await sim.complete(server.serve(address, unaryServices(entries, { budget, requests, quotas: undefined })));
  channel = await sim.complete(client.connect(address));
});

const metadata = (timeoutMs = 10_000): Promise<unknown> =>
  channel.call(brokerMethods.metadata, { topics: [], allTopics: true }, { timeoutMs }).catch((error: unknown) => error);

test('a broker whose budget is exhausted by produce requests responds to calls', async () => {
  const call = metadata();
  await sim.runFor(100);
  running[0]?.();
  expect(await sim.complete(call)).toMatchObject({ clusterId: 'c' });
});

test('large calls beyond the budget are queued, small calls are admitted, and cancelled calls leave the queue', async () => {
  const calls = [metadata(), metadata(), metadata(1_000), metadata()];
  await sim.runFor(100);
  expect([running.length, budget.calls.bytes]).toEqual([2, 2 * large]);
  const small = channel.call(brokerMethods.listOffsets, { isolationLevel: 0, partitions: [] });
  expect(await sim.complete(small)).toEqual({ partitions: [] });
  expect(await sim.complete(calls[2] as Promise<unknown>)).toMatchObject({ code: 'deadline-exceeded' });
  await sim.runFor(100);
  running[0]?.();
  await sim.runFor(100);
  expect(running).toHaveLength(3);
  for (const answer of running) answer();
  for (const i of [0, 1, 3]) expect(await sim.complete(calls[i] as Promise<unknown>)).toMatchObject({ clusterId: 'c' });
  expect(budget.calls.bytes).toBe(0);
});

test('calls beyond the limit of waiting ones fail with "unavailable", which clients retry', async () => {
  // Adding thousands of listeners to one signal takes quadratic time.
  const never = () => new AbortController().signal;
  const runs: Promise<unknown>[] = [];
  for (let i = 0; i < 10_002; i++) {
    const answer = (): Promise<number> => new Promise((resolve) => running.push(() => resolve(i)));
    runs.push(budget.calls.run(large, never, answer));
  }
  await expect(budget.calls.run(large, never, () => 0)).rejects.toMatchObject({ code: 'unavailable' });
  while (running.length > 0) {
    for (const answer of running.splice(0)) answer();
    await new Promise(setImmediate);
  }
  expect((await Promise.all(runs)).length).toBe(10_002);
  expect(budget.calls.bytes).toBe(0);
});
