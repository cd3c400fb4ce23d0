import { ProtocolError } from '@naru/kafka-protocol';
import { RecordError, VarintReader, varlongBytesMax, writeVarlong } from '@naru/record';

export const jobsPerPage = 256;

export interface DeadJob {
  readonly offset: number;
  /** A requeued job has been retried, and waits for room among the unfinished ranges. */
  readonly state: 'dead' | 'requeued';
  readonly cause: 'rejected' | 'exhausted';
  readonly hasLetter: boolean;
  readonly deliveryCount: number;
  readonly diedAtSeconds: number;
}

export interface JobSummary {
  count: number;
  /** Infinite if there is no job. */
  firstOffset: number;
}

/** Up to 256 dead jobs of one share partition. They stay encoded in memory, where a job takes about four bytes. */
export interface DeadJobPage extends Readonly<Record<DeadJob['state'], Readonly<JobSummary>>> {
  readonly bytes: Uint8Array;
  readonly lastOffset: number;
}

const flags = { requeued: 1, exhausted: 2, hasLetter: 4 } as const;
const flagsMax = 7;
const fieldsPerJob = 4;
const deliveryCountMax = 2 ** 31 - 1;

/** `ShareDeadJobPage` in `share_state.proto` describes the format. */
export function encodeDeadJobs(jobs: readonly DeadJob[]): Uint8Array {
  const bytes = new Uint8Array(jobs.length * fieldsPerJob * varlongBytesMax);
  let previous = { offset: 0, diedAtSeconds: 0 };
  let position = 0;
  for (const job of jobs.toSorted((a, b) => a.offset - b.offset)) {
    position = writeVarlong(bytes, position, job.offset - previous.offset);
    position = writeVarlong(bytes, position, job.diedAtSeconds - previous.diedAtSeconds);
    position = writeVarlong(bytes, position, job.deliveryCount);
    bytes[position++] =
      (job.state === 'requeued' ? flags.requeued : 0) |
      (job.cause === 'exhausted' ? flags.exhausted : 0) |
      (job.hasLetter ? flags.hasLetter : 0);
    previous = job;
  }
  return bytes.slice(0, position);
}

/** Returns the jobs in the order of their offsets. Throws `ProtocolError`. */
export function decodeDeadJobs(bytes: Uint8Array): DeadJob[] {
  const reader = new VarintReader(bytes);
  const jobs: DeadJob[] = [];
  try {
    while (reader.position < reader.end && jobs.length < jobsPerPage) jobs.push(readJob(reader, jobs.at(-1)));
  } catch (error) {
    throw error instanceof RecordError ? new ProtocolError('malformed', `a dead job: ${error.message}`) : error;
  }
  if (reader.position < reader.end) throw new ProtocolError('malformed', `a page has over ${jobsPerPage} dead jobs`);
  return jobs;
}

function readJob(reader: VarintReader, previous: DeadJob | undefined): DeadJob {
  const distance = reader.readVarlong();
  const offset = (previous?.offset ?? 0) + distance;
  const diedAtSeconds = (previous?.diedAtSeconds ?? 0) + reader.readVarlong();
  const deliveryCount = reader.readVarlong();
  const set = reader.readByte();
  const isExact = Number.isSafeInteger(offset) && Number.isSafeInteger(diedAtSeconds * 1_000);
  if (!isExact || distance < 0 || deliveryCount < 0 || deliveryCount > deliveryCountMax || set > flagsMax) {
    throw new ProtocolError('malformed', 'a field of a dead job is out of range');
  }
  return {
    offset,
    state: set & flags.requeued ? 'requeued' : 'dead',
    cause: set & flags.exhausted ? 'exhausted' : 'rejected',
    hasLetter: (set & flags.hasLetter) !== 0,
    deliveryCount,
    diedAtSeconds,
  };
}

/** Copies the bytes, which may be a part of a large buffer. Throws `ProtocolError`. */
export function deadJobPage(bytes: Uint8Array): DeadJobPage {
  const jobs = decodeDeadJobs(bytes);
  return {
    bytes: Buffer.alloc(bytes.length, bytes),
    lastOffset: jobs.at(-1)?.offset ?? -1,
    dead: summarizeJobs(jobs, 'dead', 0),
    requeued: summarizeJobs(jobs, 'requeued', 0),
  };
}

/** Summarizes the jobs in one state from an offset on. Only the pages that span this offset are decoded. */
export function summarizePages(pages: Iterable<DeadJobPage>, state: DeadJob['state'], fromOffset = 0): JobSummary {
  const total = { count: 0, firstOffset: Number.POSITIVE_INFINITY };
  for (const page of pages) {
    if (page.lastOffset < fromOffset) continue;
    const isWhole = page[state].firstOffset >= fromOffset;
    const { count, firstOffset } = isWhole ? page[state] : summarizeJobs(decodeDeadJobs(page.bytes), state, fromOffset);
    total.count += count;
    total.firstOffset = Math.min(total.firstOffset, firstOffset);
  }
  return total;
}

function summarizeJobs(jobs: readonly DeadJob[], state: DeadJob['state'], fromOffset: number): JobSummary {
  const matching = jobs.filter((job) => job.state === state && job.offset >= fromOffset);
  return { count: matching.length, firstOffset: matching[0]?.offset ?? Number.POSITIVE_INFINITY };
}
