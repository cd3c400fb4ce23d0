import type { GroupDescription } from '@naru/client';
import type { Flow, FlowNode } from '../api/applications.ts';
import type { ApiRequest } from '../api-route.ts';
import type { Health } from '../api-types.ts';
import type { BrokerView } from '../broker-view.ts';
import { countHealth, worstOf } from '../cluster/partition-health.ts';
import type { Connectors } from './connectors.ts';
import { describeReaders, topicsReadBy } from './streams.ts';

/** Describes which connectors, applications and groups read and write which topics, as far as the user may know. */
export async function describeFlow(request: ApiRequest, connectors: Connectors): Promise<Flow> {
  const { user, view } = request;
  const problems: string[] = [];
  const missing = (what: string) => (error: Error) => {
    problems.push(`${what} are missing. ${error.message}`);
    return [];
  };
  const [placed, readers] = await Promise.all([
    user.may('describe-configs', 'cluster') ? connectors.placed(request).catch(missing('Connectors')) : [],
    describeReaders(request).then(({ readers, omittedCount }) => {
      if (omittedCount > 0) problems.push(`Further groups without members are not shown: ${omittedCount}.`);
      return readers;
    }, missing('Groups and applications')),
  ]);
  const nodes: FlowNode[] = [];
  const edges: [number, number][] = [];
  const topics = new Map<string, number>();
  const indexOf = (topic: string): number => {
    if (!topics.has(topic)) topics.set(topic, nodes.push(topicNode(view, topic)) - 1);
    return topics.get(topic)!;
  };
  const add = (node: FlowNode, inputs: readonly string[], outputs: readonly string[]): void => {
    const index = nodes.push(node) - 1;
    for (const topic of inputs) edges.push([indexOf(topic), index]);
    for (const topic of outputs) edges.push([index, indexOf(topic)]);
  };
  for (const { name, type, summary, condition, topics } of placed) {
    add({ kind: 'connector', name, summary, condition }, type === 'sink' ? topics : [], type === 'sink' ? [] : topics);
  }
  const ofSinks = new Set(placed.filter(({ type }) => type === 'sink').map(({ group }) => group));
  for (const { group, application } of readers) {
    if (application !== undefined) {
      const { id: name, summary, condition, inputs, outputs } = application;
      add({ kind: 'application', name, summary, condition }, inputs, outputs);
    } else if (!ofSinks.has(group.groupId)) add(groupNode(group), await topicsReadBy(request, group), []);
  }
  return { nodes, edges, problems };
}

function groupNode({ groupId: name, state, members }: GroupDescription): FlowNode {
  if (members.length === 0) return { kind: 'group', name, summary: 'No members', condition: 'idle' };
  if (state !== 'Stable') return { kind: 'group', name, summary: 'Rebalancing', condition: 'warning' };
  return { kind: 'group', name, summary: counted(members.length, 'member'), condition: 'good' };
}

const byHealth: Readonly<Record<Health, { summary?: string; condition: FlowNode['condition'] }>> = {
  healthy: { condition: 'good' },
  'under-replicated': { summary: 'Under-replicated', condition: 'warning' },
  'under-min-isr': { summary: 'Too few in sync', condition: 'error' },
  offline: { summary: 'No leader', condition: 'error' },
};

function topicNode(view: BrokerView, name: string): FlowNode {
  const topic = view.cluster.topics.get(name);
  if (topic === undefined) return { kind: 'topic', name, summary: 'Deleted', condition: 'idle' };
  const { summary = counted(topic.partitions.length, 'partition'), condition } =
    byHealth[worstOf(countHealth(view, topic))];
  return { kind: 'topic', name, summary, condition };
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
