import { isDeepStrictEqual } from 'node:util';
import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { groups } from '@naru/rpc';
import { binarySearch } from '@naru/runtime';
import type { ShareGroupRecord } from '../records/share-group-records.ts';
import { MemberDeadlines } from '../server-assigned/member-deadlines.ts';
import type { TopicCatalog } from '../server-assigned/topic-catalog.ts';
import { contentHash } from '../streams/content-hash.ts';
import { ShareGroupState } from './group-state.ts';
import type { ShareSettings } from './share-settings.ts';

/** Undefined fields are unchanged. */
export interface ShareHeartbeat {
  readonly memberId: string;
  /** 0 joins the group, and -1 leaves it. */
  readonly memberEpoch: number;
  readonly rackId: string | undefined;
  readonly topics: readonly string[] | undefined;
  readonly clientId: string;
  readonly clientHost: string;
  readonly takesAllPartitions: boolean;
}

export interface ShareAnswer {
  readonly ok: true;
  readonly memberEpoch: number;
  /** Undefined if it is unchanged. */
  readonly assignment: groups.MemberPartitions[] | undefined;
}

export interface ShareRefusal {
  readonly ok: false;
  readonly error: KafkaErrorName;
  readonly message?: string;
}

export type ShareDecision = { readonly ok: true; readonly records: readonly ShareGroupRecord[] } | ShareRefusal;

/** The delay before an expired member is removed again, if the log has rejected its tombstone. */
const removalRetryMs = 1_000;

/**
 * The members of a share group (KIP-932), as a pure state machine. A partition can have several members, so nothing is
 * revoked: the assignment follows from the members and the topics, and each heartbeat leads to the group's epoch.
 */
export class ShareGroup {
  readonly id: string;
  /** Includes the records that are not replicated yet. */
  readonly state = new ShareGroupState();
  readonly #settings: () => ShareSettings;
  readonly #catalog: TopicCatalog;
  readonly #deadlines = new MemberDeadlines();
  /** The epochs that this coordinator has given out. The previous one stays valid, because a response can be lost. */
  readonly #epochs = new Map<string, readonly [current: number, previous: number]>();
  /** For each subscribed topic, the number of members, and those that receive its partitions in rotation, by id. */
  readonly #subscribers = new Map<string, { count: number; readonly rotation: string[] }>();
  /** The version of the catalog that the stored hash is known to match. */
  #hashedVersion = -1;

  constructor(id: string, settings: () => ShareSettings, catalog: TopicCatalog) {
    this.id = id;
    this.#settings = settings;
    this.#catalog = catalog;
  }

  get epoch(): number {
    return this.state.metadata?.epoch ?? 0;
  }

  get membersCount(): number {
    return this.state.members.size;
  }

  get name(): 'Empty' | 'Stable' {
    return this.membersCount === 0 ? 'Empty' : 'Stable';
  }

  get nextDeadlineMs(): number {
    return this.#deadlines.nextMs;
  }

  isSubscribedTo(topic: string): boolean {
    return this.#subscribers.has(topic);
  }

  epochOf(memberId: string): number {
    return this.#epochs.get(memberId)?.[0] ?? this.epoch;
  }

  /** Every subscriber receives at least one partition of each topic, and every partition has a member. */
  assignmentOf(memberId: string): groups.MemberPartitions[] {
    return (this.state.members.get(memberId)?.subscribedTopicNames ?? []).flatMap((topic) => {
      const found = this.#catalog.find(topic);
      if (found === undefined) return [];
      const rotation = this.#subscribers.get(topic)?.rotation ?? [];
      const position = positionIn(rotation, memberId);
      const [first, step] = rotation[position] !== memberId ? [0, 1] : [position % found.partitions, rotation.length];
      const partitions: number[] = [];
      for (let partition = first; partition < found.partitions; partition += step) partitions.push(partition);
      return { topic, topicId: found.id, partitions };
    });
  }

  apply(record: ShareGroupRecord, nowMs: number): void {
    if (record.kind === 'share-member') this.#countSubscriber(record.member, -1);
    this.state.apply(record);
    if (record.kind !== 'share-member') return;
    this.#countSubscriber(record.member, 1);
    if (record.value !== null) this.#extendSession(record.member, nowMs);
    else {
      this.#deadlines.forget(record.member);
      this.#epochs.delete(record.member);
    }
  }

