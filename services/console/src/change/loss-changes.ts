import { HttpError } from '@naru/http';
import { counted, type Planner, patiently } from './plan.ts';
import { topicIn } from './topic-changes.ts';

/** The latest time that a `Date` can have. */
const dateMsMax = 8.64e15;

export const clearLosses: Planner = async (input, { user, access }) => {
  const group = input.only('group').text('group');
  user.require('read', 'group', group);
  const losses = await access.admin.listGroupLosses(group);
  return {
    summary: `Clear the losses of ${group}. This ends their warnings and alerts, and changes no record or job.`,
    columns: ['Topic', 'Partition', 'Lost', 'Discarded'],
    rows: losses.map(({ topic, partition, lost, discarded }) => [topic, partition, lost, discarded]),
    apply: async (admin) => {
      await admin.clearGroupLosses(group);
      return `The losses of ${group} were cleared.`;
    },
  };
};

export const retryDeadJob: Planner = async (input, request) => {
  const group = input.only('group', 'topic', 'partition', 'offset').text('group');
  request.user.require('read', 'group', group);
  const { name: topic } = topicIn(input, 'read', request);
  const [partition, offset] = [input.count('partition'), input.count('offset', Number.MAX_SAFE_INTEGER)];
  const selection = { topic, partition, offsets: [BigInt(offset)] };
  const [job] = await request.access.admin.listDeadJobs(group, selection);
  if (job === undefined) {
    const reason = 'it may have been retried, or its record deleted';
    throw new HttpError(404, `offset ${offset} of ${topic}-${partition} is not a dead job of ${group}: ${reason}`);
  }
  return {
    summary: `Deliver this job to ${group} again. Other groups do not receive it.`,
    columns: ['Topic', 'Partition', 'Offset', 'Deliveries'],
    rows: [[topic, partition, offset, job.deliveryCount]],
    apply: async (admin) => retriedText(await admin.retryDeadJobs(group, selection).orThrow()),
  };
};

export const retryDeadJobs: Planner = async (input, request) => {
  const { user, access } = request;
  const group = input.only('group', 'topic', 'since').text('group');
  user.require('read', 'group', group);
  const chosen = input.has('topic') ? topicIn(input, 'read', request).name : undefined;
  const since = input.has('since') ? input.count('since', dateMsMax) : undefined;
  const offsets = await access.admin.listShareGroupOffsets(group).settled();
  const dead = offsets.filter(({ topic, unprocessed }) => unprocessed?.retryable && topic === (chosen ?? topic));
  const jobs = since === undefined ? 'all dead jobs' : `the jobs that have died since ${new Date(since).toISOString()}`;
  const readable = dead.filter(({ topic }) => user.may('read', 'topic', topic));
  const topics = [...new Set(readable.map(({ topic }) => topic))];
  return {
    summary: `Deliver ${jobs}${chosen === undefined ? '' : ` in ${chosen}`} to ${group} again. Other groups do not receive them.`,
    columns: ['Topic', 'Partition', since === undefined ? 'Jobs' : 'Jobs at most'],
    rows: readable.map(({ topic, partition, unprocessed }) => [topic, partition, unprocessed?.retryable ?? 0]),
    warnings: readable.length < dead.length ? ['The jobs in topics that you may not read stay dead.'] : [],
    // Jobs that keep dying must not make every preview out of date.
    basis: topics,
    apply: async (admin) => {
      const retries = topics.map((topic) => admin.retryDeadJobs(group, { topic, since, ...patiently }).orThrow());
      return retriedText((await Promise.all(retries)).flat());
    },
  };
};

function retriedText(outcomes: readonly { readonly retried: number }[]): string {
  const count = outcomes.reduce((sum, { retried }) => sum + retried, 0);
  return `${counted(count, 'job')} returned to the queue.`;
}
