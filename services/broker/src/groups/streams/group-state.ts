import { unreachable } from '@naru/runtime';
import type { StreamsGroupRecord, StreamsValue } from '../records/streams-group-records.ts';
import { type CurrentTasks, currentOf, currentValue, noCurrentTasks } from './current-tasks.ts';
import type { MemberMetadata } from './group-types.ts';
import { inRole, noTasks, roleOf, type TaskSet, taskKey, taskLists, taskSet } from './task-set.ts';
import { inputsOf, noTopology, type Topology } from './topology.ts';

export interface StreamsMember {
  readonly id: string;
  readonly metadata: MemberMetadata;
  readonly target: TaskSet;
  readonly current: CurrentTasks;
}

const noEpoch: StreamsValue<'streams-group'> = { epoch: 0, metadataHash: 0, stoppedBy: '' };
const noMetadata: MemberMetadata = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  rebalanceTimeoutMs: -1,
  topologyEpoch: 0,
  processId: '',
  userEndpoint: null,
  clientTags: [],
};

export function newMember(id: string): StreamsMember {
  return { id, metadata: noMetadata, target: noTasks, current: noCurrentTasks };
}

/**
 * The state of one streams group in the log. Only `apply` changes it (G8). The state depends only on the last record of
 * each key, in any order, because compaction retains only those records.
 */
export class StreamsGroupState {
  metadata = noEpoch;
  topology = noTopology;
  /** The group epoch for which the target assignment was computed. */
  targetEpoch = 0;
  readonly #members = new Map<string, StreamsMember>();
  /** The members that hold each task in each role, including members that still have to revoke it. */
  readonly #holders = new Map<string, Set<string>>();
  /** The id of the subtopology that reads each input topic. */
  #readers: ReadonlyMap<string, string> = new Map();

  get members(): ReadonlyMap<string, StreamsMember> {
    return this.#members;
  }

  get isBlank(): boolean {
    const hasEpoch = this.metadata !== noEpoch || this.targetEpoch !== 0;
    return !hasEpoch && this.topology === noTopology && this.#members.size === 0;
  }

  get inputTopics(): Iterable<string> {
    return this.#readers.keys();
  }

  /** The active task that reads a partition; undefined for a topic that the topology does not read. */
  taskOf(topic: string, partition: number): string | undefined {
    const subtopologyId = this.#readers.get(topic);
    return subtopologyId === undefined ? undefined : taskKey('active', subtopologyId, partition);
  }

  isHeld(key: string): boolean {
    return this.#holders.has(key);
  }

  /**
   * An active task has one owner. A process holds a task at most once in any role, because its members share the state
   * directory.
   */
  isFreeFor({ id, metadata }: StreamsMember, key: string): boolean {
    const others = (held: string): string[] => [...(this.#holders.get(held) ?? [])].filter((other) => other !== id);
    const owners = others(inRole('active', key));
    if (roleOf(key) === 'active' && owners.length > 0) return false;
    const holders = [...owners, ...others(inRole('standby', key))];
    return holders.every((other) => this.#members.get(other)?.metadata.processId !== metadata.processId);
  }

  apply(record: StreamsGroupRecord): void {
    switch (record.kind) {
      case 'streams-group':
        this.metadata = record.value ?? noEpoch;
        return;
      case 'streams-topology':
        this.#setTopology(record.value ?? noTopology);
        return;
      case 'streams-target-epoch':
        this.targetEpoch = record.value?.assignmentEpoch ?? 0;
        return;
      case 'streams-member':
        this.#change(record.member, { metadata: record.value ?? noMetadata });
        return;
      case 'streams-target':
        this.#change(record.member, { target: record.value === null ? noTasks : taskSet(record.value) });
        return;
      case 'streams-current':
        this.#setCurrent(record.member, record.value === null ? noCurrentTasks : currentOf(record.value));
        return;
      default:
        unreachable(record);
    }
  }

  /** The complete state as records. */
  records(group: string): readonly StreamsGroupRecord[] {
    return [
      ...[...this.#members.values()].flatMap((member) => memberRecords(group, member)),
      { kind: 'streams-target-epoch', group, value: { assignmentEpoch: this.targetEpoch } },
      { kind: 'streams-topology', group, value: this.topology },
      { kind: 'streams-group', group, value: this.metadata },
    ];
  }

  #setTopology(topology: Topology): void {
    this.topology = topology;
    this.#readers = new Map(
      topology.subtopologies.flatMap((one) => inputsOf(one).map((name) => [name, one.subtopologyId])),
    );
  }

  #setCurrent(id: string, current: CurrentTasks): void {
    const before = this.#members.get(id)?.current ?? noCurrentTasks;
    for (const key of [...before.assigned, ...before.pendingRevocation]) {
      const holders = this.#holders.get(key);
      holders?.delete(id);
      if (holders?.size === 0) this.#holders.delete(key);
    }
    for (const key of [...current.assigned, ...current.pendingRevocation]) {
      this.#holders.set(key, (this.#holders.get(key) ?? new Set<string>()).add(id));
    }
    this.#change(id, { current });
  }

  /** A member exists while any of its three records does. */
  #change(id: string, change: Partial<StreamsMember>): void {
    const member = { ...(this.#members.get(id) ?? newMember(id)), ...change };
    const isGone = member.metadata === noMetadata && member.target === noTasks && member.current === noCurrentTasks;
    if (isGone) this.#members.delete(id);
    else this.#members.set(id, member);
  }
}

export function memberRecords(
  group: string,
  { id: member, metadata, target, current }: StreamsMember,
): readonly StreamsGroupRecord[] {
  return [
    { kind: 'streams-current', group, member, value: currentValue(current) },
    { kind: 'streams-target', group, member, value: taskLists(target) },
    { kind: 'streams-member', group, member, value: metadata },
  ];
}

export function tombstonesFor(records: readonly StreamsGroupRecord[]): readonly StreamsGroupRecord[] {
  return records.map((record) => ({ ...record, value: null }));
}
