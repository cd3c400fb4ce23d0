/** A process that generates load with raw frames of Kafka's protocol and sends the result to its parent. */

import { fork } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { apis, Reader } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import type { Address } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { quantile } from '../report.ts';
import { frameOf, RawClient } from './raw-client.ts';

/** A partition and its leader. */
export interface Target {
  readonly topic: string;
  readonly partition: number;
  readonly address: Address;
}

export type Load =
  | {
      readonly kind: 'produce';
      readonly targets: readonly Target[];
      readonly acks: number;
      /** Total number of connections to all targets. */
      readonly connections: number;
      /** Requests in flight on each connection. */
      readonly pipelined: number;
      readonly recordsPerBatch: number;
      readonly recordBytes: number;
      readonly seconds: number;
    }
  | {
      readonly kind: 'fetch';
      readonly targets: readonly Target[];
      readonly connections: number;
      readonly partitionMaxBytes: number;
      readonly seconds: number;
    }
  | {
      readonly kind: 'latency';
      readonly target: Target;
      readonly acks: number;
      readonly recordBytes: number;
      readonly perSecond: number;
      readonly records: number;
    };

export interface Rate {
  readonly requestsPerSecond: number;
  readonly bytesPerSecond: number;
}

export interface Latency {
  readonly p50: number;
  readonly p99: number;
}

const { network } = createNodeRuntime();
const measured = 'measured';
const warmUpMs = 3_000;
const produceVersion = 9;
const fetchVersion = 11;

/**
 * Runs the load in its own process, so that it does not share an event loop with the measurement. `onMeasured` is
 * called at the start and at the end of the measured interval.
 */
export function runLoad<const L extends Load>(
  load: L,
  onMeasured: () => void = () => {},
): Promise<L['kind'] extends 'latency' ? Latency : Rate> {
  return new Promise((resolve, reject) => {
    const child = fork(fileURLToPath(import.meta.url), [JSON.stringify(load)]);
    let result: unknown;
    child.on('message', (message) => {
      if (message === measured) onMeasured();
      else result = message;
    });
    child.once('exit', (code) => {
      if (result === undefined) reject(new Error(`the load ${load.kind} exited with status ${code}`));
      else resolve(result as never);
    });
  });
}

function batchOf(records: number, valueBytes: number): Uint8Array {
  const builder = new BatchBuilder();
  for (let i = 0; i < records; i++) builder.append(null, Buffer.alloc(valueBytes, i), 1_000);
  return builder.close();
}

function produceFrame({ topic, partition }: Target, acks: number, records: Uint8Array): Uint8Array {
  const topics = [{ name: topic, partitions: [{ index: partition, records }] }];
  return frameOf(apis.produce, produceVersion, { acks, timeoutMs: 30_000, topics });
}

function requireAppended(frame: Uint8Array): void {
  const reader = new Reader(frame);
  // Skips the correlation id and the empty tag buffer.
  reader.skip(5);
  const code = apis.produce.response.decode(reader, produceVersion).topics[0]?.partitions[0]?.errorCode;
  if (code !== 0) throw new Error(`produce failed with error ${code}`);
}

async function rateOf(seconds: number, count: () => { requests: number; bytes: number }): Promise<Rate> {
  await sleep(warmUpMs);
  process.send?.(measured);
  const before = count();
  const startedAtMs = performance.now();
  await sleep(seconds * 1_000);
  const after = count();
  const elapsed = (performance.now() - startedAtMs) / 1_000;
  process.send?.(measured);
  return {
    requestsPerSecond: (after.requests - before.requests) / elapsed,
    bytesPerSecond: (after.bytes - before.bytes) / elapsed,
  };
}

async function produce(load: Extract<Load, { kind: 'produce' }>): Promise<Rate> {
  const { targets, acks, connections, pipelined, recordsPerBatch, recordBytes } = load;
  const batch = batchOf(recordsPerBatch, recordBytes);
  let requests = 0;
  for (let i = 0; i < connections; i++) {
    const target = targets[i % targets.length] as Target;
    const frame = produceFrame(target, acks, batch);
    const client = await RawClient.connect(network, target.address);
    client.onResponse = (response) => {
      requireAppended(response);
      requests++;
      client.send(frame);
    };
    client.sendNow(...Array.from({ length: pipelined }, () => frame));
  }
  return rateOf(load.seconds, () => ({ requests, bytes: requests * recordsPerBatch * recordBytes }));
}

/** Repeatedly reads the start of the partition. */
async function fetch(load: Extract<Load, { kind: 'fetch' }>): Promise<Rate> {
  const { targets, connections, partitionMaxBytes } = load;
  let requests = 0;
  let bytes = 0;
  for (let i = 0; i < connections; i++) {
    const { topic, partition, address } = targets[i % targets.length] as Target;
    const partitions = [{ partition, fetchOffset: 0, partitionMaxBytes }];
    const frame = frameOf(apis.fetch, fetchVersion, {
      maxWaitMs: 500,
      minBytes: 1,
      maxBytes: 2 * partitionMaxBytes,
      topics: [{ topic, partitions }],
    });
    const client = await RawClient.connect(network, address);
    client.onResponse = (response) => {
      if (response.length < partitionMaxBytes / 2) throw new Error('a response has no records');
      requests++;
      bytes += response.length;
      client.send(frame);
    };
    client.sendNow(frame, frame);
  }
  return rateOf(load.seconds, () => ({ requests, bytes }));
}

/**
 * Sends one record per request at a fixed rate. Each latency starts when the request was due, so that stalls are
 * included.
 */
async function latency(load: Extract<Load, { kind: 'latency' }>): Promise<Latency> {
  const { target, acks, recordBytes, perSecond, records } = load;
  const frame = produceFrame(target, acks, batchOf(1, recordBytes));
  const client = await RawClient.connect(network, target.address);
  const due: number[] = [];
  const latencies: number[] = [];
  client.onResponse = (response) => {
    requireAppended(response);
    latencies.push(performance.now() - (due[latencies.length] as number));
  };
  const startedAtMs = performance.now();
  while (due.length < records) {
    const count =
      Math.min(records, Math.floor(((performance.now() - startedAtMs) * perSecond) / 1_000) + 1) - due.length;
    for (let i = 0; i < count; i++) due.push(startedAtMs + (due.length * 1_000) / perSecond);
    if (count > 0) client.sendNow(...Array.from({ length: count }, () => frame));
    await sleep(1);
  }
  while (latencies.length < records) await sleep(10);
  // The first tenth is the warm-up.
  const sorted = Float64Array.from(latencies.slice(Math.floor(records / 10))).sort();
  return { p50: quantile(sorted, 0.5), p99: quantile(sorted, 0.99) };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const load = JSON.parse(process.argv[2] as string) as Load;
  const result = load.kind === 'produce' ? produce(load) : load.kind === 'fetch' ? fetch(load) : latency(load);
  process.send?.(await result, () => process.exit(0));
}
