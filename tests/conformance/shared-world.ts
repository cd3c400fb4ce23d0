import { Client } from '@naru/client';
import { type LocalCluster, startLocalCluster } from '../harness/local-cluster.ts';
import type { World } from './suite.ts';

/** The cluster that most suites share. It is started for the first suite that needs it. */
export class SharedWorld implements AsyncDisposable {
  #cluster: LocalCluster | undefined;
  #world: World | undefined;

  async get(): Promise<World> {
    if (this.#world !== undefined) return this.#world;
    // Many groups are created here. The default of 3 s is for members that start one after the other.
    const cluster = await startLocalCluster({ brokerSettings: { 'group.initial.rebalance.delay.ms': '500' } });
    this.#cluster = cluster;
    const sdk = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
    this.#world = { sdk, servers: cluster.bootstrapServers, dataDirectory: cluster.dataDirectory };
    return this.#world;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#world?.sdk.close();
    await this.#cluster?.[Symbol.asyncDispose]();
  }
}