  #countSubscriber(id: string, change: 1 | -1): void {
    const member = this.state.members.get(id);
    for (const topic of member?.subscribedTopicNames ?? []) {
      const own = this.#subscribers.get(topic) ?? { count: 0, rotation: [] };
      own.count += change;
      if (own.count === 0) this.#subscribers.delete(topic);
      else this.#subscribers.set(topic, own);
      if (member?.takesAllPartitions) continue;
      if (change > 0) own.rotation.splice(positionIn(own.rotation, id), 0, id);
      else own.rotation.splice(positionIn(own.rotation, id), 1);
    }
  }

  /** Returns the records that must be applied before `answer` is called. */
  heartbeat(request: ShareHeartbeat, nowMs: number): ShareDecision {
    const { memberId, memberEpoch, clientId, clientHost, takesAllPartitions } = request;
    const refusal = this.#refusal(request);
    if (refusal !== undefined) return refusal;
    if (memberEpoch < 0) return { ok: true, records: this.#removal([memberId]) };
    const known = this.state.members.get(memberId);
    if (known !== undefined) this.#extendSession(memberId, nowMs);
    const subscribedTopicNames = [...new Set(request.topics ?? known?.subscribedTopicNames)].sort();
    const rackId = request.rackId ?? known?.rackId ?? null;
    const value = { rackId, clientId, clientHost, subscribedTopicNames, takesAllPartitions };
    if (isDeepStrictEqual(value, known)) return { ok: true, records: this.#topicChange() };
    const member = { kind: 'share-member', group: this.id, member: memberId, value } as const;
    return { ok: true, records: [this.#nextEpoch([memberId], subscribedTopicNames), member] };
  }

  /** As in Kafka, a heartbeat that repeats the subscription receives the assignment again. */
  answer({ memberId, memberEpoch, topics }: ShareHeartbeat): ShareAnswer {
    if (!this.state.members.has(memberId) || memberEpoch < 0) return { ok: true, memberEpoch, assignment: undefined };
    const isBehind = memberEpoch !== this.epoch;
    if (isBehind || !this.#epochs.has(memberId)) this.#epochs.set(memberId, [this.epoch, memberEpoch]);
    const assignment = isBehind || topics !== undefined ? this.assignmentOf(memberId) : undefined;
    return { ok: true, memberEpoch: this.epoch, assignment };
  }

  /** Returns the records that remove the members whose sessions have expired. */
  tick(nowMs: number): readonly ShareGroupRecord[] {
    const due = this.#deadlines.takeDue(nowMs);
    for (const id of due) this.#deadlines.set('session', id, nowMs + removalRetryMs);
    return due.length === 0 ? [] : this.#removal(due);
  }

  #refusal({ memberId, memberEpoch }: ShareHeartbeat): ShareRefusal | undefined {
    if (this.state.members.has(memberId)) {
      const isValid =
        memberEpoch <= 0 || (this.#epochs.get(memberId)?.includes(memberEpoch) ?? memberEpoch <= this.epoch);
      return isValid ? undefined : { ok: false, error: 'FENCED_MEMBER_EPOCH' };
    }
    if (memberEpoch !== 0) return { ok: false, error: 'UNKNOWN_MEMBER_ID' };
    const { membersMax } = this.#settings();
    const message = `The share group has reached its limit of ${membersMax} members (group.share.max.size).`;
    return this.membersCount < membersMax ? undefined : { ok: false, error: 'GROUP_MAX_SIZE_REACHED', message };
  }

  #extendSession(memberId: string, nowMs: number): void {
    this.#deadlines.set('session', memberId, nowMs + this.#settings().sessionTimeoutMs);
  }

  #removal(ids: readonly string[]): readonly ShareGroupRecord[] {
    const removed = ids.map((member) => ({ kind: 'share-member', group: this.id, member, value: null }) as const);
    return [...removed, this.#nextEpoch(ids)];
  }

  /** Starts an epoch if subscribed topics were created, deleted or extended. */
  #topicChange(): readonly ShareGroupRecord[] {
    if (this.#hashedVersion === this.#catalog.version) return [];
    if (this.#hash(this.#subscribers.keys()) !== this.state.metadata?.metadataHash) return [this.#nextEpoch([])];
    this.#hashedVersion = this.#catalog.version;
    return [];
  }

  /** The epoch in which `topics` replace the subscriptions of the `changed` members. */
  #nextEpoch(changed: readonly string[], topics: readonly string[] = []): ShareGroupRecord {
    const all = new Set(topics);
    const leaving = new Map<string, number>();
    for (const topic of changed.flatMap((id) => this.state.members.get(id)?.subscribedTopicNames ?? [])) {
      leaving.set(topic, (leaving.get(topic) ?? 0) + 1);
    }
    for (const [topic, { count }] of this.#subscribers) if (count > (leaving.get(topic) ?? 0)) all.add(topic);
    return { kind: 'share-group', group: this.id, value: { epoch: this.epoch + 1, metadataHash: this.#hash(all) } };
  }

  #hash(topics: Iterable<string>): number {
    return contentHash([...topics].sort().flatMap((topic) => this.#catalog.find(topic) ?? []));
  }
}

/** The index that `id` has in a sorted list, or would have. */
function positionIn(ids: readonly string[], id: string): number {
  return binarySearch(ids.length, (index) => ids[index]! >= id);
}
