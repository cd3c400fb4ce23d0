import type { Client, Consumer, Producer, TopicPartition } from '@naru/client';
import fc from 'fast-check';
import { expect } from 'vitest';
import { readValues } from '../read-topic.ts';
import { SimulatedMirror } from './simulated-mirror.ts';

const group = 'billing';
const compacted = { 'cleanup.policy': 'compact', 'segment.ms': 1_000, 'min.cleanable.dirty.ratio': 0.01 };
const topics = { plain: {}, transactional: {}, compacted };
const places: TopicPartition[] = Object.keys(topics).map((topic) => ({ topic, partition: 0 }));

const actions = [
  ...['write', 'write', 'write', 'commit', 'commit', 'commit', 'rehearse', 'join', 'leave', 'leave'],
  ...['deleteInSource', 'deleteInTarget', 'trim', 'recreate', 'stop', 'crash', 'start', 'settle', 'settle', 'repair'],
] as const;

/** How often the runs have reached the states that the invariants are about. */
export interface Coverage {
  passed: number;
  failedWithSkip: number;
  warnedOfSkip: number;
}

/**
 * Runs a generated migration. Whenever the check before the move passes, the group skips no record. Whenever it would
 * skip one after the connectors have had time, the status warns. The printed commands make the check pass.
 */
export function runMigration(seed: number, coverage: Coverage): Promise<void> {
  const step = fc.tuple(fc.constantFrom(...actions), fc.constantFrom(...places), fc.integer({ min: 0, max: 10 }));
  const steps = fc.sample(fc.noBias(step), { seed, numRuns: 30 });
  return SimulatedMirror.run(seed, seed % 2 === 0, async (mirror) => {
    const migration = new Migration(mirror, coverage);
    await migration.begin();
    for (const [action, place, tenths] of [...steps, ['repair', places[0], 0] as (typeof steps)[0]]) {
      migration.history += ` ${action}(${place.topic} ${tenths})`;
      await migration[action as 'write'](place, tenths);
      await mirror.sleep((tenths % 3) * 1_000);
      await migration.check();
    }
  });
}

class Migration {
  history = '';
  readonly #mirror: SimulatedMirror;
  readonly #coverage: Coverage;
  readonly #transactions: Producer;
  #member: Consumer | undefined;
  #count = 0;

  constructor(mirror: SimulatedMirror, coverage: Coverage) {
    this.#mirror = mirror;
    this.#coverage = coverage;
    this.#transactions = mirror.source.producer({ transactionalId: 'writer' });
  }

  async begin(): Promise<void> {
    for (const place of places) await this.#create(place);
    await this.#transactions.initTransactions();
    for (const place of places) await this.write(place, 9);
    for (const place of places) await this.commit(place, 8);
    await this.settle();
  }

