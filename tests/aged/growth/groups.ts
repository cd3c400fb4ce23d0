// The growth of offsets, members and assignments.
import { apis } from '@naru/kafka-protocol';
import { groupMethods } from '@naru/rpc';
import { topologyOf } from '../../../services/broker/src/groups/streams/testing/topologies.ts';
import { commit } from '../../harness/aged/requests.ts';
import { inParallel, retry } from '../../harness/aged/wire.ts';
import { range } from '../../harness/expensive-requests.ts';
import { type Growth, nameOf, type Stage, topic } from './stage.ts';

const offsets = (count: number, metadata = '') => ({ topics: [topic], partitions: range(count), metadata });

export const newOffsets: Growth = {
  name: 'groups with offsets',
  kinds: ['groups'],
  steps: 12_000,
  step: ({ wire }, i) => commit(wire, nameOf(i), offsets(50)),
};

export const largeOffsets: Growth = {
  name: 'offsets with long names and metadata',
  kinds: ['groups'],
  steps: 1_200,
  step: ({ wire }, i) => commit(wire, nameOf(i, 1_024), offsets(10, nameOf('€', 4_000))),
};

export const growingOffsets: Growth = {
  name: 'offsets in small steps',
  kinds: ['groups'],
  steps: 200 * 12,
  partitions: 500,
  heapMiB: 128,
  step: ({ wire }, i) => commit(wire, nameOf(i % 200), offsets(500, 'x'.repeat(125 * Math.floor(i / 200)))),
};

type GroupType = 'consumer' | 'share' | 'streams';

/** Joins the group, or continues the membership. Each group has the members that `memberId` names. */
export async function heartbeat(stage: Stage, type: GroupType, groupId: string, fields: object, memberId = 'm') {
  const key = `member ${type} ${groupId} ${memberId}`;
  const memberEpoch = (stage.notes.get(key) as number | undefined) ?? 0;
  const tasks = { activeTasks: [], standbyTasks: [], warmupTasks: [] };
  const joining = { ...tasks, topicPartitions: [], rebalanceTimeoutMs: 900_000, processId: 'process' };
  const request = { groupId, memberId, memberEpoch, ...fields, ...(memberEpoch === 0 ? joining : { topology: null }) };
  stage.notes.set(key, memberEpoch);
  const api = apis[`${type}GroupHeartbeat`] as typeof apis.shareGroupHeartbeat;
  stage.notes.set(key, (await stage.kafka(api, 1, request)).memberEpoch);
}

/** Stands for the end of the sessions, which outlast the test so that a slow machine also fills the heap. */
export function leaveAll(stage: Stage): Promise<void> {
  const members = [...stage.notes.keys()].filter((key) => key.startsWith('member '));
  return inParallel(members.length, 16, async (i) => {
    const [, type, groupId = '', memberId] = (members[i] as string).split(' ');
    const leave = (): Promise<unknown> =>
      type === 'classic'
        ? stage.kafka(apis.leaveGroup, 4, { groupId, members: [{ memberId: '', groupInstanceId: 'instance' }] })
        : heartbeat(stage, type as GroupType, groupId, { memberEpoch: -1 }, memberId);
    await retry(leave).catch((error: Error) => {
      if (!/UNKNOWN_MEMBER_ID|GROUP_ID_NOT_FOUND/.test(error.message)) throw error;
    });
  });
}

const ofMembers = { kinds: ['members', 'groups'], cure: leaveAll } as const;
const namesOf = (i: number, count: number, length = 0): string[] =>
  range(count).map((j) => nameOf(`${i}-${j}`, length));
const reading = (names: string[]) => ({ subscribedTopicNames: names, topology: topologyOf({ sourceTopics: names }) });

export function members(type: GroupType): Record<'items' | 'larger' | 'steps', Growth[]> {
  const items: Growth = {
    ...ofMembers,
    name: `${type} groups`,
    steps: 30_000,
    width: 32,
    partitions: 4,
    step: (stage, i) => heartbeat(stage, type, nameOf(i >> 1), reading([topic]), `member-${i}`),
  };
  const larger: Growth = {
    ...ofMembers,
    name: `${type} members with many topics`,
    steps: 3_000,
    step: (stage, i) => heartbeat(stage, type, nameOf(i), reading(namesOf(i, 500, 40))),
  };
  const steps: Growth = {
    ...ofMembers,
    name: `${type} members in small steps`,
    steps: 400 * 40,
    step(stage, i) {
      const [group, round] = [i % 400, 1 + Math.floor(i / 400)];
      const clientTags = namesOf(i, 100).map((key) => ({ key, value: nameOf('', Math.min(1_000, 125 * round)) }));
      const fields =
        type === 'streams' ? { ...reading([topic]), clientTags } : reading(namesOf(group, 50 * round, 240));
      return heartbeat(stage, type, nameOf(group), fields);
    },
  };
  return { items: [items], larger: [larger], steps: [steps] };
}

