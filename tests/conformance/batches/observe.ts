import { apis, kafkaError } from '@naru/kafka-protocol';
import { computeBatchCrc, decodeRecords, readBatchHeader } from '@naru/record';
import { sleep } from '@naru/runtime';
import type { Scenario } from '../administration/clusters.ts';
import { brokerSettings, type Target, UserConnection } from '../administration/connection.ts';
import { type Case, casesOf, encode, nameOf, searchedTimes, topics } from './cases.ts';

/** What a broker did with one batch. Only an accepted batch has the other aspects. */
export interface Outcome {
  readonly code: string;
  readonly badRecords?: string;
  readonly stored?: string;
  readonly served?: string;
  readonly found?: string;
}

/** By the name of the case. */
export type Outcomes = Record<string, Outcome>;

const [latest, largest] = [-1, -3];
const yearMs = 365 * 86_400_000;

export function scenarioOf(seed: number): Scenario<Outcomes> {
  return { nodes: 1, settings: brokerSettings, run: (target) => observe(target, seed, Date.now) };
}

/** Sends each generated batch to a partition of its own on broker 1. */
export async function observe(target: Target, seed: number, wallMs: () => number): Promise<Outcomes> {
  const connection = new UserConnection(target, 1, 'root');
  const outcomes: Outcomes = {};
  for (const [name, cases] of Map.groupBy(casesOf(seed), ({ topic }) => topic)) {
    const configs = Object.entries(topics[name]).map(([name, value]) => ({ name, value }));
    const topic = { name, numPartitions: cases.length, replicationFactor: 1, assignments: [], configs };
    await connection.call(apis.createTopics, { topics: [topic] });
    for (const [index, each] of cases.entries()) {
      for (let attempt = 0; (await search(connection, name, index, latest))?.offset !== 0; attempt++) {
        if (attempt === 600) throw new Error(`${name}-${index} has no leader`);
        await sleep(target.runtime.timers, 100);
      }
      outcomes[nameOf(each)] = await outcomeOf(connection, each, index, Math.floor(wallMs()));
    }
  }
  connection.close();
  return outcomes;
}

async function search(connection: UserConnection, name: string, partitionIndex: number, timestamp: number) {
  const request = { replicaId: -1, topics: [{ name, partitions: [{ partitionIndex, timestamp }] }] };
  return (await connection.call(apis.listOffsets, request, 7))?.topics[0]?.partitions[0];
}

async function outcomeOf(connection: UserConnection, sent: Case, index: number, nowMs: number): Promise<Outcome> {
  const { topic } = sent;
  const partitions = [{ index, records: encode(sent, nowMs) }];
  const request = { acks: -1, timeoutMs: 15_000, topics: [{ name: topic, partitions }] };
  const result = (await connection.call(apis.produce, request, 9))?.topics[0]?.partitions[0];
  if (result === undefined) return { code: 'closed' };
  const code = kafkaError(result.errorCode).name;
  if (code !== 'NONE') return { code, badRecords: result.recordErrors.map(({ batchIndex }) => batchIndex).join() };

  const show = (timeMs: number): string => {
    if (timeMs >= 0 && timeMs === result.logAppendTimeMs) return 'appended';
    if (!Number.isSafeInteger(timeMs)) return 'huge';
    // A wrong base timestamp adds the current time to a record, or subtracts it.
    const multiple = Math.round(timeMs / nowMs);
    const restMs = timeMs - multiple * nowMs;
    return multiple !== 0 && Math.abs(restMs) < yearMs ? `${multiple}*now+${restMs}` : `${timeMs}`;
  };
  const found: string[] = [];
  for (const timeMs of [...searchedTimes(nowMs), largest]) {
    const match = await search(connection, topic, index, timeMs).catch(() => undefined);
    found.push(match?.errorCode === 0 ? `${match.offset}@${show(match.timestamp)}` : 'error');
  }
  const wanted = [{ topic, partitions: [{ partition: index, fetchOffset: 0, partitionMaxBytes: 1 }] }];
  const fetched = await connection.call(apis.fetch, { maxWaitMs: 0, minBytes: 1, topics: wanted }, 12);
  const batch = fetched!.topics[0]!.partitions[0]!.records!;
  const { baseOffset, lastOffset, partitionLeaderEpoch, attributes, maxTimestampMs, crc } = readBatchHeader(batch);
  const isIntact = crc === computeBatchCrc(batch, 0, batch.length);
  return {
    code,
    stored: `${baseOffset}-${lastOffset} epoch ${partitionLeaderEpoch} attributes ${attributes} max ${show(maxTimestampMs)} intact ${isIntact}`,
    served: recordsOf(batch, show),
    found: found.join(' '),
  };
}

function recordsOf(batch: Uint8Array, show: (timeMs: number) => string): string {
  try {
    return Array.from(
      decodeRecords(batch),
      (r) => `${r.offset}@${show(r.timestampMs)}:${r.key?.[0]}=${r.value?.[0]}`,
    ).join(' ');
  } catch {
    return 'unreadable';
  }
}
