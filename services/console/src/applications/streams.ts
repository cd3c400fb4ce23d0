import type { GroupDescription, StreamsGroupDescription, StreamsGroupTask } from '@naru/client';
import { HttpError } from '@naru/http';
import type { StreamsApplication, StreamsTask } from '../api/applications.ts';
import type { ApiRequest } from '../api-route.ts';
import { findGroups } from '../cluster/find-ids.ts';
import { isShare, offsetsOf } from '../cluster/group-offsets.ts';
import { assignedTasks, parseReport, type ReportedTask, type ThreadReport } from './thread-report.ts';

/** A group that the user may describe. */
export interface Reader {
  readonly group: GroupDescription;
  readonly application: StreamsApplication | undefined;
}

interface Thread extends ThreadReport {
  readonly clientHost: string;
}

/** The maximum number of consumer groups without members that are described. */
const emptyGroupsMax = 200;
const internalSuffix = /-(changelog|repartition|subscription-(registration|response)-topic)$|-KTABLE-FK-JOIN-/;

export async function listApplications(request: ApiRequest): Promise<StreamsApplication[]> {
  return (await describeReaders(request)).readers.flatMap(({ application }) => application ?? []);
}

export async function describeApplication(request: ApiRequest): Promise<StreamsApplication> {
  const id = request.query.needed('id');
  const application = (await describeReaders(request, id)).readers[0]?.application;
  if (application === undefined) throw new HttpError(404, `there is no Streams application ${id}`);
  return application;
}

/** Describes the groups that consume, and recognizes the Streams applications among them. */
export async function describeReaders(
  request: ApiRequest,
  onlyId?: string,
): Promise<{ readonly readers: Reader[]; readonly omittedCount: number }> {
  const { access, view } = request;
  const prefixes = [...view.cluster.topics.keys()].filter((topic) => internalSuffix.test(topic)).map(prefixesOf);
  const search = { pinsActive: true, pinnedIds: [...new Set(prefixes.flat())], limit: emptyGroupsMax };
  const { items: listed, omittedCount } = await findGroups(request, search);
  const consumerIds = new Set(listed.filter((group) => !isShare(group)).map(({ groupId }) => groupId));
  // An internal topic belongs to the group whose id is its longest prefix.
  const owners = new Set(prefixes.map((ids) => ids.findLast((id) => consumerIds.has(id))));
  const wanted = listed
    .filter(({ groupId }) => groupId === (onlyId ?? groupId))
    .filter(({ protocolType }) => ['', 'consumer', 'streams', 'share'].includes(protocolType));
  const streamsIds = wanted.filter(({ type }) => type === 'Streams').map(({ groupId }) => groupId);
  const [groups, streamsGroups] = await Promise.all([
    wanted.length === 0 ? [] : access.admin.describeGroups(wanted.map(({ groupId }) => groupId)).settled(),
    streamsIds.length === 0 ? [] : access.admin.describeStreamsGroups(streamsIds).settled(),
  ]);
  const described = new Map(streamsGroups.filter(({ error }) => !error).map((one) => [one.groupId, one]));
  const readers: Reader[] = [];
  for (const group of groups) {
    if (group.error?.retriable) throw group.error;
    if (group.error !== undefined) continue;
    const streams = described.get(group.groupId);
    // A classic group names its assignor only while it is stable.
    const hasAssignor = group.protocol ? /^(stream$|naru-streams)/.test(group.protocol) : owners.has(group.groupId);
    const isApplication = streams !== undefined || hasAssignor || group.members.some(({ report }) => report);
    readers.push({ group, application: isApplication ? await applicationOf(request, group, streams) : undefined });
  }
  return { readers, omittedCount };
}

/** The topics of a group's assignment, or of its offsets while it has no assignment. */
export async function topicsReadBy({ access, view }: ApiRequest, group: GroupDescription): Promise<string[]> {
  const assigned = group.members.flatMap(({ assignment }) => assignment);
  const read = assigned.length > 0 ? assigned : await offsetsOf(access.admin, group);
  return [...new Set(read.map(({ topic }) => topic))].filter((topic) => view.cluster.topics.has(topic));
}

