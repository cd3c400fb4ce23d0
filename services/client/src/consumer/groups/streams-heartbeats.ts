import { streamsStatusCodes } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import type { CoordinatorLink } from '../../cluster/coordinator-link.ts';
import type { StreamsAssignment, StreamsHost, StreamsProtocol } from './application-member.ts';
import { type HeartbeatFields, type HeartbeatOptions, type Heartbeats, joinEpoch } from './heartbeats.ts';

type Response = groups.StreamsGroupHeartbeatResponse;

const nothing: StreamsAssignment = { active: [], standby: [], activeByHost: [], standbyByHost: [], status: {} };
const statusNames = new Map<number, string>(Object.entries(streamsStatusCodes).map(([name, code]) => [code, name]));

/**
 * The heartbeats of KIP-1071. They list the tasks of the target assignment and all tasks that the application may still
 * have open, because the coordinator assigns unlisted tasks to other members.
 */
export class StreamsHeartbeats implements Heartbeats<Response> {
  readonly #link: CoordinatorLink;
  readonly #member: StreamsProtocol;
  readonly #held: () => readonly StreamsAssignment[];
  #target = nothing;
  #endpointEpoch = 0;

  /** `held` returns the assignments whose tasks may be open. */
  constructor(link: CoordinatorLink, member: StreamsProtocol, held: () => readonly StreamsAssignment[]) {
    this.#link = link;
    this.#member = member;
    this.#held = held;
  }

  /** Returns the same object until the coordinator reports a change. */
  get target(): StreamsAssignment {
    return this.#target;
  }

  send(fields: HeartbeatFields, options: HeartbeatOptions): Promise<Response> {
    const member = this.#member;
    const held = fields.memberEpoch > joinEpoch ? [...this.#held(), this.#target] : [];
    const active = new Set(held.flatMap((one) => one.active));
    const standby = new Set(held.flatMap((one) => one.standby).filter((id) => !active.has(id)));
    const sums = fields.memberEpoch < joinEpoch ? [] : [...member.offsetSums()];
    const request = {
      ...fields,
      endpointInformationEpoch: this.#endpointEpoch,
      topology: fields.memberEpoch === joinEpoch ? { epoch: 0, subtopologies: [...member.subtopologies] } : undefined,
      owned: { activeTasks: bySubtopology(active), standbyTasks: bySubtopology(standby), warmupTasks: [] },
      processId: member.processId,
      userEndpoint: member.endpoint,
      clientTags: [],
      taskOffsets: sums.map(([id, offset]) => ({ ...splitTaskId(id), offset })),
      report: member.report?.(),
      shutdownApplication: member.isStopping(),
    };
    return this.#link.call(groupMethods.streamsGroupHeartbeat, request, options);
  }

  accept(response: Response): boolean {
    const { assignment, hasEndpoints } = response;
    const before = this.#target;
    const target = {
      active: assignment ? taskIds(assignment.activeTasks) : before.active,
      standby: assignment ? taskIds([...assignment.standbyTasks, ...assignment.warmupTasks]) : before.standby,
      activeByHost: hasEndpoints ? hostsOf(response, 'activePartitions') : before.activeByHost,
      standbyByHost: hasEndpoints ? hostsOf(response, 'standbyPartitions') : before.standbyByHost,
      status: Object.fromEntries(
        response.status.map((one) => [statusNames.get(one.statusCode) ?? one.statusCode, one.statusDetail]),
      ),
    };
    this.#endpointEpoch = response.endpointInformationEpoch;
    if (JSON.stringify(target) !== JSON.stringify(before)) this.#target = target;
    return this.#target !== before;
  }

  forget(): void {
    this.#target = nothing;
    this.#endpointEpoch = 0;
  }
}

export function splitTaskId(id: string): { subtopologyId: string; partition: number } {
  const at = id.lastIndexOf('_');
  return { subtopologyId: id.slice(0, at), partition: Number(id.slice(at + 1)) };
}

function taskIds(tasks: readonly groups.StreamsTaskIds[]): string[] {
  return tasks.flatMap(({ subtopologyId, partitions }) => partitions.map((one) => `${subtopologyId}_${one}`)).sort();
}

function bySubtopology(ids: ReadonlySet<string>): groups.StreamsTaskIds[] {
  const grouped = groupBy(Array.from(ids, splitTaskId), ({ subtopologyId }) => subtopologyId);
  return Array.from(grouped, ([subtopologyId, tasks]) => ({
    subtopologyId,
    partitions: tasks.map((one) => one.partition),
  }));
}

function hostsOf(response: Response, role: 'activePartitions' | 'standbyPartitions'): StreamsHost[] {
  return response.partitionsByUserEndpoint.flatMap(({ userEndpoint, [role]: topics }) => {
    const partitions = topics.flatMap((one) => one.partitions.map((partition) => ({ topic: one.topic, partition })));
    return userEndpoint === undefined ? [] : [{ ...userEndpoint, partitions }];
  });
}
