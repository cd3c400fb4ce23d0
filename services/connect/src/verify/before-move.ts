import type { Admin, Client, ConsumerRecord, TopicPartition } from '@naru/client';
import { ConnectError } from '../api/errors.ts';
import { partitionKey } from '../api/partition-key.ts';
import { Cursor, consumerSettings } from '../connectors/cursor.ts';
import { existingTopics, offsetsAt } from '../connectors/mirror/flow.ts';
import { deletionCommand } from '../connectors/mirror/group-problems.ts';
import { isCompacted } from '../connectors/mirror/target-limits.ts';
import { settingsOf } from '../connectors/mirror/topic-sync.ts';
import { type ClusterOptions, Patience } from './comparison.ts';
import { committed } from './groups.ts';
import { describeRecords, differingPart, digestOf } from './partition-pair.ts';
import { checkTwoClusters } from './selected-topics.ts';

type Verdict = readonly [kind: 'difference' | 'omission' | 'remark', text: string];

/** A partition in which a group has an offset in either cluster. */
interface Place extends TopicPartition {
  readonly offset: bigint | undefined;
  readonly copied: bigint | undefined;
}

/**
 * Checks that a stopped group would read in the copy every record that it has not read in the source. It reads from
 * the offsets that the group has in the two clusters, so its time depends on the group's lag and not on the topics.
 */
export async function compareBeforeMove(
  source: Client,
  target: Client,
  group: string,
  options: ClusterOptions,
): Promise<string> {
  const check = new MoveCheck(source, target, group, options);
  try {
    await checkTwoClusters(check.from, check.to, options.prefix);
    const patience = new Patience(options);
    let verdicts: Verdict[];
    do verdicts = await check.run();
    while (verdicts.some(([kind]) => kind === 'difference') && (await patience.pause()));
    for (const [kind, text] of verdicts) options.findings[kind](`group ${group}${text}`);
    return `group: ${group}, partitions: ${check.partitionCount}`;
  } finally {
    await check.close();
  }
}

class MoveCheck {
  readonly from: Admin;
  readonly to: Admin;
  partitionCount = 0;
  readonly #readers;
  readonly #group: string;
  readonly #options: ClusterOptions;
  /** The end of the source when each place was first seen. A mirror might never reach an end that keeps moving. */
  readonly #ends = new Map<string, bigint>();

  constructor(source: Client, target: Client, group: string, options: ClusterOptions) {
    [this.from, this.to] = [source.admin(), target.admin()];
    this.#readers = [source.consumer(consumerSettings), target.consumer(consumerSettings)] as const;
    this.#group = group;
    this.#options = options;
  }

