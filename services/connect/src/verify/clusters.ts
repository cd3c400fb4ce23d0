import type { Admin, Client, ConfigEntry, TopicPartition } from '@naru/client';
import { Cursor, consumerSettings } from '../connectors/cursor.ts';
import { existingTopics, offsetsAt } from '../connectors/mirror/flow.ts';
import { keepsLess, retentionSettings } from '../connectors/mirror/retention.ts';
import { settingsOf } from '../connectors/mirror/topic-sync.ts';
import { type ClusterOptions, type Findings, Patience } from './comparison.ts';
import { GroupComparison } from './groups.ts';
import { compareLatestValues } from './latest-values.ts';
import type { PartitionPair } from './partition-pair.ts';
import { selectedTopics } from './selected-topics.ts';
import { SequenceComparison } from './sequences.ts';

interface Copied extends TopicPartition {
  readonly isCompacted: boolean;
  readonly expiredMs: number;
}

/** The number of partitions that are compared at the same time, which hides the latency of the brokers. */
const lanesMax = 4;

/** Compares topics and groups with their copies, and returns what it has compared. It writes to neither cluster. */
export async function compareClusters(source: Client, target: Client, options: ClusterOptions): Promise<string> {
  const { prefix, findings, isMoved, allowsExtra } = options;
  const [from, to] = [source.admin(), target.admin()];
  const topics = await selectedTopics(from, to, options);
  const partitions = await compareTopics(from, to, topics, options);
  const groups = new GroupComparison(from, to, options);
  const groupCount = await groups.read(new Set(topics));
  const copyOf = ({ topic, partition }: TopicPartition): TopicPartition => ({ topic: prefix + topic, partition });
  const copyEndOf = await offsetsAt(to, partitions.map(copyOf), 'latest', 'read_committed');
  const startOf = await offsetsAt(from, partitions, 'earliest');
  const endOf = await offsetsAt(from, partitions, 'latest', 'read_committed');
  const writtenOf = await offsetsAt(from, partitions, 'latest');
  const total = partitions.reduce((sum, one) => sum + Number(endOf(one) - startOf(one)), 0);
  const patience = new Patience(options);
  const queue = partitions.values();
  // Only one partition at a time has its keys in memory.
  let keyed = Promise.resolve();

  const lane = async (): Promise<void> => {
    const [reader, copyReader] = [source.consumer(consumerSettings), target.consumer(consumerSettings)];
    for (const one of queue) {
      let position = startOf(one);
      const pair: PartitionPair = {
        ...{ isMoved, allowsExtra, patience, expiredMs: one.expiredMs, marks: groups.marksIn(one) },
        source: new Cursor(reader, one, endOf(one)),
        target: new Cursor(copyReader, copyOf(one), copyEndOf(copyOf(one))),
        findings: about(`${one.topic}-${one.partition}`, findings),
        reached(offset) {
          if (offset <= position) return;
          findings.progress(Number(offset - position), total);
          position = offset;
        },
      };
      if (!(await new SequenceComparison(pair).run(one.isCompacted))) {
        keyed = keyed.then(() => compareLatestValues(pair, options.keysMax));
        await keyed;
      }
      pair.reached(endOf(one));
      await awaitTransaction(pair, writtenOf(one));
    }
    await Promise.all([reader.close(), copyReader.close()]);
  };
  await Promise.all(partitions.slice(0, lanesMax).map(lane));
  await groups.check(patience);
  return `topics: ${topics.length}, partitions: ${partitions.length}, offsets: ${total}, groups: ${groupCount}`;
}

/** A transaction that ends in time was not committed when the comparison began, so its records are not expected. */
async function awaitTransaction(
  { source, patience, findings, isMoved }: PartitionPair,
  written: bigint,
): Promise<void> {
  while (written > source.end && !(await source.extend())) {
    if (!isMoved && (await patience.pause())) continue;
    const text = `an open transaction hides the records from offset ${source.end} on`;
    return findings[isMoved ? 'difference' : 'omission'](text);
  }
}

/** Compares the partition counts and the settings, and returns the partitions that both clusters have. */
async function compareTopics(
  source: Admin,
  target: Admin,
  names: readonly string[],
  options: ClusterOptions,
): Promise<Copied[]> {
  const { prefix, clock } = options;
  const topics = await existingTopics(source, names);
  const copies = await existingTopics(
    target,
    names.map((name) => prefix + name),
  );
  const settings = await settingsOf(source, [...topics.keys()]);
  const copiedSettings = await settingsOf(target, [...copies.keys()]);
  return [...topics.values()].flatMap(({ name: topic, partitions: { length } }) => {
    const findings = about(topic, options.findings);
    const count = copies.get(prefix + topic)?.partitions.length ?? 0;
    if (count === 0) findings.difference(`the target has no topic ${prefix}${topic}`);
    else if (count !== length) findings.difference(`the number of partitions is ${length}, and ${count} in the copy`);
    const [own, copied] = [valuesOf(settings.get(topic)), valuesOf(copiedSettings.get(prefix + topic))];
    for (const name of retentionSettings) {
      const [value, copy] = [own[name], copied[name]];
      const policy = name.startsWith('retention') ? 'delete' : 'compact';
      const applies = name === 'cleanup.policy' || copied['cleanup.policy']?.includes(policy);
      if (value === undefined || copy === undefined || !applies) continue;
      const text = `${name} is ${value}, and ${copy} in the copy`;
      if (keepsLess(name, copy, value)) findings.difference(`${text}, which keeps fewer records`);
      else if (keepsLess(name, value, copy)) findings.remark(`${text}, which keeps more records`);
    }
    const policy = own['cleanup.policy'] ?? '';
    const retentionMs = policy.includes('delete') ? Number(own['retention.ms']) : -1;
    const shared = {
      topic,
      isCompacted: policy.includes('compact'),
      expiredMs: retentionMs >= 0 ? clock.wallMs() - retentionMs : -1,
    };
    return Array.from({ length: Math.min(length, count) }, (_, partition) => ({ ...shared, partition }));
  });
}

function valuesOf(entries: readonly ConfigEntry[] = []): Record<string, string | undefined> {
  return Object.fromEntries(entries.map(({ name, value }) => [name, value]));
}

function about(subject: string, findings: Findings): Findings {
  return {
    difference: (text) => findings.difference(`${subject}: ${text}`),
    omission: (text) => findings.omission(`${subject}: ${text}`),
    remark: (text) => findings.remark(`${subject}: ${text}`),
    progress: (count, total) => findings.progress(count, total),
  };
}
