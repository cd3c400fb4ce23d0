import {
  backoffMs,
  deliveryLimit,
  doomedKinds,
  type Job,
  jobTopics,
  kindOf,
  soundKinds,
  topicOf,
} from '../workload/queue/jobs.ts';
import type { JobEvent, QueueHistory, QueueRecords } from '../workload/queue/queue-history.ts';
import { type Violation, Violations } from './violation.ts';

/** The first three figures count the jobs that the topics contain at the end. */
export interface QueueFigures {
  readonly jobs: number;
  readonly completed: number;
  /** Jobs that have a dead letter and were never completed. */
  readonly dead: number;
  /** Runs that began after the acceptance or rejection of their job was confirmed. */
  readonly late: number;
  /** Worker processes that the harness or a job has killed. */
  readonly kills: number;
}

/** Due times are whole milliseconds of the leader's wall clock. */
const clockToleranceMs = 5;

const isFinal = ({ step }: JobEvent): boolean => step === 'accepted' || step === 'rejected';
const isLethal = ({ job }: JobEvent): boolean => kindOf(job) === 'lethal';
const isDoomed = (job: Job): boolean => doomedKinds.some((kind) => kind === kindOf(job));
const isSameDelivery = (a: JobEvent, b: JobEvent): boolean => a.worker === b.worker && a.attempt === b.attempt;

/** Compares what the workers did with the jobs and the dead letters. The cluster's fault began at `faultMs`. */
export function checkQueue(history: QueueHistory, faultMs: number): Violation[] {
  const { events, records, overlaps, kills } = history;
  const violations = new Violations();
  const eventsOf = Map.groupBy(events, ({ job }) => job);
  for (const [job, own] of eventsOf) {
    const [final, second] = own.filter(isFinal);
    if (final && second)
      violations.add('Q2', `${job} was ${final.step} by ${final.worker} and ${second.step} by ${second.worker}`);
    for (const { worker, partition, atMs } of lateRuns(own)) {
      // Only a confirmation within an overlap can have overtaken a delivery.
      const isOutdated = overlaps.some(
        ({ of, fromMs, toMs }) => [worker, partition].includes(of) && fromMs <= (final?.atMs ?? 0) && atMs <= toMs,
      );
      if (!isOutdated) violations.add('Q2', `${job} ran on ${worker} after it was ${final?.step} by ${final?.worker}`);
    }
    for (const text of wrongAttempts(own)) violations.add('Q4', `${job} ${text}`);
  }
  if (records === undefined) violations.add('vacuous', 'the jobs and dead letters were not read');
  else checkEnds(records, events, violations);
  if (kills === 0) violations.add('vacuous', 'no worker was killed');
  const accepted = events.filter(({ step }) => step === 'accepted');
  if (!accepted.some(({ atMs }) => atMs < faultMs) || !accepted.some(({ atMs }) => atMs > faultMs))
    violations.add('vacuous', 'jobs were not accepted both before and after the start of the fault');
  return violations.list;
}

export function queueFiguresOf({ events, records, kills }: QueueHistory): QueueFigures {
  const [jobs, letters, completed] = [records?.jobs ?? [], new Set(records?.letters), completedJobs(events)];
  return {
    jobs: jobs.length,
    completed: jobs.filter((job) => completed.has(job)).length,
    dead: jobs.filter((job) => letters.has(job) && !completed.has(job)).length,
    late: [...Map.groupBy(events, ({ job }) => job).values()].flatMap(lateRuns).length,
    kills: kills + events.filter(isLethal).length,
  };
}

function checkEnds(records: QueueRecords, events: readonly JobEvent[], violations: Violations): void {
  const [jobs, letters, completed] = [new Set(records.jobs), new Set(records.letters), completedJobs(events)];
  for (const job of jobs) {
    if (completed.has(job) || letters.has(job)) continue;
    violations.add(isDoomed(job) ? 'Q5' : 'Q1', `${job} was not completed and has no dead letter`);
  }
  for (const job of new Set([...events.map((event) => event.job), ...letters])) {
    if (topicOf(job) === jobTopics.transactional && !jobs.has(job))
      violations.add('T5', `${job} was delivered although its transaction was aborted`);
  }
  // The harness may end the last attempt of a sound job, but another job must not.
  const crashed = new Set(events.filter(isLethal).map(({ worker }) => worker));
  const lastAttempts = new Map(events.filter(({ attempt }) => attempt === deliveryLimit).map((one) => [one.job, one]));
  for (const job of [...letters].filter((each) => !isDoomed(each))) {
    const last = lastAttempts.get(job);
    if (last === undefined) violations.add('neighbour', `${job} has a dead letter, but its last attempt never ran`);
    else if (last.step !== 'unconfirmed' && crashed.has(last.worker))
      violations.add('neighbour', `${job} lost its last attempt when another job killed ${last.worker}`);
  }
  const kinds = new Set(records.jobs.map(kindOf));
  for (const kind of [...soundKinds, ...doomedKinds])
    if (!kinds.has(kind)) violations.add('vacuous', `no job was ${kind}`);
}

function completedJobs(events: readonly JobEvent[]): Set<Job> {
  return new Set(events.filter(({ step }) => step === 'completed').map(({ job }) => job));
}

function lateRuns(own: readonly JobEvent[]): JobEvent[] {
  const finishedMs = own.find(isFinal)?.atMs ?? Number.POSITIVE_INFINITY;
  return own.filter(({ step, atMs }) => step === 'started' && atMs > finishedMs);
}

/** A confirmed release has stored the delivery count and the due time. */
function* wrongAttempts(own: readonly JobEvent[]): Generator<string> {
  const runs = own.filter(({ step }) => step === 'started');
  if (runs.some(({ attempt }) => attempt > deliveryLimit)) yield `had more than ${deliveryLimit} attempts`;
  const confirmed = own.filter((event) => event.step === 'released' || isFinal(event));
  const runOf = (event: JobEvent): JobEvent =>
    runs.findLast((run) => isSameDelivery(run, event) && run.atMs <= event.atMs) ?? event;
  const releases = confirmed.filter(({ step }) => step === 'released');
  if (releases.length >= deliveryLimit) yield `was retried after ${releases.length} failures`;
  for (const release of releases) {
    const { attempt, atMs } = runOf(release);
    for (const next of confirmed.map(runOf).filter((run) => run.atMs > atMs)) {
      // Crashes use none of a job's retries, so the count can reach the limit early. It then stays there.
      if (next.attempt < Math.min(attempt + 1, deliveryLimit))
        yield `had attempt ${next.attempt} after the release of attempt ${attempt}`;
      else if (next.atMs < atMs + backoffMs - clockToleranceMs)
        yield `was retried after only ${Math.round(next.atMs - atMs)} ms`;
    }
  }
}
