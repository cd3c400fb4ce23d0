import { type Admin, type Client, KafkaError, type RebalanceGoal } from '@naru/client';
import { sleep } from '@naru/runtime';
import type { RunLog } from './run-log.ts';
import type { World } from './world.ts';

const pauseMs = 300;

/** An operator who adds and removes brokers, one step at a time, and repeats each step until it succeeds. */
export class Resizing {
  readonly #world: World;
  readonly #client: Client;
  readonly #runLog: RunLog;
  #steps: Promise<void> = Promise.resolve();
  #stepsCount = 0;
  #lastId: number;
  failure: unknown;

  constructor(world: World, client: Client, runLog: RunLog) {
    this.#world = world;
    this.#client = client;
    this.#runLog = runLog;
    this.#lastId = world.parameters.brokers;
  }

  get isIdle(): boolean {
    return this.#stepsCount === 0;
  }

  addBroker(): string {
    const host = `b${++this.#lastId}`;
    this.#world.addMachine(host);
    this.#world.setDeployed(host, true);
    return host;
  }

  rebalance(throttle: number): void {
    this.#enqueue((admin) => this.#move(admin, { kind: 'rebalance' }, throttle));
  }

  /**
   * Drains, stops and unregisters the broker. The cluster keeps at least its initial size. `abandon` is called once
   * instead of the stop, and returns whether it has taken the broker out of service. Its argument tells whether the
   * broker is still abandoned, because after an error the operator restarts the broker, and then stops it.
   */
  removeBroker(id: number, throttle: number, abandon = (_isAbandoned: () => boolean): boolean => false): void {
    const world = this.#world;
    let [attempts, isRestarted] = [0, false];
    this.#enqueue(async (admin) => {
      if (!world.brokerIds.includes(id)) return;
      if (world.brokerIds.length <= world.parameters.brokers) this.addBroker();
      await this.#move(admin, { kind: 'drain', brokers: [id] }, throttle);
      const stops = attempts++ > 0 || !abandon(() => !isRestarted);
      if (stops) world.setDeployed(`b${id}`, false);
      for (; world.control.isRegistered(id) && !world.brokerIds.includes(id); await this.#pause()) {
        // An undone replacement gives the name back to a machine on which the broker still runs.
        if (stops && world.node(`b${id}`).alive) world.kill(`b${id}`);
      }
      try {
        await admin.unregisterBroker(id);
        // This plan is refused if the stopped broker has a replica.
        await admin.rebalancer.plan({ kind: 'rebalance' });
      } catch (error) {
        // Another administrator may have moved a replica to the broker after the drain.
        isRestarted = true;
        world.setDeployed(`b${id}`, true);
        throw error;
      }
    });
  }

  async #move({ rebalancer }: Admin, goal: RebalanceGoal, throttle: number): Promise<void> {
    await rebalancer.wait();
    await rebalancer.start(await rebalancer.plan(goal), { throttle });
    this.#runLog.write('admin', `${goal.kind}: ${JSON.stringify(await rebalancer.wait())}`);
  }

  #enqueue(step: (admin: Admin) => Promise<void>): void {
    this.#stepsCount++;
    this.#steps = this.#steps
      .then(() => this.#repeat(step))
      .catch((error: unknown) => {
        this.failure ??= error;
      })
      .finally(() => this.#stepsCount--);
  }

  async #repeat(step: (admin: Admin) => Promise<void>): Promise<void> {
    const admin = this.#client.admin({ 'default.api.timeout.ms': 5_000, 'request.timeout.ms': 2_000 });
    for (; ; await this.#pause()) {
      try {
        await step(admin);
        return await admin.close();
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        this.#runLog.write('admin', `resizing: ${error.message}`);
      }
    }
  }

  #pause(): Promise<void> {
    return sleep(this.#world.node('admin').runtime.timers, pauseMs);
  }
}
