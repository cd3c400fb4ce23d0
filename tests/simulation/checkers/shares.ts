import type { ConsumerRecord } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { decodeRecords } from '@naru/record';
import type { CheckedClock } from '../../../services/broker/src/replication/checked-clock.ts';
import { lettersTopic, type QueueParameters } from '../queues/parameters.ts';
import { type Ack, ackTypes, type Exchange, type Place, type SessionObserver } from '../queues/share-wire.ts';
import { require } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';
import { type StoredShare, watchShareLog } from './share-log.ts';
import { type Moment, type SentAck, type Session, SharePartitionChecker } from './share-partition.ts';
import { textOf } from './share-records.ts';
import type { PartitionTruth, Truth } from './truth.ts';

/** `bystanders` counts the records that ended as dead although their job never fails. */
export const shareCounts = [
  'accepted',
  'rejected',
  'exhausted',
  'skipped',
  'letters',
  'resets',
  'retried',
  'bystanders',
] as const;
export type ShareCounts = Record<(typeof shareCounts)[number], number>;

/**
 * Collects the observations of a share group from the wire, the committed logs and the workers' handlers. It reads none
 * of the brokers' share state.
 */
export class ShareChecker {
  readonly counts = Object.fromEntries(shareCounts.map((name) => [name, 0])) as ShareCounts;
  /** What an administrator has requested: `topic-partition@offset` for a new start, and `topic` for a deletion. */
  readonly requestedResets = new Set<string>();
  /** Each is called once, with the next broker that receives an acknowledgement. */
  readonly ambushes: ((broker: number) => void)[] = [];
  readonly #world: World;
  readonly #truth: Truth;
  readonly #parameters: QueueParameters;
  readonly #partitions = new Map<PartitionTruth, SharePartitionChecker>();
  readonly #sessions = new Map<string, Session>();
  readonly #plainJobs = new Set<string>();
  /** These two sets contain a worker's host with a job. */
  readonly #completed = new Set<string>();
  readonly #confirmed = new Set<string>();
  /** Checks run after the event, where the product cannot catch their errors. */
  readonly #deferred: (() => void)[] = [];
  /** These run last, because a response can leave in the event that commits its write. */
  readonly #responses: (() => void)[] = [];

  constructor(world: World, truth: Truth, parameters: QueueParameters, topics: readonly string[]) {
    this.#world = world;
    this.#truth = truth;
    this.#parameters = parameters;
    for (const topic of topics) truth.watch(topic, ({ bytes }, partition) => this.#of(partition).records.add(bytes));
    truth.watch(lettersTopic, ({ bytes }) => this.#lettered(bytes));
    watchShareLog(truth, (place, state) => this.#deferred.push(() => this.#changed(this.at(place), state)));
  }

  afterEvent(): void {
    if (this.#deferred.length > 0) for (const check of this.#deferred.splice(0)) check();
    if (this.#responses.length > 0) for (const check of this.#responses.splice(0)) check();
  }

  at({ topicId, partition }: Place): SharePartitionChecker {
    return this.#of(this.#truth.of(topicId, partition, this.#world.control.topicNameOf(topicId)));
  }

  #of(truth: PartitionTruth): SharePartitionChecker {
    const known = this.#partitions.get(truth);
    if (known !== undefined) return known;
    const dash = truth.name.lastIndexOf('-');
    const created = new SharePartitionChecker(truth.name.slice(0, dash), +truth.name.slice(dash + 1), this.#parameters);
    this.#partitions.set(truth, created);
    return created;
  }

  /** A topic that was re-created has several partitions with one name. */
  #named(name: string): SharePartitionChecker[] {
    return [...this.#partitions.values()].filter((each) => each.name === name);
  }

  open(broker: number, host: string, memberId: string): SessionObserver {
    const { sim } = this.#world;
    const end = (session: Session | undefined): void => {
      if (session !== undefined) session.endedMs = Math.min(session.endedMs, sim.nowMs);
    };
    const protocol = this.#parameters.workers[this.#world.workerHosts.indexOf(host)]?.protocol ?? 'naru';
    const session = { broker, host, protocol, openedMs: sim.nowMs, endedMs: Number.POSITIVE_INFINITY };
    end(this.#sessions.get(`${broker} ${memberId}`));
    this.#sessions.set(`${broker} ${memberId}`, session);
    return { requested: (acks) => this.#requested(session, acks), ended: () => end(session) };
  }

  #requested(session: Session, acks: readonly Ack[]): Exchange {
    if (acks.length > 0) this.ambushes.shift()?.(session.broker);
    const asked = this.#now(session);
    const sent = acks.map((ack): SentAck => ({ ...ack, session, asked: asked(ack) }));
    const jobAt = (ack: Ack): string => `${session.host} ${jobIn(this.at(ack), ack.offset)}`;
    this.#deferred.push(() => {
      for (const ack of sent) {
        require(ack.type !== ackTypes.accept || this.#completed.has(jobAt(ack)), 'Q1', () =>
          `${jobAt(ack)} is accepted, but its handler has not returned`);
        this.at(ack).requested(ack);
      }
    });
    return {
      acknowledged: (results) =>
        this.#responses.push(() => {
          for (const ack of sent) {
            const result = results.find((each) => each.topicId === ack.topicId && each.partition === ack.partition);
            if (result !== undefined) ack.errorCode = result.errorCode;
            if (ack.errorCode !== errorCodes.NONE) continue;
            this.at(ack).confirmed(ack);
            if (ack.type === ackTypes.accept) this.#confirmed.add(jobAt(ack));
          }
        }),
      delivered: (records) => {
        const answered = this.#now(session);
        this.#responses.push(() => {
          for (const one of records)
            this.at(one).delivered({ ...one, session, asked: asked(one), answered: answered(one) });
        });
      },
    };
  }

