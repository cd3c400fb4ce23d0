// What the health says about records that have waited for long.
import type { TopicPartition } from '@naru/client';
import { partitionName } from '../assignment/task-layout.ts';
import type { Problem } from '../worker/thread-context.ts';

export function stuckWriter(taskId: string): Problem {
  const causes = 'Its instance may be down, restoring its stores or waiting for a promise';
  return {
    taskId,
    reason: `records are waiting for task ${taskId}, which has input but commits none of it. ${causes}`,
  };
}

export function openTransaction(taskId: string, place: TopicPartition): Problem {
  const command = `kafka-transactions.sh describe-producers --topic ${place.topic} --partition ${place.partition}`;
  return {
    taskId,
    reason: `records are waiting for an open transaction in ${partitionName(place)} to end or time out. '${command}' shows its producer`,
  };
}

export function newInput(taskId: string): Problem {
  return { taskId, reason: `records are waiting for a rebalance that assigns new input partitions to task ${taskId}` };
}

export function unknownState(what: string, { message }: Error): Problem {
  return { reason: `records are waiting, because ${what} is unknown: ${message}` };
}
