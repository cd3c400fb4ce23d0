// What the feeder, the workers and the checker agree on.

/** The workers of a workload and their input. */
export interface QueueShape {
  /** Each worker is a process. */
  readonly workers: number;
  readonly concurrency: number;
  readonly jobMs: number;
  /**
   * The number of jobs that the plain topic receives at once. Workers are then only killed. With 0, all topics receive
   * jobs throughout the run, and workers are also frozen and closed.
   */
  readonly backlog: number;
}

export const queueGroup = 'chaos-queue';
export const jobTopics = { plain: 'jobs', compacted: 'compacted', transactional: 'atomic', recreated: 'recreated' };
export const deadLetterTopic = 'dlq.jobs';
/** The default of `share.delivery.count.limit`. */
export const deliveryLimit = 5;
export const backoffMs = 200;
/** Short, so that the locks of a frozen worker expire within a run. */
export const lockMs = 4_000;

/** A `slow` job takes longer than `lockMs`, and a `flaky` job fails in its first attempt. */
export const soundKinds = ['plain', 'slow', 'flaky'] as const;
/** These jobs can only end as dead letters. A `lethal` job kills the process of its worker. */
export const doomedKinds = ['failing', 'rejected', 'undecodable', 'lethal'] as const;
export type JobKind = (typeof soundKinds)[number] | (typeof doomedKinds)[number];

/** The value of a record, which is unique in a run: `TOPIC/NUMBER/KIND`. */
export type Job = string;

/** The periods are prime, so that the kinds meet in varying batches and keys. */
const periods = { slow: 211, failing: 199, undecodable: 197, rejected: 101, flaky: 23 };

export function jobOf(topic: string, number: number): Job {
  const isLethal = topic === jobTopics.plain && [205, 255, 50_000].includes(number);
  const [kind] = Object.entries(periods).find(([, period]) => number % period === period >> 1) ?? ['plain'];
  return `${topic}/${number}/${isLethal ? 'lethal' : kind}`;
}

export const topicOf = (job: Job): string => job.slice(0, job.indexOf('/'));
export const kindOf = (job: Job): JobKind => job.slice(job.lastIndexOf('/') + 1) as JobKind;

export function topicsOf({ backlog }: QueueShape): string[] {
  return backlog > 0 ? [jobTopics.plain] : Object.values(jobTopics);
}