function prefixesOf(topic: string): string[] {
  return Array.from(topic.replace(internalSuffix, '').matchAll(/-/g), ({ index }) => topic.slice(0, index));
}

async function applicationOf(
  request: ApiRequest,
  group: GroupDescription,
  streams: StreamsGroupDescription | undefined,
): Promise<StreamsApplication> {
  const { groupId: id } = group;
  const threads = streams ? threadsOfStreamsGroup(streams) : threadsOfClassicGroup(group);
  const visible = (topics: readonly string[]): string[] =>
    [...new Set(topics)].filter((topic) => request.view.cluster.topics.has(topic));
  const external = (topics: readonly string[]): string[] =>
    visible(topics).filter((topic) => !(topic.startsWith(`${id}-`) && internalSuffix.test(topic)));
  const parts = threads.find(({ subtopologies }) => subtopologies.length > 0)?.subtopologies ?? [];
  const tasks = threads
    .flatMap(({ tasks, name, clientHost }) =>
      tasks.map((task) => ({ ...task, thread: name, host: clientHost.slice(1) })),
    )
    .sort((a, b) => byNumber.compare(a.id, b.id));
  return {
    id,
    ...summaryOf(streams?.state ?? group.state, tasks, threads.find(({ stuckTask }) => stuckTask)?.stuckTask),
    instances: new Set(threads.map(({ process }) => process)).size,
    threads: threads.length,
    inputs: external([...parts.flatMap(({ inputs }) => inputs), ...(await topicsReadBy(request, group))]),
    outputs: external(parts.flatMap(({ outputs }) => outputs)),
    subtopologies: parts.map((part) => ({ ...part, inputs: visible(part.inputs), outputs: visible(part.outputs) })),
    tasks,
  };
}

const byNumber = new Intl.Collator('en', { numeric: true });

function unreported(id: string, state: ReportedTask['state']): ReportedTask {
  return { id, state, restored: 0, total: 0 };
}

function threadsOfClassicGroup({ members }: GroupDescription): Thread[] {
  return members.map(({ clientId, clientHost, report, memberAssignment }) => ({
    name: clientId,
    clientHost,
    process: clientHost + clientId.replace(/-StreamThread-.*/, ''),
    subtopologies: [],
    tasks: assignedTasks(memberAssignment).map((id) => unreported(id, 'assigned')),
    ...parseReport(report),
  }));
}

function threadsOfStreamsGroup({ groupId, members, subtopologies: parts }: StreamsGroupDescription): Thread[] {
  const subtopologies = parts.map((part) => ({
    id: part.subtopologyId,
    inputs: [...part.sourceTopics, ...part.repartitionSourceTopics],
    outputs: part.repartitionSinkTopics,
    stores: part.stateChangelogTopics.map((topic) => topic.replace(`${groupId}-`, '').replace(/-changelog$/, '')),
  }));
  const tasksOf = (tasks: readonly StreamsGroupTask[], state: ReportedTask['state']): ReportedTask[] =>
    tasks.map(({ subtopologyId, partition }) => unreported(`${subtopologyId}_${partition}`, state));
  return members.map(({ clientId, clientHost, processId, report, assignment: { active, standby, warmup } }) => ({
    name: clientId,
    clientHost,
    process: processId,
    subtopologies,
    tasks: [...tasksOf(active, 'assigned'), ...tasksOf([...standby, ...warmup], 'standby')],
    ...parseReport(report),
  }));
}

function summaryOf(
  state: string,
  tasks: readonly StreamsTask[],
  stuckTask: string | undefined,
): Pick<StreamsApplication, 'summary' | 'condition'> {
  if (state === 'Empty' || state === 'Dead') return { summary: 'Stopped', condition: 'idle' };
  if (state === 'NotReady') return { summary: 'Waiting for topics', condition: 'error' };
  if (state !== 'Stable') return { summary: 'Rebalancing', condition: 'warning' };
  const isRestoring = tasks.some((task) => task.state === 'restoring');
  if (!isRestoring && stuckTask !== undefined)
    return { summary: `Waiting for task ${stuckTask}`, condition: 'warning' };
  return isRestoring ? { summary: 'Restoring', condition: 'warning' } : { summary: 'Running', condition: 'good' };
}
