import { silentLogger } from '@naru/observability';
import { BatchBuilder, type Compression } from '@naru/record';
import { createSimulation, type SimulatedNode, type Simulation } from '@naru/runtime/simulated';
import type { CleanerSettings } from '../compaction/cleaner.ts';
import { logManifestFile } from '../files/log-manifest.ts';
import { defaultLogConfig, type LogConfig } from '../log-config.ts';
import type { StorageError } from '../log-errors.ts';
import { LogManager } from '../log-manager.ts';
import type { LogManagerOptions, SeveralDirectories } from '../log-manager-options.ts';
import type { PartitionLog } from '../partition-log.ts';
import { rebuildState } from '../state/rebuild.ts';
import { permit } from './permit.ts';

export const topicId = 'AAAAAAAAAAAAAAAAAAAAAA';
export const dataDirectory = '/data';
export const manifestPath = `${dataDirectory}/${logManifestFile}`;

/** Limits that are small enough to be reached by a few batches. */
export const smallConfig: LogConfig = {
  ...defaultLogConfig,
  'segment.bytes': 2_000,
  'index.interval.bytes': 200,
  'retention.ms': -1,
  'file.delete.delay.ms': 50,
};

const healthyDirectories: SeveralDirectories = {
  guards: [],
  isImpaired: () => false,
  isNearlyFull: () => false,
  isCordoned: () => false,
  moveBytesPerSecond: () => Number.MAX_SAFE_INTEGER,
  onOffline: () => {},
};

/** A simulated machine with a log manager that can be stopped in any way and started again. */
export class LogWorld {
  readonly simulation: Simulation;
  readonly node: SimulatedNode;
  readonly failures: StorageError[] = [];
  config: LogConfig;
  directories = [dataDirectory];
  logger = silentLogger;
  /** Memory for the newest batches: decides which reads are served from memory. */
  tailBytes = 1_000;
  journalBytes = 131_072;
  cleaner: CleanerSettings = {
    backoffMs: 1_000_000,
    dedupeBufferBytes: 1_000_000,
    stateBytesMin: 10_000,
    ioBytesPerSecondMax: Number.MAX_SAFE_INTEGER,
  };
  /** High watermark of every log; default: the log end offset. */
  highWatermark: number | undefined;
  isFullyReplicated = true;
  #manager: LogManager | undefined;

  constructor(seed: number | string, config: LogConfig = smallConfig) {
    this.simulation = createSimulation({ seed });
    this.node = this.simulation.addNode('broker-1');
    this.config = config;
  }

  get manager(): LogManager {
    if (this.#manager === undefined) throw new Error('not started');
    return this.#manager;
  }

  complete<T>(promise: Promise<T>): Promise<T> {
    return this.simulation.complete(promise);
  }

  async start(options: { readonly brokerId?: number; readonly clusterId?: string } = {}): Promise<LogManager> {
    if (!this.node.alive) this.node.restart();
    this.#manager = await this.complete(
      LogManager.open({
        ...this.managerOptions(),
        ...options,
      }),
    );
    return this.#manager;
  }

  /** Options for a log manager on this machine. */
  managerOptions(): LogManagerOptions {
    const nowMs = (): number => this.node.runtime.clock.wallMs();
    return {
      runtime: this.node.runtime,
      logger: this.logger,
      directories: this.directories,
      several: this.directories.length > 1 ? healthyDirectories : undefined,
      brokerId: 1,
      clusterId: 'cluster',
      defaultConfig: this.config,
      tailBytesMax: this.tailBytes,
      journalBytes: this.journalBytes,
      checkpointIntervalMs: 1_000_000,
      retentionIntervalMs: 1_000_000,
      cleaner: this.cleaner,
      isStateTopic: (topic) => topic.startsWith('__'),
      highWatermarkOf: (log) => this.highWatermark ?? log.logEndOffset,
      gate: () => ({
        agreedMs: nowMs,
        applyRetention: async (log) =>
          void (await applyRetention(log, nowMs(), this.highWatermark ?? log.logEndOffset)),
        compactionOf: () => ({ ...permit, nowMs: nowMs(), isFullyReplicated: this.isFullyReplicated }),
      }),
      onFailure: (_, error) => this.failures.push(error),
    };
  }

  log(topic = 'topic', id = topicId): Promise<PartitionLog> {
    return this.complete(this.manager.getOrCreate({ topic, topicId: id, partition: 0, config: this.config }));
  }

  /** Starts the log manager and returns the only log, which is created if necessary. */
  async open(): Promise<PartitionLog> {
    await this.start();
    return this.log();
  }

  /** Rebuilds the state of a damaged log from its segments, and returns the log that replaces it. */
  rebuild(log: PartitionLog): Promise<PartitionLog> {
    const { topic, partition, topicId } = log;
    const known = { topic, partition, topicId, sequence: 0, recoveryPoint: log.facts.recoveryPoint };
    return this.complete(
      this.manager.reopen(permit, log, async (directory) => {
        await rebuildState(this.node.runtime, { ...known, directory });
      }),
    );
  }

  path(file: string, topic = 'topic'): string {
    return `${dataDirectory}/${topic}-0/${file}`;
  }
}

/** Deletes the expired segments without a second opinion, and returns their number. */
export async function applyRetention(log: PartitionLog, nowMs: number, highWatermark: number): Promise<number> {
  const before = log.segments;
  const end = await log.lifecycle.expiredEnd(nowMs, highWatermark, log.config);
  if (end > log.logStartOffset) await log.lifecycle.deleteRecordsBefore(permit, end);
  return before.filter(({ isGone }) => isGone).length;
}

let counter = 0;

/** A batch of `count` records with unique values. */
export function batch(
  count: number,
  options: { readonly timestampMs?: number; readonly valueBytes?: number; readonly compression?: Compression } = {},
): Uint8Array {
  const builder = new BatchBuilder({ compression: options.compression ?? 'none', capacityBytes: 512 });
  for (let i = 0; i < count; i++) {
    const value = Buffer.from(`${counter++}:`.padEnd(options.valueBytes ?? 50, 'v'));
    builder.append(null, value, options.timestampMs ?? 1_000);
  }
  return builder.close();
}

/** Everything that the log serves, as one buffer. Throws on any result but batches. */
export async function readAll(world: LogWorld, log: PartitionLog, from = log.logStartOffset): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  let offset = from;
  while (offset < log.logEndOffset) {
    const result = await world.complete(log.read(offset, 700, log.logEndOffset));
    if (result.kind !== 'batches') throw new Error(`read at ${offset}: ${JSON.stringify(result)}`);
    if (result.nextOffset <= offset) throw new Error(`no progress at ${offset}`);
    parts.push(...result.records);
    offset = result.nextOffset;
  }
  return Buffer.concat(parts);
}