  async close(): Promise<void> {
    await Promise.all([this.from, this.to, ...this.#readers].map((one) => one.close()));
  }

  async run(): Promise<Verdict[]> {
    const running = await this.#members();
    if (running.length > 0) return running;
    const places = await this.#places();
    this.partitionCount = places.length;
    const verdicts: Verdict[] = [];
    for (const place of places) {
      const verdict = await this.#judge(place);
      if (verdict !== undefined) verdicts.push([verdict[0], `, ${place.topic}-${place.partition}: ${verdict[1]}`]);
    }
    // The verdicts are those of the offsets at the beginning.
    const text = (all: Place[]): string => all.map(textOf).sort().join();
    if (text(await this.#places()) !== text(places)) verdicts.push(['difference', ': its offsets are still changing']);
    return [...(await this.#members()), ...verdicts];
  }

  async #members(): Promise<Verdict[]> {
    const verdicts: Verdict[] = [];
    for (const [admin, side] of [
      [this.from, 'source'],
      [this.to, 'copy'],
    ] as const) {
      const found = (await admin.listGroups()).find(({ groupId }) => groupId === this.#group);
      if (found?.type.toLowerCase() === 'share')
        throw new ConnectError(`${this.#group} is a share group, whose progress is not copied`);
      if (found !== undefined && found.state !== 'Empty' && found.state !== 'Dead')
        verdicts.push(['difference', ` has members in the ${side}; stop them, and repeat the check`]);
    }
    return verdicts;
  }

  async #places(): Promise<Place[]> {
    const { prefix, isTopic, isExcludedTopic } = this.#options;
    const originals = await this.from.listGroupOffsets(this.#group);
    const copies = (await this.to.listGroupOffsets(this.#group)).filter(({ topic }) => topic.startsWith(prefix));
    const [offsetOf, copiedOf] = [committed(originals, ''), committed(copies, prefix)];
    const all = [...originals, ...copies.map((one) => ({ ...one, topic: one.topic.slice(prefix.length) }))];
    const selected = all.filter(
      ({ topic, offset }) => offset !== undefined && isTopic(topic) && !isExcludedTopic?.(topic),
    );
    const topics = await existingTopics(this.from, [...new Set(selected.map(({ topic }) => topic))]);
    const places = [...new Map(selected.map((one) => [partitionKey(one), one])).values()]
      .filter(({ topic, partition }) => partition < (topics.get(topic)?.partitions.length ?? 0))
      .map((one) => ({ topic: one.topic, partition: one.partition, offset: offsetOf(one), copied: copiedOf(one) }));
    if (places.length > 0) return places;
    throw new ConnectError(`the group ${this.#group} has no offsets in the selected topics: check its name`);
  }

  async #judge(place: Place): Promise<Verdict | undefined> {
    const { topic, partition, offset, copied } = place;
    const [original, copy] = [
      { topic, partition },
      { topic: this.#options.prefix + topic, partition },
    ];
    const wait = "look for a warning in the status of the mirror's connectors";
    if (copied === undefined) return ['difference', `the group has no offset in the copy; ${wait}`];
    const reset = `to let the mirror commit the offset again, run: ${deletionCommand(this.#group, [copy])}`;
    const [copyStart, copyEnd] = await rangeOf(this.to, copy, 'read_uncommitted');
    if (copied < copyStart || copied > copyEnd)
      return ['difference', `offset ${copied} is outside the copy, so the group may skip records; ${reset}`];
    const [start, latest] = await rangeOf(this.from, original, 'read_committed');
    const end = this.#ends.get(textOf(place)) ?? latest;
    this.#ends.set(textOf(place), end);
    const first = offset === undefined || offset < start ? start : offset;
    const open = (from: bigint): [Cursor, Cursor] => {
      const cursors: [Cursor, Cursor] = [
        new Cursor(this.#readers[0], original, end),
        new Cursor(this.#readers[1], copy, 0n),
      ];
      cursors[0].rewind(first);
      cursors[1].rewind(from);
      return cursors;
    };
    let { missing, repeated } = await firstMissing(...open(copied));
    const settings = missing && [await settingsOf(this.from, [topic]), await settingsOf(this.to, [copy.topic])];
    if (settings?.some((one) => isCompacted([...one.values()][0]))) {
      const { keysMax } = this.#options;
      if (end - first > keysMax) return ['omission', `the group lags by more than --max-keys in a compacted topic`];
      [missing, repeated] = [await firstUncompacted(...open(copyStart), copied), 0];
    }
    if (missing === undefined)
      return repeated > 0 ? ['remark', `records that it would read again: ${repeated}`] : undefined;
    const where = `the group is at ${offset ?? 'no offset'} in the source and at ${copied} in the copy`;
    const loss = `would skip records, beginning with ${describeRecords(1, missing)}`;
    return ['difference', `${where}, and ${loss}; if the copy lacks that record, ${wait}; otherwise, ${reset}`];
  }
}

function textOf(place: Place): string {
  return `${partitionKey(place)} ${place.offset} ${place.copied}`;
}

async function rangeOf(
  admin: Admin,
  partition: TopicPartition,
  isolationLevel: 'read_committed' | 'read_uncommitted',
): Promise<[bigint, bigint]> {
  const startOf = await offsetsAt(admin, [partition], 'earliest');
  return [startOf(partition), (await offsetsAt(admin, [partition], 'latest', isolationLevel))(partition)];
}

/** Looks for the records of the source among those of the copy, in their order. */
async function firstMissing(
  source: Cursor,
  copy: Cursor,
): Promise<{ missing: ConsumerRecord | undefined; repeated: number }> {
  let repeated = 0;
  await copy.extend();
  // The mirror may have caught up during a long read.
  for (let mayExtend = true; ; copy.index++) {
    const record = source.ready ?? (await source.peek());
    let other = copy.ready ?? (await copy.peek());
    if (record === undefined) return { missing: undefined, repeated };
    if (other === undefined && mayExtend && (await copy.extend())) [other, mayExtend] = [await copy.peek(), false];
    if (other === undefined) return { missing: record, repeated };
    if (differingPart(record, other) === undefined) source.index++;
    else repeated++;
  }
}

/**
 * Returns the first record that a group at `copied` would miss, unless compaction explains it: the copy has it
 * nowhere, and it has no key or a successor. The cursor of the copy is at its beginning.
 */
async function firstUncompacted(source: Cursor, copy: Cursor, copied: bigint): Promise<ConsumerRecord | undefined> {
  const unread = new Map<string, { offsets: bigint[]; key: string | undefined; isPassed: boolean }>();
  const lastOfKey = new Map<string | undefined, bigint>();
  const keyOf = ({ key }: ConsumerRecord): string | undefined => key?.toString('latin1');
  await source.readAll((record) => {
    const digest = digestOf(record);
    const entry = unread.get(digest) ?? { offsets: [], key: keyOf(record), isPassed: false };
    unread.set(digest, entry).get(digest)?.offsets.push(record.offset);
    lastOfKey.set(entry.key, record.offset);
  });
  await copy.extend();
  await copy.readAll((record) => {
    const entry = unread.get(digestOf(record));
    if (entry !== undefined && record.offset < copied) entry.isPassed = true;
    else entry?.offsets.pop();
  });
  await source.extend();
  await source.readAll((record) => lastOfKey.has(keyOf(record)) && lastOfKey.set(keyOf(record), record.offset));
  let first: bigint | undefined;
  for (const { offsets, key, isPassed } of unread.values()) {
    const offset = offsets.find((one) => isPassed || (key !== undefined && one === lastOfKey.get(key)));
    if (offset !== undefined && (first === undefined || offset < first)) first = offset;
  }
  if (first === undefined) return undefined;
  source.rewind(first);
  return source.peek();
}
