import { decodeAssignment } from '@naru/kafka-protocol';
import { decodeRecords } from '@naru/record';
import type { GroupMetadataValue } from '../../../services/broker/src/groups/records/group-metadata-value.ts';
import { decodeRecord, type GroupRecord } from '../../../services/broker/src/groups/records/group-record.ts';
import { isOfShareGroup } from '../../../services/broker/src/groups/records/share-group-records.ts';
import { isOfStreamsGroup } from '../../../services/broker/src/groups/records/streams-group-records.ts';
import { require } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';
import type { Progress } from './group-progress.ts';
import { ServerAssigned } from './server-assigned.ts';
import { isTransactional, type Truth } from './truth.ts';

/** A group, as the committed part of `__consumer_offsets` describes it. */
interface KnownGroup {
  /** The generation of a classic group, the epoch of a server-assigned group. */
  generation: number;
  /** The server-assigned group; undefined for a classic group. */
  serverAssigned: ServerAssigned | undefined;
  /** Member ids of the last generation or epoch. */
  members: ReadonlySet<string>;
  /** Classic groups only: the owner of each partition in this generation. */
  owners: ReadonlyMap<string, string>;
  /** By partition: the last committed offset. */
  readonly offsets: Map<string, number>;
  /**
   * By partition: the committed offset when its owner received the partition; in a classic group, when the generation
   * started. The owner has no reason to commit a smaller one.
   */
  readonly floor: Map<string, number>;
  /** By partition: all offsets that were ever committed. */
  readonly history: Map<string, Set<number>>;
  /** By member: all generations or epochs that it was in. */
  readonly had: Map<string, Set<number>>;
}

type OffsetRecord = Extract<GroupRecord, { kind: 'offset' }>;

/**
 * The metadata of a member's commits, so that the log shows which member committed. Runs with only classic members do
 * not use it.
 */
export function commitStamp(memberId: string, generation: number): string {
  return `${memberId}@${generation}`;
}

/**
 * Checks G1–G6 on the records of `__consumer_offsets` as they are committed, read in log order from the leader's disk,
 * and on the responses that members receive. Within a generation, or while a member keeps a partition, a delayed commit
 * may arrive after a newer one of the same member, as in Kafka.
 */
export class GroupLogChecker {
  readonly #world: World;
  readonly #truth: Truth;
  readonly #progress: Progress;
  readonly #groups = new Map<string, KnownGroup>();
  /**
   * `epochs`: epochs of server-assigned groups. `protocolChanges`: groups that changed their protocol while they had
   * members.
   */
  readonly counts = { generations: 0, epochs: 0, protocolChanges: 0, commits: 0 };

  constructor(world: World, truth: Truth, progress: Progress) {
    this.#world = world;
    this.#truth = truth;
    this.#progress = progress;
    truth.watch('__consumer_offsets', ({ bytes }) => {
      // Only copiers commit with transactions (`transaction-log.ts`).
      if (isTransactional(bytes)) return;
      const records = [...decodeRecords(bytes)].flatMap(({ key, value }) => {
        return (key === null ? undefined : decodeRecord(key, value)) ?? [];
      });
      for (const [group, ofGroup] of Map.groupBy(records, (record) => record.group)) this.#apply(group, ofGroup);
    });
  }

  /** Called when a member's commit was acknowledged (G3). */
  acked(group: string, topic: string, partition: number, offset: number): void {
    const name = `${topic}-${partition}`;
    require(this.#groups.get(group)?.history.get(name)?.has(offset) ?? false, 'G3', () =>
      `${group}: the commit of ${offset} for ${name} was acknowledged, but is not in the log`);
  }

  /** Called with a member's current generation as the member sees it, or -1 if it has none (G2). */
  isIn(host: string, group: string, member: string, generation: number): void {
    if (generation < 0) return;
    const known = this.#groups.get(group)?.had.get(member);
    require(known?.has(generation) ?? false, 'G2', () =>
      `${host} is in generation ${generation} of ${group} as ${member}, committed are ${[...(known ?? [])]}`);
  }

