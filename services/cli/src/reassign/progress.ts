import type { Admin, OngoingReassignment, TopicDescription } from '@naru/client';
import { partitionName, sortedPartitions } from '../partitions.ts';
import type { Placement } from './reassignment-file.ts';

/** `--verify`. Returns whether all of these reassignments have ended. */
export async function verify(admin: Admin, wanted: readonly Placement[]): Promise<boolean> {
  const ongoing = new Set((await admin.listPartitionReassignments(wanted)).map(partitionName));
  const names = [...new Set(wanted.map(({ topic }) => topic))];
  const topics = new Map((await admin.describeTopics(names).settled()).map((topic) => [topic.name, topic]));
  const lines = sortedPartitions(wanted).map((placement) => {
    const topic = topics.get(placement.topic);
    const found = topic === undefined || 'error' in topic ? undefined : topic;
    return statusLine(placement, ongoing.has(partitionName(placement)), found);
  });
  process.stdout.write(`${['Status of partition reassignment:', ...lines].join('\n')}\n`);
  return ongoing.size === 0;
}

function statusLine(placement: Placement, isOngoing: boolean, topic: TopicDescription | undefined): string {
  const name = partitionName(placement);
  const found = topic?.partitions.find(({ partition }) => partition === placement.partition);
  if (found === undefined) return `There is no active reassignment of partition ${name}, and it does not exist.`;
  const [current, wanted] = [found.replicas.join(','), placement.replicas.join(',')];
  if (isOngoing) return `Reassignment of partition ${name} is still in progress.`;
  if (current === wanted) return `Reassignment of partition ${name} is completed.`;
  return `There is no active reassignment of partition ${name}, but replica set is ${current} rather than ${wanted}.`;
}

/** `--list`. */
export async function list(admin: Admin): Promise<void> {
  const ongoing = sortedPartitions(await admin.listPartitionReassignments());
  const lines = ongoing.map(ongoingLine);
  process.stdout.write(
    lines.length === 0
      ? 'No partition reassignments found.\n'
      : `${['Current partition reassignments:', ...lines].join('\n')}\n`,
  );
}

function ongoingLine({ replicas, addingReplicas, removingReplicas, ...partition }: OngoingReassignment): string {
  const part = (name: string, ids: readonly number[]): string =>
    ids.length === 0 ? '' : ` ${name}: ${ids.join(',')}.`;
  return `${partitionName(partition)}: replicas: ${replicas.join(',')}.${part('adding', addingReplicas)}${part('removing', removingReplicas)}`;
}
