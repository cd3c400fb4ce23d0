import { shareMethods, type shares, type UnaryMethod } from '@naru/rpc';
import type { Cluster } from '../cluster/cluster.ts';
import { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkOptions, isCount, isListOf, isPartition, isText, mustBe } from '../usage.ts';
import { checkGroup } from './admin-usage.ts';
import type { TimeLimit } from './call-runner.ts';
import { readRecordsAt } from './dead-job-records.ts';
import type { DeadJob, DeadJobSelection, ListDeadJobsOptions, RetriedJobs } from './dead-job-results.ts';
import { toError } from './group-admin.ts';
import { callOptions } from './ignored-arguments.ts';
import { comparePartitions, type ShareOffsetAdmin } from './share-offset-admin.ts';

/** The limit of the brokers. */
const jobsPerRequest = 2_000;
const partitionsAtOnce = 32;
const selectionOptions = ['topic', 'partition', 'offsets', 'since', ...callOptions];

/** The selected jobs of one partition. */
interface Scan {
  readonly groupId: string;
  readonly place: TopicPartition;
  readonly selection: DeadJobSelection;
  readonly deadlineMs: number;
}

/** Lists and retries the dead jobs of share groups at the leaders of their partitions. */
export class DeadJobAdmin {
  readonly #cluster: Cluster;
  readonly #offsets: ShareOffsetAdmin;

  constructor(cluster: Cluster, offsets: ShareOffsetAdmin) {
    this.#cluster = cluster;
    this.#offsets = offsets;
  }

  async list(groupId: string, options: ListDeadJobsOptions, limit: TimeLimit): Promise<DeadJob[]> {
    checkSelection('listDeadJobs', groupId, options, [...selectionOptions, 'after', 'limit', 'includeRecords']);
    const { after, limit: countMax = 1_000, includeRecords } = options;
    mustBe(isCount(countMax) && countMax > 0, "listDeadJobs's option 'limit' must be a positive integer");
    const isJob = after === undefined || (isPartition(after) && isOffset(after.offset));
    mustBe(isJob, "listDeadJobs's option 'after' takes the last job of the previous page");
    const all = await this.#scans(groupId, options, limit);
    const scans = all.filter(({ place }) => after === undefined || comparePartitions(place, after) >= 0);
    const listed = async (scan: Scan, count: number): Promise<{ scan: Scan; dead: shares.DeadJob[] }> => {
      const firstOffset = after && comparePartitions(scan.place, after) === 0 ? Number(after.offset) + 1 : 0;
      const dead: shares.DeadJob[] = [];
      for await (const page of this.#pages(scan, firstOffset, count)) dead.push(...page);
      return { scan, dead };
    };
    const jobs: DeadJob[][] = [];
    // The first partition may fill the page, so the number that are asked together begins with one.
    for (let left = countMax, width = 1; left > 0 && scans.length > 0; width = Math.min(4 * width, partitionsAtOnce)) {
      const found = await Promise.all(scans.splice(0, width).map((scan) => listed(scan, left)));
      const described = found.map(({ scan, dead }) => {
        const shown = dead.slice(0, left);
        left -= shown.length;
        return this.#describe(scan, shown, Boolean(includeRecords));
      });
      jobs.push(...(await Promise.all(described)));
    }
    return jobs.flat();
  }

  async #describe(scan: Scan, dead: readonly shares.DeadJob[], includeRecords: boolean): Promise<DeadJob[]> {
    const { place, deadlineMs } = scan;
    const offsets = includeRecords ? dead.map(({ offset }) => offset) : [];
    const records = await readRecordsAt(this.#cluster, place, offsets, deadlineMs);
    return dead.map(({ offset, isExhausted, deliveryCount, diedAtMs: diedAt, hasLetter }) => {
      const cause = isExhausted ? 'exhausted' : 'rejected';
      return { ...place, offset: BigInt(offset), cause, deliveryCount, diedAt, hasLetter, record: records.get(offset) };
    });
  }

  async retry(groupId: string, selection: DeadJobSelection, limit: TimeLimit): Promise<RetriedJobs[]> {
    checkSelection('retryDeadJobs', groupId, selection, selectionOptions);
    const scans = await this.#scans(groupId, selection, limit);
    return Promise.all(scans.map((scan) => this.#retryIn(scan)));
  }

  async #retryIn(scan: Scan): Promise<RetriedJobs> {
    const { groupId, place, selection } = scan;
    const notDead = new Set(selection.offsets?.map(BigInt));
    let retried = 0;
    try {
      for await (const page of this.#pages(scan, 0, Number.POSITIVE_INFINITY)) {
        const offsets = page.map(({ offset }) => offset);
        await this.#atLeader(scan, shareMethods.retryDeadJobs, { groupId, ...place, offsets });
        retried += offsets.length;
        for (const offset of offsets) notDead.delete(BigInt(offset));
      }
      return { ...place, retried, notDead: [...notDead], error: undefined };
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      return { ...place, retried, notDead: [], error };
    }
  }

  /** Passes once over the offsets that were delivered when it began, so it ends even if jobs keep dying. */
  async *#pages(scan: Scan, firstOffset: number, countMax: number): AsyncGenerator<shares.DeadJob[]> {
    const { groupId, place, selection } = scan;
    const named = selection.offsets && [...new Set(selection.offsets.map(Number))].sort((a, b) => a - b);
    const diedSinceMs = Number(selection.since ?? 0);
    let endOffset = Number.POSITIVE_INFINITY;
    for (let fromOffset = firstOffset, left = countMax; fromOffset < endOffset && left > 0; ) {
      const offsets = named?.filter((offset) => offset >= fromOffset).slice(0, jobsPerRequest) ?? [];
      if (named !== undefined && offsets.length === 0) return;
      const maxJobs = Math.min(left, jobsPerRequest);
      const request = { groupId, ...place, fromOffset: offsets[0] ?? fromOffset, maxJobs, offsets, diedSinceMs };
      const response = await this.#atLeader(scan, shareMethods.listDeadJobs, request);
      endOffset = Math.min(endOffset, response.endOffset);
      const jobs = response.jobs.filter(({ offset }) => offset < endOffset);
      if (jobs.length > 0) yield jobs;
      left -= jobs.length;
      fromOffset = (jobs[maxJobs - 1]?.offset ?? offsets.at(-1) ?? endOffset) + 1;
    }
  }

  async #scans(groupId: string, selection: DeadJobSelection, limit: TimeLimit): Promise<Scan[]> {
    const selected = await this.#offsets.select(groupId, selection, limit);
    const places = selected.map(({ topic, partition }) => ({ topic, partition }));
    return places.map((place) => ({ groupId, place, selection, deadlineMs: limit.deadlineMs() }));
  }