  async write({ topic }: TopicPartition, size: number): Promise<void> {
    const records = () =>
      Array.from({ length: size + 1 }, () => ({ topic, key: `${this.#count % 7}`, value: `${this.#count++}` }));
    if (topic !== 'transactional') {
      await using producer = this.#mirror.source.producer();
      return void (await producer.sendMany(records()));
    }
    for (const isCommitted of [true, false, true]) {
      await this.#transactions.beginTransaction();
      await this.#transactions.sendMany(records());
      await (isCommitted ? this.#transactions.commitTransaction() : this.#transactions.abortTransaction());
    }
  }

  /** Moves the group forwards or backwards in the source. */
  async commit(place: TopicPartition, tenths: number): Promise<void> {
    const offset = await offsetAt(this.#mirror.source, place, tenths);
    await using admin = this.#mirror.source.admin();
    await admin.alterGroupOffsets(group, [{ ...place, offset }]).orThrow();
  }

  async rehearse(place: TopicPartition, tenths: number): Promise<void> {
    const offsets = [{ ...place, offset: await offsetAt(this.#mirror.target, place, Math.min(10, tenths + 4)) }];
    await using admin = this.#mirror.target.admin();
    await (this.#member?.commitSync(offsets) ?? admin.alterGroupOffsets(group, offsets).orThrow());
  }

  /** Starts a member in the target that commits nothing by itself. */
  async join({ topic }: TopicPartition): Promise<void> {
    if (this.#member !== undefined) return;
    this.#member = this.#mirror.target.consumer({ groupId: group, enableAutoCommit: false, maxPollIntervalMs: 3e6 });
    this.#member.subscribe([topic]);
    while (this.#member.assignment().length === 0) await this.#member.poll(100);
  }

  async leave(): Promise<void> {
    await this.#member?.close();
    this.#member = undefined;
  }

  async deleteInSource(place: TopicPartition, tenths: number): Promise<void> {
    await using admin = this.#mirror.source.admin();
    if ((await admin.listGroups()).length === 0) return;
    await (tenths < 5 ? admin.deleteGroups([group]) : admin.deleteGroupOffsets(group, [place])).orThrow();
  }

  async deleteInTarget(): Promise<void> {
    await using admin = this.#mirror.target.admin();
    await admin.deleteGroups([group]).settled();
  }

  async trim(place: TopicPartition, tenths: number): Promise<void> {
    if (place.topic === 'compacted') return;
    await using admin = this.#mirror.source.admin();
    await admin
      .deleteRecords([{ ...place, beforeOffset: await offsetAt(this.#mirror.source, place, tenths) }])
      .settled();
  }

  async recreate(place: TopicPartition): Promise<void> {
    if (place.topic === 'transactional') return;
    await using admin = this.#mirror.source.admin();
    await admin.deleteTopics([place.topic]).orThrow();
    await this.#create(place);
    await this.write(place, 9);
  }

  stop(_: TopicPartition, tenths: number): Promise<void> {
    return this.#mirror.stop(tenths < 5 ? 'records' : 'groups');
  }

  crash(): Promise<void> {
    return this.#mirror.crash();
  }

  async start(): Promise<void> {
    for (const name of ['records', 'groups'] as const)
      if (!this.#mirror.tasks.has(name)) await this.#mirror.start(name);
  }

  async settle(): Promise<void> {
    await this.start();
    await this.#mirror.sleep(12_000);
    for (const task of this.#mirror.tasks.values()) expect(task.status(), this.history).toEqual({ state: 'RUNNING' });
    await using admin = this.#mirror.source.admin();
    const isInSource = (await admin.listGroups()).length > 0;
    const translated = (await this.#mirror.checkpoints()).map(({ topic }) => topic);
    // Otherwise the group is one of the target alone.
    const skipped = await this.#skipped(places.filter(({ topic }) => isInSource || translated.includes(topic)));
    if (skipped.length === 0) return;
    const warnings = await this.#mirror.warnings('groups');
    for (const { topic } of skipped)
      expect(warnings.map(({ message }) => message).join(), this.history).toContain(`${topic}-0`);
    this.#coverage.warnedOfSkip++;
  }

  /** Does what the check prints. */
  async repair(): Promise<void> {
    await this.leave();
    await this.settle();
    await using admin = this.#mirror.target.admin();
    for (const text of await this.#mirror.check(group)) {
      const [, topic] = /--delete-offsets --group billing --topic (\w+):0$/.exec(text) ?? [];
      if (topic !== undefined) await admin.deleteGroupOffsets(group, [{ topic, partition: 0 }]).orThrow();
    }
    await this.#mirror.sleep(5_000);
    const failures = (await this.#mirror.check(group)).filter((text) => !text.includes('has no offsets'));
    expect(failures, this.history).toEqual([]);
  }

  async check(): Promise<void> {
    const before = await this.#skipped(places);
    if ((await this.#mirror.check(group)).length > 0) {
      if (before.length > 0) this.#coverage.failedWithSkip++;
      return;
    }
    expect(await this.#skipped(places), this.history).toEqual([]);
    this.#coverage.passed++;
  }

  async #create({ topic }: TopicPartition): Promise<void> {
    await using admin = this.#mirror.source.admin();
    await admin.createTopics([{ name: topic, partitions: 1, configs: topics[topic as 'plain'] }]).orThrow();
  }

  /** Reads as the group would in both clusters, with the least favourable `auto.offset.reset` for each. */
  async #skipped(all: readonly TopicPartition[]): Promise<TopicPartition[]> {
    const { source, target } = this.#mirror;
    const skipped: TopicPartition[] = [];
    for (const place of all) {
      const { topic } = place;
      const [offset, copied] = [await committedIn(source, topic), await committedIn(target, topic)];
      if (offset === undefined && copied === undefined) continue;
      const unread = await readValues(source, topic, 0, offset);
      const received = copied === undefined ? [] : await readValues(target, topic, 0, copied);
      const kept = await readValues(target, topic);
      const isSuperseded = (value: string): boolean =>
        topic === 'compacted' &&
        !kept.includes(value) &&
        received.some((one) => +one > +value && +one % 7 === +value % 7);
      if (unread.some((value) => !received.includes(value) && !isSuperseded(value))) skipped.push(place);
    }
    return skipped;
  }
}

async function committedIn(client: Client, name: string): Promise<bigint | undefined> {
  await using admin = client.admin();
  return (await admin.listGroupOffsets(group)).find(({ topic }) => topic === name)?.offset;
}

async function offsetAt(client: Client, place: TopicPartition, tenths: number): Promise<bigint> {
  await using admin = client.admin();
  const offsetOf = async (spec: 'earliest' | 'latest') =>
    (await admin.listOffsets([{ ...place, spec }]))[0]?.offset ?? 0n;
  const start = await offsetOf('earliest');
  return start + (((await offsetOf('latest')) - start) * BigInt(tenths)) / 10n;
}
