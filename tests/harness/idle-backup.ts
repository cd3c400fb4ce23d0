import { type Broker, createBroker, parseBrokerConfig } from '@naru/broker';
import { Client } from '@naru/client';
import { createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { type ObjectStore, objectStoreOf } from '@naru/runtime';
import { createSimulation, type SimulatedNode } from '@naru/runtime/simulated';

const url = 's3://backups';
export const roundsPerDay = 288;
/** Stands for the default of five minutes. */
const intervalMs = 500;
/** An estimate of what S3 sends for a listing, and for each key in addition to the key itself. */
const listingBytes = { response: 300, entry: 230 };
const keysPerListing = 1_000;

/** The default of `backup.scrub.interval.ms`. */
export const scrubDays = parseBrokerConfig(settingsOf(1))['backup.scrub.interval.ms'] / 86_400_000;

/** `records` is the part of `downloaded` that consists of batches. */
export type StoreUse = Record<
  'gets' | 'lists' | 'puts' | 'deletes' | 'downloaded' | 'records' | 'listed' | 'uploaded',
  number
>;

export interface IdleOptions {
  readonly partitions: number;
  readonly isTiered: boolean;
  readonly retainedPoints: number;
  /** The duration of a pass over the content. */
  readonly passDays?: number;
}

/** Three simulated brokers that have saved 600 kB of each partition. `use` counts what they ask of the store since. */
export async function idleBackup({ partitions, isTiered, retainedPoints, passDays = scrubDays }: IdleOptions) {
  const none: StoreUse = { gets: 0, lists: 0, puts: 0, deletes: 0, downloaded: 0, records: 0, listed: 0, uploaded: 0 };
  const use = { ...none };
  const sim = createSimulation({ seed: 1 });
  const quorum = { 'node.id': 1, 'data.dir': '/data', 'listen.host': 'c1', members: ['1@c1:2888:2181'] };
  await sim.complete(createCoordinator(sim.addNode('c1').runtime, parseCoordinatorConfig(quorum)));
  const nodes = [1, 2, 3].map((id) => sim.addNode(`b${id}`));
  const brokers = await sim.complete(
    Promise.all(nodes.map((node, index) => startBroker(node, index + 1, use, passDays))),
  );
  await sim.runFor(1_000);
  const bucket = sim.bucket(url);
  bucket.faults = { latencyMs: 0.2 };
  const client = new Client({ bootstrapServers: 'b1:9092', runtime: sim.addNode('client').runtime, logger: false });
  await sim.complete(client.admin().enableBackup({ url, intervalMs: 3_600_000 }));
  const configs = isTiered ? { 'remote.storage.enable': 'true', 'local.retention.ms': '0' } : {};
  await sim.complete(
    client
      .admin()
      .createTopics([{ name: 'idle', partitions, replicationFactor: 3, configs }])
      .orThrow(),
  );
  const producer = client.producer();
  for (let partition = 0; partition < partitions; partition++)
    await sim.complete(producer.send({ topic: 'idle', partition, value: Buffer.alloc(600_000) }));
  await sim.complete(client.admin().enableBackup({ intervalMs, retainedPoints }));
  await sim.complete(client.close());
  await sim.runFor(5_000);
  Object.assign(use, none);
  const state = () => brokers[0]?.publisher.image.backup;
  const runRounds = (count: number): Promise<void> => {
    const last = (state()?.endedRound ?? 0) + count;
    return sim.runUntil(
      () => (state()?.endedRound ?? 0) >= last && state()?.failures === 0,
      60_000 + 2 * count * intervalMs,
    );
  };
  const restartRunner = async (): Promise<void> => {
    const id = state()?.runnerId ?? 1;
    const node = nodes[id - 1] as SimulatedNode;
    await sim.complete((brokers[id - 1] as Broker).close({ controlled: true }));
    node.crash();
    node.restart();
    brokers[id - 1] = await sim.complete(startBroker(node, id, use, passDays));
    await sim.runUntil(() => state() !== undefined);
  };
  return { bucket, use, state, runRounds, restartRunner, savedBytes: 600_000 * partitions };
}

function settingsOf(id: number): Record<string, unknown> {
  const addresses = { listeners: `PLAINTEXT://b${id}:9092`, 'coordinator.connect': 'c1:2181' };
  return { 'broker.id': id, 'log.dirs': '/data', 'log.scrub.enable': false, ...addresses };
}

function startBroker({ runtime }: SimulatedNode, id: number, use: StoreUse, passDays: number): Promise<Broker> {
  const config = parseBrokerConfig({
    ...settingsOf(id),
    'backup.scrub.interval.ms': passDays * roundsPerDay * intervalMs,
  });
  return createBroker({ ...runtime, openObjectStore: (at) => counting(objectStoreOf(runtime, at), use) }, config);
}

function counting(store: ObjectStore, use: StoreUse): ObjectStore {
  return {
    url: store.url,
    prepare: () => store.prepare(),
    close: () => store.close(),
    get: async (key, range) => {
      use.gets++;
      const bytes = await store.get(key, range);
      use.downloaded += bytes.length;
      if (key.endsWith('.data') && !range?.start) use.records += bytes.length;
      return bytes;
    },
    put: (key, body) => {
      use.puts++;
      use.uploaded += body.length;
      return store.put(key, body);
    },
    delete: (key) => {
      use.deletes++;
      return store.delete(key);
    },
    // A caller that stops early still pays for its whole page.
    list: async function* (prefix, afterKey) {
      const all = await Array.fromAsync(store.list(prefix, afterKey));
      do {
        const page = all.splice(0, keysPerListing);
        use.lists++;
        use.listed += page.reduce((sum, { key }) => sum + key.length + listingBytes.entry, listingBytes.response);
        yield* page;
      } while (all.length > 0);
    },
  };
}
