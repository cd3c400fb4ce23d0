import { sleep } from '@naru/runtime';
import { type Brokers, Connections } from '../transactions/error-codes/wire-producer.ts';
import { type Settings, WireTopic } from './wire-topic.ts';

export const brokerSettings = {
  'remote.log.storage.system.enable': 'true',
  'log.retention.check.interval.ms': '500',
  'auto.create.topics.enable': 'false',
} as const;

const tiered = { 'remote.storage.enable': true };
const offloaded = { ...tiered, 'retention.ms': -1, 'local.retention.ms': 1_000 };

/** Each is tried at the creation of a topic, with and without tiering, and as a change of a tiered topic. */
const variants: readonly Settings[] = [
  ...['compact', 'compact,delete', 'delete', ''].map((policy) => ({ 'cleanup.policy': policy })),
  ...['ms', 'bytes'].flatMap((unit) =>
    [-3, -2, -1, 0, 1_000, 1_001].flatMap((local) =>
      [-1, 1_000].map((total) => ({ [`local.retention.${unit}`]: local, [`retention.${unit}`]: total })),
    ),
  ),
  { 'local.retention.ms': 1e12 },
  { 'remote.log.copy.disable': true },
  { 'remote.log.copy.disable': true, 'local.retention.ms': 5 },
  { 'remote.log.copy.disable': true, 'local.retention.ms': 5, 'retention.ms': 5 },
  { 'remote.log.copy.disable': true, 'local.retention.ms': 5, 'retention.ms': -1 },
  { 'remote.log.copy.disable': true, 'local.retention.bytes': 5 },
  { 'remote.log.copy.disable': true, 'local.retention.bytes': 5, 'retention.bytes': 6 },
  { 'remote.storage.enable': false },
  { 'remote.storage.enable': null },
  { 'remote.storage.enable': false, 'remote.log.delete.on.disable': true },
];

/** Returns a line for the result of each request to a cluster with one broker. */
export async function observe(brokers: Brokers): Promise<string[]> {
  const connections = new Connections(brokers);
  const lines: string[] = [];
  const describe = async (stage: string, topic: WireTopic): Promise<void> => {
    await sleep(brokers.runtime.timers, 2_000);
    for (const time of [-1, -2, -3, -4, -5, -6, 0, 1_015, 2_000, 9_000])
      lines.push(`${stage} | offset for ${time} | ${await topic.offset(time)}`);
    for (const offset of [0, 3, 4, 8, 9, 99]) lines.push(`${stage} | fetch ${offset} | ${await topic.fetch(offset)}`);
    lines.push(`${stage} | end of epoch 0 | ${await topic.endOfEpoch(0)}`);
  };
  const fill = async (name: string, settings: Settings): Promise<WireTopic> => {
    const topic = new WireTopic(connections, name);
    await topic.create(settings);
    for (const first of [1_000, 3_000, 2_000]) await topic.produce([first, first + 10, first + 20]);
    if (settings === offloaded) await topic.untilOffset(-4, 9);
    return topic;
  };

  const empty = new WireTopic(connections, 'empty');
  await describe('unknown', empty);
  await empty.create(offloaded);
  await describe('empty', empty);
  await describe('not tiered', await fill('plain', { 'retention.ms': -1 }));
  const topic = await fill('history', offloaded);
  await describe('all remote', topic);
  for (const offset of [99, 4, 2]) lines.push(`delete before ${offset} | ${await topic.deleteBefore(offset)}`);
  await describe('partly deleted', topic);
  await topic.alter({ 'local.retention.ms': -2 });
  await sleep(brokers.runtime.timers, 1_000);
  lines.push(`produce | ${await topic.produce([9_000])}`);
  await describe('partly local', topic);
  await topic.alter({ 'remote.storage.enable': false, 'remote.log.delete.on.disable': true });
  await topic.untilOffset(-2, 9);
  await describe('disabled', topic);
  const expiring = await fill('expiring', offloaded);
  await expiring.alter({ 'retention.ms': 1_000 });
  await expiring.untilOffset(-2, 9);
  await describe('expired', expiring);

  for (const [index, settings] of variants.entries()) {
    const named = (kind: string): WireTopic => new WireTopic(connections, `${kind}-${index}`);
    await named('changed').create(tiered);
    const results = [
      `plain ${await named('plain').create(settings)}`,
      `tiered ${await named('tiered').create({ ...tiered, ...settings })}`,
      `changed ${await named('changed').alter(settings)}`,
    ];
    lines.push(`${JSON.stringify(settings)} | ${results.join(', ')}`);
  }
  connections.close();
  return lines;
}
