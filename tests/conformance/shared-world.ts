import { Client } from '@naru/client';
import { startLocalCluster } from '../harness/local-cluster.ts';
import type { World } from './suite.ts';

/** The cluster that most suites share. It is started for the first suite that needs it. */
export class SharedWorld implements AsyncDisposable {
  readonly #resources = new AsyncDisposableStack();
  #world: Promise<World> | undefined;

  get(): Promise<World> {
    this.#world ??= this.#start();
    return this.#world;
  }

  async #start(): Promise<World> {
    // Many groups are created here. The default of 3 s is for members that start one after the other.
    const cluster = await startLocalCluster({ brokerSettings: { 'group.initial.rebalance.delay.ms': '500' } });
    this.#resources.use(cluster);
    const sdk = this.#resources.use(new Client({ 'bootstrap.servers': cluster.bootstrapServers }));
    return { sdk, servers: cluster.bootstrapServers, dataDirectory: cluster.dataDirectory };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#resources.disposeAsync();
  }
}