  /** The group's committed offset for a partition; 0 if there is none. */
  offsetOf(group: string, topic: string, partition: number): number {
    return this.#groups.get(group)?.offsets.get(`${topic}-${partition}`) ?? 0;
  }

  #of(group: string): KnownGroup {
    const known = this.#groups.get(group) ?? {
      generation: 0,
      serverAssigned: undefined,
      members: new Set(),
      owners: new Map(),
      offsets: new Map(),
      floor: new Map(),
      history: new Map(),
      had: new Map(),
    };
    this.#groups.set(group, known);
    return known;
  }

  /** Applies the records of one batch that concern one group. A change of protocol is always within one batch. */
  #apply(group: string, records: readonly GroupRecord[]): void {
    const known = this.#of(group);
    const contains = (kind: GroupRecord['kind']): boolean =>
      records.some((record) => record.kind === kind && record.value !== null);
    const isUpgrade = known.serverAssigned === undefined && contains('consumer-group');
    const isDowngrade = known.serverAssigned !== undefined && contains('group');
    const isDeleted = records.some(({ kind, value }) => {
      if (value !== null) return false;
      return kind === 'offset' || (kind === 'group' && !isUpgrade);
    });
    require(!isDeleted, 'G3', () => `${group}: deleted, although nothing expires in a simulated run`);
    if (isDowngrade) this.counts.protocolChanges++;
    if (isDowngrade || records.some(({ kind, value }) => kind === 'consumer-group' && value === null)) {
      this.#endServerAssigned(group, known, isDowngrade);
    }
    if (isUpgrade) known.serverAssigned = new ServerAssigned(group);
    for (const record of records) {
      if (isOfStreamsGroup(record) || isOfShareGroup(record) || record.kind === 'loss') continue;
      if (record.kind === 'offset') this.#committed(group, known, record);
      else if (record.kind !== 'group') known.serverAssigned?.apply(record);
      else if (record.value !== null) this.#changed(group, known, record.value);
    }
    if (known.serverAssigned !== undefined) this.#assigned(group, known, known.serverAssigned, isUpgrade);
  }

  /**
   * After a downgrade the members continue as a classic group. If the group had no members, it ends: the next group of
   * this name starts with new generations.
   */
  #endServerAssigned(group: string, known: KnownGroup, isDowngrade: boolean): void {
    require(isDowngrade || known.members.size === 0, 'G3', () => `${group}: deleted while it had members`);
    known.serverAssigned = undefined;
    known.owners = new Map();
    if (!isDowngrade) known.generation = 0;
  }

  #changed(group: string, known: KnownGroup, value: GroupMetadataValue): void {
    require(value.generation >= known.generation, 'G2', () =>
      `${group}: generation ${value.generation} after ${known.generation}`);
    known.members = new Set(value.members.map(({ memberId }) => memberId));
    for (const member of known.members) this.#has(known, member, value.generation);
    if (value.generation > known.generation) {
      this.counts.generations++;
      known.generation = value.generation;
      for (const [name, offset] of known.offsets) known.floor.set(name, offset);
      known.owners = new Map();
    }
    // The generation has no assignment yet.
    if (value.leader === null) return;
    const owners = ownersIn(group, value);
    for (const [partition, owner] of owners) {
      const before = known.owners.get(partition);
      require(before === undefined || before === owner, 'G1', () =>
        `${group}: generation ${value.generation} gives ${partition} to ${before}, then to ${owner}`);
    }
    known.owners = owners;
  }

  /** Runs after each batch that concerns a server-assigned group. */
  #assigned(group: string, known: KnownGroup, serverAssigned: ServerAssigned, isUpgrade: boolean): void {
    const taken = serverAssigned.settle();
    const members = [...serverAssigned.memberEpochs];
    for (const [member, epoch] of members) this.#has(known, member, epoch);
    if (isUpgrade) {
      const isTakenOver = members.some(([member]) => known.members.has(member));
      if (isTakenOver) this.counts.protocolChanges++;
      // A group that starts without members of the classic one has new generations. With migrated members the epoch
      // continues the generation.
      require(!isTakenOver || serverAssigned.epoch >= known.generation, 'G2', () =>
        `${group}: epoch ${serverAssigned.epoch} after generation ${known.generation}`);
    } else {
      for (const partition of taken)
        known.floor.set(this.#nameOf(partition), known.offsets.get(this.#nameOf(partition)) ?? 0);
    }
    if (serverAssigned.epoch !== known.generation) this.counts.epochs++;
    known.generation = serverAssigned.epoch;
    known.members = new Set(members.map(([member]) => member));
  }

  #has(known: KnownGroup, member: string, generation: number): void {
    known.had.set(member, (known.had.get(member) ?? new Set()).add(generation));
  }

  /** `TOPIC-PARTITION` for `TOPIC_ID/PARTITION`. */
  #nameOf(partition: string): string {
    const at = partition.lastIndexOf('/');
    const { control, parameters } = this.#world;
    const topic = parameters.topics.find(({ name }) => control.topicIdOf(name) === partition.slice(0, at));
    return `${topic?.name}-${partition.slice(at + 1)}`;
  }

  #committed(group: string, known: KnownGroup, { topic, partition, value }: OffsetRecord): void {
    const offset = value?.offset ?? -1;
    const name = `${topic}-${partition}`;
    this.counts.commits++;
    this.#checkCommitter(group, known, { topic, partition }, value?.metadata ?? '');
    const floor = known.floor.get(name) ?? 0;
    require(offset >= floor, 'G4', () =>
      `${group}: ${offset} is committed for ${name} in generation ${known.generation}; its owner started at ${floor}`);
    const end = this.#truth.of(this.#world.control.topicIdOf(topic) ?? '', partition, topic).highWatermark;
    require(offset <= end, 'G5', () => `${group}: ${offset} is committed for ${name}, whose high watermark is ${end}`);
    const processed = this.#progress.upTo(group, topic, partition);
    require(offset <= processed, 'G6', () =>
      `${group}: ${offset} is committed for ${name}, but only the records below ${processed} are processed`);
    known.offsets.set(name, offset);
    known.history.set(name, (known.history.get(name) ?? new Set()).add(offset));
  }

  /**
   * G4: a commit is from the current generation or epoch, or from the member that holds the partition. A member that
   * revokes partitions one after the other stays in its epoch meanwhile. Its delayed commit may arrive when the first
   * of them already has another owner: coordinators compare only the epoch, as Kafka's do.
   */
  #checkCommitter(
    group: string,
    { serverAssigned, members, generation }: KnownGroup,
    { topic, partition }: { readonly topic: string; readonly partition: number },
    stamp: string,
  ): void {
    if (stamp === '') return;
    const at = stamp.lastIndexOf('@');
    const [member, epoch] = [stamp.slice(0, at), Number(stamp.slice(at + 1))];
    const mayCommit =
      serverAssigned === undefined
        ? members.has(member) && epoch === generation
        : serverAssigned.epochOf(member) === epoch ||
          serverAssigned.holds(member, `${this.#world.control.topicIdOf(topic)}/${partition}`);
    require(mayCommit, 'G4', () =>
      `${group}: ${stamp} commits ${topic}-${partition} in generation ${generation}, which does not own it`);
  }
}

/** G1: no partition is assigned to two members of a generation. A static member may rejoin with another member id. */
function ownersIn(group: string, { generation, members }: GroupMetadataValue): Map<string, string> {
  const owners = new Map<string, string>();
  for (const { memberId, instanceId, assignment } of members) {
    for (const { topic, partition } of decodeAssignment(assignment).partitions) {
      const name = `${topic}-${partition}`;
      require(!owners.has(name), 'G1', () =>
        `${group}: generation ${generation} gives ${name} to ${owners.get(name)} and to ${memberId}`);
      owners.set(name, instanceId ?? memberId);
    }
  }
  return owners;
}
