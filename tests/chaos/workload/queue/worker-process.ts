/** One worker, as a process that is controlled over the IPC channel. A job's kind says what the handler does. */

import { openSync, writeSync } from 'node:fs';
import { Client, type ConsumerRecord, UnrecoverableError } from '@naru/client';
import { serveRequests } from '../../../harness/faults/agent.ts';
import { delay, monotonicMs } from '../../../harness/faults/monotonic.ts';
import { backoffMs, deadLetterTopic, type Job, kindOf, lockMs, type QueueShape, queueGroup, topicsOf } from './jobs.ts';
import type { JobEvent } from './queue-history.ts';

export interface WorkerProcessOptions {
  readonly name: string;
  readonly servers: string;
  readonly shape: QueueShape;
  readonly eventsFile: string;
  readonly writesDeadLetters: boolean;
}

type Request =
  /** Sends a message when the worker has joined, and responds when it has closed. */
  | { readonly id: number; readonly command: 'run'; readonly options: WorkerProcessOptions }
  | { readonly id: number; readonly command: 'close' };

const closing = new AbortController();

function deserialize(bytes: Uint8Array | null): Job {
  const job = Buffer.from(bytes ?? []).toString();
  if (kindOf(job) === 'undecodable') throw new Error(`${job} cannot be decoded`);
  return job;
}

async function perform(job: Job, attempt: number, jobMs: number): Promise<void> {
  const kind = kindOf(job);
  if (kind === 'lethal') process.kill(process.pid, 'SIGKILL');
  await delay(kind === 'slow' ? 1.25 * lockMs : jobMs);
  if (kind === 'rejected') throw new UnrecoverableError(`${job} is rejected`);
  if (kind === 'failing' || (kind === 'flaky' && attempt === 1)) throw new Error(`${job} fails`);
}

async function run({ name, servers, shape, eventsFile, writesDeadLetters }: WorkerProcessOptions): Promise<void> {
  const file = openSync(eventsFile, 'a');
  const attempts = new WeakMap<object, number>();
  // The write is synchronous, so that it survives the process.
  const report = (record: ConsumerRecord<unknown, unknown>, step: JobEvent['step']): void => {
    const [job, partition] = [String(record.value), `${record.topic}-${record.partition}`];
    const attempt = attempts.get(record);
    if (attempt === undefined) return;
    const event: JobEvent = { step, job, partition, attempt, worker: name, atMs: monotonicMs() };
    writeSync(file, `${JSON.stringify(event)}\n`);
  };
  await using client = new Client({ bootstrapServers: servers, clientId: name, requestTimeoutMs: 5_000 });
  const worker = client.worker(
    {
      groupId: queueGroup,
      topics: topicsOf(shape),
      concurrency: shape.concurrency,
      retry: { backoffMs },
      ...(writesDeadLetters && { deadLetter: deadLetterTopic }),
      value: { deserialize },
      signal: closing.signal,
      onSettled: report,
    },
    async (record, { attempt, signal }) => {
      attempts.set(record, attempt);
      report(record, 'started');
      await perform(String(record.value), attempt, shape.jobMs);
      signal.throwIfAborted();
      report(record, 'completed');
    },
  );
  const announce = async (): Promise<void> => {
    while (worker.health().status === 'joining') await delay(50);
    process.send?.({ hasJoined: true });
  };
  await Promise.all([announce(), worker.done]);
}

serveRequests(async (request: Request) => (request.command === 'run' ? run(request.options) : closing.abort()));
