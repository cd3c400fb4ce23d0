import type { DecodeBudget } from '@naru/record';
import type { Cluster } from '../cluster/cluster.ts';
import type { OffsetToCommit } from '../committed-offset.ts';
import type { ConsumerConfig } from '../config.ts';
import type { ConsumerRecord, PolledBatch } from '../consumer-record.ts';
import { ObservableResults } from '../rules/observable-results.ts';
import type { Acknowledgements } from './acknowledgements.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import { BufferedRecords } from './buffered-records.ts';
import { checkedMaxRecords, checkPollTimeout } from './checked-arguments.ts';
import type { ConsumerLifecycle } from './consumer-lifecycle.ts';
import type { BatchesOptions, ConsumerParts, LoopOptions } from './consumer-options.ts';
import { type DecodingPollOptions, withinLimits } from './decode-limits.ts';
import { DeliveryGate } from './delivery-gate.ts';
import type { Fetcher } from './fetcher.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import { HandlerRuns } from './handler-runs.ts';
import { HeldRecords } from './held-records.ts';
import { LoopProgress } from './loop-progress.ts';
import { batchesOf, type LoopParts, RecordIterator } from './loops.ts';
import type { OpenRecords } from './open-records.ts';
import { PollLoop } from './poll-loop.ts';

export interface DeliveryParts<K, V> extends Pick<ConsumerParts<K, V>, 'deadLetterTo' | 'deserializers' | 'reading'> {
  readonly cluster: Cluster;
  readonly config: ConsumerConfig;
  readonly lifecycle: ConsumerLifecycle;
  readonly partitions: AssignedPartitions<K, V>;
  readonly fetcher: Fetcher<K, V>;
  readonly acknowledgements: Acknowledgements | undefined;
  readonly group: () => ConsumerGroup | undefined;
}

/** Delivers fetched records to the application through polls, loops or handlers. */
export class RecordDelivery<K, V> {
  readonly polling: PollLoop<K, V>;
  readonly runs: HandlerRuns<K, V>;
  readonly progress = new LoopProgress();
  readonly results: ObservableResults;
  readonly #parts: DeliveryParts<K, V> & LoopParts<K, V>;

  constructor(parts: DeliveryParts<K, V>) {
    const { cluster, config, lifecycle, partitions, fetcher, group, acknowledgements } = parts;
    const isClosed = (): boolean => lifecycle.isClosed;
    const gate = new DeliveryGate<K, V>({
      isLeaving: (partition) => group()?.isLeaving(partition) ?? false,
      isClosing: () => lifecycle.isClosing,
      checkSession: () => group()?.checkSession(),
    });
    const onDecoded = (): void => this.polling.wakeSoon();
    const { readable } = partitions.activity;
    const buffered = new BufferedRecords({ runtime: cluster.runtime, readable, gate, onDecoded });
    const name = { clientId: config['client.id'], groupId: config['group.id'] };
    const checkOpen = (): void => lifecycle.checkOpen();
    this.polling = new PollLoop({ cluster, name, partitions, buffered, fetcher, group, acknowledgements, checkOpen });
    const { polling, progress } = this;
    const held = new HeldRecords<K, V>({
      ...parts,
      polling,
      isClosed,
      repeatUnfinished: parts.reading.repeatUnfinished,
    });
    this.#parts = { ...parts, polling, gate, held, progress, isClosed, max: config['max.poll.records'] };
    this.results = new ObservableResults(cluster.logger, () => cluster.nowMs());
    this.runs = new HandlerRuns({ ...this.#parts, results: this.results });
  }

  async poll(timeoutMs: number, { signal, decodeLimits }: DecodingPollOptions): Promise<ConsumerRecord<K, V>[]> {
    checkPollTimeout(timeoutMs);
    const { held, max } = this.#parts;
    held.beginRead();
    const poll = (budget?: DecodeBudget): Promise<OpenRecords<K, V>[]> =>
      this.polling.poll({ timeoutMs, max, signal, budget }, held.open);
    const taken = await (decodeLimits === undefined ? poll() : withinLimits(decodeLimits, poll));
    return ([] as ConsumerRecord<K, V>[]).concat(...taken.map((open) => open.takeAll()));
  }

  records(options: LoopOptions): AsyncIterableIterator<ConsumerRecord<K, V>> {
    return new RecordIterator(this.#parts, options);
  }

  batches(
    options: BatchesOptions,
    commitSync: (offsets: readonly OffsetToCommit[]) => Promise<void>,
  ): AsyncGenerator<PolledBatch<K, V>, void, undefined> {
    const max = checkedMaxRecords(options.maxRecords ?? this.#parts.max, this.#parts.cluster.logger);
    return batchesOf({ ...this.#parts, max }, options, commitSync);
  }

  /** Resolves when the current loop has committed or acknowledged its records. Undefined if `close` need not wait. */
  loopCommitted(): Promise<unknown> | undefined {
    const { config, group, held, acknowledgements } = this.#parts;
    const committed = group()?.isSubscribed && !config['enable.auto.commit'] ? this.progress.finished() : undefined;
    const isFeeding = held.loop !== undefined && !held.loop.isLeft;
    return acknowledgements && isFeeding ? Promise.all([committed, acknowledgements.none()]) : committed;
  }

  /** Brings the processed offsets up to date. Loops over records and runs also make progress between two polls. */
  markProcessed(): void {
    const { held, partitions, acknowledgements } = this.#parts;
    if (held.loop?.kind === 'records' || this.runs.isActive || acknowledgements) partitions.markAllProcessed();
  }
}