  #now({ broker }: Session): (place: Place) => Moment {
    const { sim, brokers } = this.#world;
    // The leader corrects the clock of its host if that is far off.
    const checked = brokers.get(broker)?.groups.clock as CheckedClock | undefined;
    const clock = checked?.steady ?? this.#world.node(`b${broker}`).runtime.clock;
    const times = { ms: sim.nowMs, wallMs: clock.wallMs() };
    const led = [...(brokers.get(broker)?.replicas.hosted ?? [])].flatMap(({ partition }) =>
      partition?.isLeader ? { topicId: partition.topicId, index: partition.index, epoch: partition.leaderEpoch } : [],
    );
    // NaN fails every comparison, so nothing is concluded from the epoch of a broker that does not lead.
    return ({ topicId, partition }) => ({
      ...times,
      epoch: led.find((each) => each.topicId === topicId && each.index === partition)?.epoch ?? Number.NaN,
    });
  }

  started(record: ConsumerRecord, isPlain: boolean): void {
    const job = jobOf(record);
    if (isPlain) this.#plainJobs.add(job);
    const partitions = this.#named(`${record.topic}-${record.partition}`);
    const isCommitted = partitions.some((each) => jobIn(each, Number(record.offset)) === job);
    this.#deferred.push(() => require(isCommitted, 'C3', () => `${job} is not a committed record`));
  }

  completed(host: string, record: ConsumerRecord): void {
    this.#completed.add(`${host} ${jobOf(record)}`);
  }

  settled(host: string, record: ConsumerRecord, outcome: string): void {
    if (outcome !== 'accepted') return;
    const job = `${host} ${jobOf(record)}`;
    this.#deferred.push(() => require(this.#confirmed.has(job), 'Q2', () => `${job}: no leader has confirmed it`));
  }

  #changed(partition: SharePartitionChecker, state: StoredShare | undefined): void {
    if (state !== undefined && state.stateEpoch !== partition.stored?.stateEpoch) {
      const start = `${partition.name}@${state.nextOffset}`;
      const isExpected = this.requestedResets.has(start) || (partition.stored === undefined && state.nextOffset === 0);
      require(isExpected && state.counts.size === 0, 'Q1', () => `new state starts at ${start} without a reset`);
    }
    if (state === undefined) {
      const mayBeDeleted = partition.topic === 'churn' || this.requestedResets.has(partition.topic);
      require(mayBeDeleted, 'Q2', () => `the state of ${partition.name} is deleted without a request`);
    }
    for (const [offset, ending] of partition.changed(state, this.#world.sim.nowMs)) {
      this.counts[ending]++;
      const isDead = ending === 'rejected' || ending === 'exhausted';
      if (isDead && this.#plainJobs.has(jobIn(partition, offset))) this.counts.bystanders++;
    }
  }

  /** A letter counts only if it has the record's value. */
  #lettered(batch: Uint8Array): void {
    for (const { headers, value } of decodeRecords(batch)) {
      this.counts.letters++;
      const origin = new Map(headers.map(([name, text]) => [name.split('.').at(-1), textOf(text)]));
      const offset = Number(origin.get('offset'));
      for (const partition of this.#named(`${origin.get('topic')}-${origin.get('partition')}`)) {
        if (partition.records.byOffset.get(offset)?.value === textOf(value)) partition.lettered(offset);
      }
    }
  }
}

function jobOf({ topic, partition, offset, value }: ConsumerRecord): string {
  return `${topic}-${partition}@${offset} ${textOf(value)}`;
}

function jobIn({ name, records }: SharePartitionChecker, offset: number): string {
  return `${name}@${offset} ${records.byOffset.get(offset)?.value}`;
}