  async #atLeader<Request, Response extends shares.RetryDeadJobsResponse>(
    { place, selection, deadlineMs }: Scan,
    method: UnaryMethod<Request, Response>,
    request: Request,
  ): Promise<Response> {
    const { metadata, calls } = this.#cluster;
    const { topic, partition } = place;
    await metadata.topic(topic, deadlineMs, { partitionsMin: partition + 1 });
    selection.signal?.throwIfAborted();
    return calls.send(
      ({ brokers }) => brokers.get(metadata.partition(topic, partition)?.leaderId ?? -1),
      method,
      request,
      {
        deadlineMs,
        check: (response) => toError(response, place),
      },
    );
  }
}

function isOffset(value: unknown): boolean {
  return isCount(typeof value === 'bigint' ? Number(value) : value);
}

/** An unknown option is an error, because ignoring it would select more jobs than intended. */
function checkSelection(call: string, groupId: string, selection: DeadJobSelection, known: readonly string[]): void {
  checkGroup(`${call}('mailers')`, groupId);
  checkOptions(call, selection);
  const { topic, partition, offsets, since } = selection;
  const unknown = Object.keys(selection).find((name) => !known.includes(name));
  mustBe(unknown === undefined, `${call} has no option '${unknown}'; its options are ${known.join(', ')}`);
  const usage = `${call} selects a topic, its partition and offsets in it: { topic: 'emails', partition: 0, offsets: [7n] }`;
  mustBe(topic === undefined || isText(topic), usage);
  mustBe(partition === undefined || (isCount(partition) && topic !== undefined), usage);
  mustBe(offsets === undefined || (isListOf(isOffset, offsets) && partition !== undefined), usage);
  const isTime = since === undefined || isCount(since instanceof Date ? since.getTime() : since);
  mustBe(isTime, `${call}'s option 'since' takes a Date, or whole milliseconds since the epoch`);
}
