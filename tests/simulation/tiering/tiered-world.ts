import { Client, type ConsumerOptions } from '@naru/client';
import { expect, onTestFinished } from 'vitest';
import { type Stage, valuesOf } from '../../conformance/on-kafka/stage.ts';
import { WireTopic } from '../../conformance/tiering/wire-topic.ts';
import { Connections } from '../../conformance/transactions/error-codes/wire-producer.ts';
import { backupWorld, topic } from '../backup-rounds/backup-world.ts';
import type { ClusterOptions } from '../simulated-cluster.ts';
import { RunLog } from '../swarm/run-log.ts';

export { topic };
export const place = { topic, partition: 0 };

/** One tiered partition whose records leave the disks after every round. `NARU_TIERING_TRACE=1` prints the logs. */
export async function tieredWorld(settings: Record<string, string> = {}, options: Partial<ClusterOptions> = {}) {
  const brokerConfig = {
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
    'log.retention.check.interval.ms': 1_000,
    ...options.brokerConfig,
  };
  const log = new RunLog(process.env.NARU_TIERING_TRACE ? (line) => process.stdout.write(`${line}\n`) : undefined);
  const wrap: ClusterOptions['wrap'] = (runtime) => ({ ...runtime, hasTinyLimits: true });
  const world = await backupWorld({}, { logger: (name) => log.loggerOf(name), wrap, ...options, brokerConfig });
  const { cluster, sim, run } = world;
  const { runtime } = cluster.client;
  log.clock = () => sim.nowMs;
  onTestFinished(() => expect(cluster.failures).toEqual([]));
  const brokers = { runtime, addressOf: (id: number) => cluster.addressOf(id), kill: () => {} };
  const leader = (): number => cluster.leaderOf(topic, 0) ?? -1;
  const followers = (): number[] => cluster.brokerIds.filter((id) => id !== leader());
  /** A new connection to the current leader. */
  const wire = (): WireTopic => new WireTopic(new Connections(brokers), topic, leader());
  const stage = (protocol: 'naru' | 'kafka' = 'naru'): Stage => {
    const bootstrapServers = cluster.brokers.map(({ id }) => `b${id}:9092`);
    const client = new Client({ bootstrapServers, protocol, runtime, logger: false });
    return { client, pause: (ms) => new Promise((resolve) => sim.at(ms, resolve)) };
  };
  const read = (consumer: ConsumerOptions<string, string> = {}, protocol?: 'naru' | 'kafka'): Promise<string[]> =>
    run(valuesOf(stage(protocol), [place], consumer));
  const localStarts = (): unknown[] => cluster.brokers.map(({ id }) => cluster.logOf(id, topic)?.logStartOffset);
  const offload = async (): Promise<void> => {
    expect((await world.round()).problem).toBeUndefined();
    await sim.runFor(1_500);
  };
  const quarantined = (id: number): string[] =>
    [...cluster.node(`b${id}`).disk.files().keys()].filter((path) => /stray.*\.log$/.test(path));
  await world.enable();
  expect(await run(wire().alter({ 'remote.storage.enable': true, 'local.retention.ms': 0, ...settings }))).toBe('NONE');
  return { ...world, brokers, leader, followers, wire, stage, read, localStarts, offload, quarantined };
}
