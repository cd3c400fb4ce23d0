import { BackupStore, type DataObject, type Manifest, type Point, unpack } from '@naru/broker/backup';
import { Client } from '@naru/client';
import { batchesOf, decodeRecords } from '@naru/record';
import { type backup, backupMethods } from '@naru/rpc';
import { objectStoreOf } from '@naru/runtime';
import { expect } from 'vitest';
import { type ClusterOptions, SimulatedCluster } from '../simulated-cluster.ts';

export const url = 's3://backups';
export const topic = 'events';

/** Three brokers and one partition. By default, the interval is so long that only the test asks for points. */
export async function backupWorld(topicConfig: Record<string, string> = {}, options: Partial<ClusterOptions> = {}) {
  const brokerConfig = { 'session.timeout.ms': 2_000, ...options.brokerConfig };
  const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, ...options, brokerConfig });
  const { sim } = cluster;
  const run = <Result>(promise: Promise<Result>): Promise<Result> => sim.complete(promise);
  await cluster.createTopic(topic, 1, cluster.brokerIds.length, topicConfig);
  await cluster.untilLed(topic, 0);
  const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`).join();
  const client = new Client({ bootstrapServers, runtime: cluster.client.runtime });
  const producer = client.producer();
  let sent = 0;
  /** The value of each record is its number. */
  const send = async (count: number, keys = count): Promise<void> => {
    for (let i = 0; i < count; i++) await run(producer.send({ topic, key: `k${i % keys}`, value: String(sent++) }));
  };
  const call = async (name: keyof typeof backupMethods, request: object = {}): Promise<backup.BackupResponse> => {
    const method = backupMethods[name] as typeof backupMethods.enableBackup;
    const channel = await run(cluster.rpc.connect(cluster.addressOf(cluster.brokers[0]?.id ?? 0)));
    const response = await run(channel.call(method, { ...method.request.decode(new Uint8Array()), ...request }));
    await run(channel.close());
    return response;
  };
  const state = () => cluster.brokers[0]?.publisher.image.backup ?? expect.unreachable();
  /** Makes a call that asks for a round, and waits for the end of that round. */
  const round = async (name: keyof typeof backupMethods = 'requestBackupPoint', request: object = {}) => {
    const { status, errorMessage } = await call(name, request);
    expect(errorMessage).toBe('');
    await sim.runUntil(() => state().endedRound >= (status?.requestedRound ?? 0), 200_000);
    return state();
  };
  const enable = (settings: Partial<backup.EnableBackupRequest> = {}) =>
    round('enableBackup', { url, objectBytes: 1_000, ...settings });
  const store = () => new BackupStore(objectStoreOf(cluster.client.runtime, url), state().id);
  const point = (name = state().point): Promise<Point> => run(store().loadPoint(name ?? ''));
  const manifest = async (name?: string): Promise<Manifest & { objects: DataObject[] }> => {
    const saved = (await point(name)).partitions.find((each) => each.topic === topic);
    const stored = saved?.manifest ? await run(store().loadManifest(saved, saved.manifest)) : expect.unreachable();
    return { ...stored, objects: (await run(unpack(store(), stored))).entries as DataObject[] };
  };
  const values = async (name?: string): Promise<number[]> => {
    const saved = await manifest(name);
    const objects = await run(Promise.all(saved.objects.map((object) => store().loadObject(saved, object))));
    return objects
      .flatMap(({ batches }) => [...batchesOf(batches)].flatMap(({ bytes }) => [...decodeRecords(bytes)]))
      .filter(({ offset }) => offset >= saved.startOffset)
      .map(({ value }) => Number(Buffer.from(value ?? []).toString()));
  };
  const bucket = sim.bucket(url);
  return { cluster, sim, run, client, bucket, send, call, state, round, enable, store, point, manifest, values };
}

export function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, i) => from + i);
}