/** No request of the members says that their assignments will grow. */
export function laterAssignments(type: 'consumer' | 'streams'): Growth {
  const subscription = type === 'consumer' ? { subscribedTopicRegex: 'extra-.*' } : reading([nameOf('later')]);
  return {
    ...ofMembers,
    name: `${type} assignments of a later topic`,
    steps: 600,
    isVolatile: true,
    async prepare(stage) {
      await inParallel(600, 16, (i) => heartbeat(stage, type, nameOf(i), subscription));
      await stage.createTopics([nameOf('later')], 300);
    },
    step: (stage, i) => heartbeat(stage, type, nameOf(i), {}).then(() => heartbeat(stage, type, nameOf(i), {})),
  };
}

export const taskOffsets: Growth = {
  ...ofMembers,
  name: 'task offsets of streams members',
  steps: 600,
  isVolatile: true,
  step(stage, i) {
    const taskOffsets = range(2_000).map((partition) => ({ subtopologyId: 'counts', partition, offset: 0 }));
    return heartbeat(stage, 'streams', nameOf(i), { ...reading([topic]), taskOffsets });
  },
};

const timeouts = { sessionTimeoutMs: 1_800_000, rebalanceTimeoutMs: 1_800_000 };

/** The only member of a classic group completes a rebalance. */
async function rebalance(stage: Stage, groupId: string, names: readonly string[], assignmentBytes = 50) {
  const key = `member classic ${groupId}`;
  const member = { groupId, groupInstanceId: 'instance', memberId: (stage.notes.get(key) as string) ?? '' };
  const protocols = names.map((name) => ({ name, metadata: new Uint8Array(50) }));
  const join = { ...member, ...timeouts, protocolType: 'other', protocols };
  const { memberId, generationId } = await stage.kafka(apis.joinGroup, 7, join);
  stage.notes.set(key, memberId);
  const assignments = [{ memberId, assignment: new Uint8Array(assignmentBytes) }];
  await stage.kafka(apis.syncGroup, 4, { ...member, memberId, generationId, assignments });
  return { ...member, memberId, generationId };
}

export const classicGroups: Growth = {
  ...ofMembers,
  name: 'classic groups',
  steps: 25_000,
  width: 32,
  step: (stage, i) => rebalance(stage, nameOf(i), ['range']),
};

export const memberIds: Growth = {
  name: 'member ids that never join',
  kinds: ['members'],
  steps: 30_000,
  isVolatile: true,
  async step(stage, i) {
    const protocols = [{ name: 'range', metadata: new Uint8Array() }];
    const join = { ...timeouts, groupId: nameOf(i, 1_000), memberId: '', protocolType: 'other', protocols };
    await stage.kafka(apis.joinGroup, 7, join).catch((error: Error) => {
      if (error.message !== 'MEMBER_ID_REQUIRED') throw error;
    });
  },
};

export const growingProtocols: Growth = {
  ...ofMembers,
  name: 'classic members in small steps',
  steps: 800 * 5,
  step: (stage, i) =>
    rebalance(stage, nameOf(i % 800), ['range', ...namesOf(i, 99, Math.min(1_000, 125 * Math.floor(i / 800)))]),
};

export const classicAssignments: Growth = {
  ...ofMembers,
  name: 'classic assignments',
  steps: 400,
  exceedsHeap: 'An assignment is a buffer.',
  step: (stage, i) => rebalance(stage, nameOf(i), ['range'], 300_000),
};

export const reports: Growth = {
  ...ofMembers,
  name: 'reports of members',
  steps: 1_500,
  isVolatile: true,
  async step(stage, i) {
    const member = await rebalance(stage, nameOf(i), ['range']);
    for (const length of [20_000, 40_000, 60_000])
      await stage.grpc(groupMethods.heartbeat, { ...member, report: nameOf(i, length) });
  },
};
