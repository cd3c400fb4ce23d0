import { Client } from '@naru/client';
import { openSession } from '@naru/coordinator-client';
import type { Disk } from '@naru/runtime';
import { noLeader } from '../../../services/broker/src/metadata/partition-state.ts';
import {
  decodePartitionState,
  encodePartitionState,
} from '../../../services/broker/src/metadata/partition-state-codec.ts';
import { paths } from '../../../services/broker/src/metadata/znode-paths.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll } from '../workload.ts';

export const topic = 'events';

/**
 * A stopped cluster in which the disk of the preferred leader has been replaced by a copy from before the last records.
 * The copy is consistent, so the broker cannot detect the loss.
 */
export class OlderCopy {
  readonly acknowledged: string[] = [];
  readonly cluster: SimulatedCluster;
  readonly client: Client;
  faulty = -1;

  private constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
    const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`).join(',');
    this.client = new Client({ bootstrapServers, runtime: cluster.client.runtime });
  }

  static async prepare(stop: 'stopped' | 'killed'): Promise<OlderCopy> {
    const scenario = new OlderCopy(await SimulatedCluster.start({ seed: 66 }));
    const { cluster } = scenario;
    await cluster.createTopic(topic, 1, 3, { 'min.insync.replicas': '2' });
    scenario.faulty = await cluster.untilLed(topic, 0);
    await scenario.write('old', 10);
    const node = cluster.node(`b${scenario.faulty}`);
    const copy = await cluster.sim.complete(filesBelow(node.runtime.disk, '/data'));
    await scenario.write('new', 10);
    if (stop === 'stopped') {
      // Lets the followers learn the high watermark. Killed followers have neither learned nor saved it.
      await cluster.sim.runFor(1_000);
      await cluster.sim.complete(Promise.all(cluster.brokerIds.map((id) => cluster.closeBroker(id))));
    }
    for (const id of cluster.brokerIds) cluster.crashBroker(id);
    node.restart();
    await cluster.sim.complete(restore(node.runtime.disk, copy));
    node.crash();
    await cluster.sim.runFor(10_000);
    return scenario;
  }

  get intact(): readonly number[] {
    return this.cluster.brokerIds.filter((id) => id !== this.faulty);
  }

  async write(prefix: string, count: number): Promise<void> {
    const values = Array.from({ length: count }, (_, i) => `${prefix}-${i}`);
    const producer = this.client.producer();
    await this.cluster.sim.complete(producer.sendMany(values.map((value) => ({ topic, value }))));
    await this.cluster.sim.complete(producer.close());
    this.acknowledged.push(...values);
  }

  /** Starts the brokers one after another, leaving enough time for each to be elected before the next starts. */
  async start(brokerIds: readonly number[]): Promise<void> {
    for (const id of brokerIds) {
      await this.cluster.restartBroker(id);
      await this.cluster.sim.runFor(3_000);
    }
  }

  /** Writes the partition state that is left when all other replicas have lagged, with `min.insync.replicas=1`. */
  async onlyMember(brokerId: number): Promise<void> {
    const { sim, client } = this.cluster;
    const servers = this.cluster.coordinatorIds.map((id) => `c${id}:2181`);
    const session = await sim.complete(openSession(client.runtime, { servers }));
    const path = paths.partitionState(topic, 0);
    const state = decodePartitionState(path, (await sim.complete(session.getData(path)))?.data ?? new Uint8Array());
    const isr = [...state.isr, ...state.elr].filter((member) => member.brokerId === brokerId);
    const data = encodePartitionState({ ...state, leader: noLeader, isr, elr: [] });
    await sim.complete(session.write([{ kind: 'set-data', path, data }]));
    await sim.complete(session.close());
  }

  async values(): Promise<readonly string[]> {
    return [...(await this.cluster.sim.complete(readAll(this.cluster, topic, 0))).values()];
  }

  /** The content of the quarantined directories of a broker. */
  async quarantined(brokerId: number): Promise<string> {
    const files = await this.cluster.sim.complete(filesBelow(this.cluster.node(`b${brokerId}`).runtime.disk, '/data'));
    const stray = [...files].filter(([path]) => path.includes('-stray/'));
    return Buffer.concat(stray.map(([, bytes]) => bytes)).toString('latin1');
  }
}

async function filesBelow(disk: Disk, directory: string): Promise<Map<string, Uint8Array>> {
  const files = new Map<string, Uint8Array>();
  for (const name of await disk.list(directory)) {
    const path = `${directory}/${name}`;
    if ((await disk.stat(path))?.kind === 'file') files.set(path, Uint8Array.from(await disk.readFile(path)));
    else for (const [below, bytes] of await filesBelow(disk, path)) files.set(below, bytes);
  }
  return files;
}

async function restore(disk: Disk, files: ReadonlyMap<string, Uint8Array>): Promise<void> {
  await disk.remove('/data');
  for (const [path, bytes] of files) {
    await disk.makeDirectory(path.slice(0, path.lastIndexOf('/')));
    await disk.replaceFile(path, bytes);
  }
}
