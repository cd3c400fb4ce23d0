import { ProtocolError } from '@naru/kafka-protocol';
import { decodeRecord, encodeRecord } from '../../../services/broker/src/groups/records/group-record.ts';
import { planTasks } from '../../../services/broker/src/groups/streams/task-plan.ts';
import { counting, internal, topologyOf } from '../../../services/broker/src/groups/streams/testing/topologies.ts';
import type { Topology } from '../../../services/broker/src/groups/streams/topology.ts';
import { topologyProblem } from '../../../services/broker/src/groups/streams/topology-problem.ts';
import { assertSame } from '../assert-same.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const bytesOf = (value: Topology | null) => encodeRecord({ kind: 'streams-topology', group: 'g', value });
const copartitionGroups = [{ sourceTopics: [0], sourceTopicRegex: [], repartitionSourceTopics: [0] }];
const cycle = topologyOf(
  { sourceTopics: ['a'], repartitionSourceTopics: [internal('x')], repartitionSinkTopics: ['y'], copartitionGroups },
  { sourceTopics: ['bb'], repartitionSourceTopics: [internal('y')], repartitionSinkTopics: ['x'], copartitionGroups },
);

/** Topologies of streams groups. Once the coordinator has created the topics of a valid one, the group is ready. */
export const target: FuzzTarget = {
  seeds: [counting('a'), cycle].map((topology) => Buffer.from(bytesOf(topology).value ?? [])),
  check: (input) => {
    const topology = decoded(() => decodeRecord(bytesOf(null).key, input), ProtocolError)?.value as
      | Topology
      | undefined;
    if (topology === undefined || topologyProblem(topology) !== undefined) return false;
    const sources = topology.subtopologies.flatMap(({ sourceTopics }) => sourceTopics);
    const topics = new Map(sources.map((name) => [name, 1 + name.length]));
    const plan = () => planTasks(topology, (name) => topics.get(name));
    const { missing } = plan();
    for (const { name, partitions } of missing) topics.set(name, partitions);
    if (missing.length > 0) assertSame(plan().obstacle, undefined);
    return true;
  },
};
