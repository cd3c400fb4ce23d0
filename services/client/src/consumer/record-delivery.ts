import type { DecodeBudget } from '@naru/record';
import type { Cluster } from '../cluster/cluster.ts';
import type { OffsetToCommit } from '../committed-offset.ts';
import type { ConsumerConfig } from '../config.ts';
import type { ConsumerRecord, PolledBatch } from '../consumer-record.ts';
import type { Lifetime } from '../rules/lifetime.ts';
import type { Acknowledgements } from './acknowledgements.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import { BufferedRecords } from './buffered-records.ts';
import { checkedMaxRecords, checkPollTimeout } from './checked-arguments.ts';
import type { ConsumerLifecycle } from './consumer-lifecycle.ts';
import type { BatchesOptions, ConsumerParts, LoopOptions } from './consumer-options.ts';
import { CurrentReader } from './current-reader.ts';
import { type DecodingPollOptions, withinLimits } from './decode-limits.ts';
import { DeliveryGate } from './delivery-gate.ts';
import type { Fetcher } from './fetcher.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import { HandlerRuns } from './handler-runs.ts';
import { batchesOf, type LoopParts, RecordIterator } from './loops.ts';
import type { OpenDelivery } from './partition-state.ts';
import { PollLoop } from './poll-loop.ts';
import { refusingRxjs } from './read-ahead.ts';

export interface DeliveryParts<K, V> extends Pick<ConsumerParts<K, V>, 'deadLetterTo' | 'deserializers' | 'reading'> {
  readonly cluster: Cluster;
  readonly config: ConsumerConfig;
  readonly lifetime: Lifetime;
  readonly lifecycle: ConsumerLifecycle;
  readonly partitions: AssignedPartitions<K, V>;
  readonly fetcher: Fetcher<K, V>;
  readonly acknowledgements: Acknowledgements;
  readonly group: () => ConsumerGroup | undefined;
}

/** Delivers fetched records to the application through polls, loops or handlers. */
export class RecordDelivery<K, V> {
  readonly polling: PollLoop<K, V>;
  readonly runs: HandlerRuns<K, V>;
  readonly reader: CurrentReader<K, V>;
  readonly #parts: DeliveryParts<K, V> & LoopParts<K, V>;

  constructor(parts: DeliveryParts<K, V>) {
    const { cluster, config, lifetime, lifecycle, partitions, fetcher, group, acknowledgements } = parts;
    const isClosed = (): boolean => lifetime.phase !== 'open';
    const gate = new DeliveryGate<K, V>({
      isLeaving: (partition) => group()?.isLeaving(partition) ?? false,
      lifetime,
      checkSession: () => group()?.checkSession(),
    });
    const onDecoded = (): void => this.polling.wakeSoon();
    const { readable } = partitions.activity;
    const buffered = new BufferedRecords({ runtime: cluster.runtime, readable, gate, onDecoded });
    const name = { clientId: config['client.id'], groupId: config['group.id'] };
    const checkOpen = (): void => lifecycle.checkOpen();
    this.polling = new PollLoop({ cluster, name, partitions, buffered, fetcher, group, acknowledgements, checkOpen });
    const { polling } = this;
    this.reader = new CurrentReader({ ...parts, polling, isClosed, repeatUnfinished: parts.reading.repeatUnfinished });
    this.#parts = { ...parts, polling, gate, reader: this.reader, isClosed, max: config['max.poll.records'] };
    this.runs = new HandlerRuns(this.#parts);
  }

  /** Whether a seek counts at once. After a poll or a batch, it counts when the application reads on. */
  get isReading(): boolean {
    const { acknowledgements } = this.#parts;
    return this.polling.isPolling || this.reader.loop?.kind === 'records' || acknowledgements.isExplicit;
  }

  async poll(timeoutMs: number, { signal, decodeLimits }: DecodingPollOptions): Promise<ConsumerRecord<K, V>[]> {
    checkPollTimeout(timeoutMs);
    const { reader, max } = this.#parts;
    reader.beginRead();
    const poll = (budget?: DecodeBudget): Promise<OpenDelivery<K, V>[]> =>
      this.polling.poll({ timeoutMs, max, signal, budget }, reader.deliveries);
    const taken = await (decodeLimits === undefined ? poll() : withinLimits(decodeLimits, poll));
    return ([] as ConsumerRecord<K, V>[]).concat(...taken.map((open) => open.takeAll()));
  }

  records(options: LoopOptions): AsyncIterableIterator<ConsumerRecord<K, V>> {
    return this.guarded(new RecordIterator(this.#parts, options));
  }

  batches(
    options: BatchesOptions,
    commitSync: (offsets: readonly OffsetToCommit[]) => Promise<void>,
  ): AsyncGenerator<PolledBatch<K, V>, void, undefined> {
    const max = checkedMaxRecords(options.maxRecords ?? this.#parts.max);
    return this.guarded(batchesOf({ ...this.#parts, max }, options, commitSync));
  }

  guarded<Source extends object>(source: Source): Source {
    return this.#parts.acknowledgements.isExplicit ? source : refusingRxjs(source);
  }

  /** Resolves when the current loop has committed or acknowledged its records. Undefined if `close` need not wait. */
  loopFinished(isAfterListener: boolean): Promise<unknown> | undefined {
    const { config, group, reader, acknowledgements } = this.#parts;
    const isSubscribed = group()?.isSubscribed ?? false;
    const isAutomatic = config['enable.auto.commit'];
    if (!acknowledgements.isExplicit || reader.loop?.isLeft !== false)
      return isSubscribed && !isAutomatic && !isAfterListener ? reader.rested() : undefined;
    // The listener may acknowledge what it has buffered, and another automatic commit follows it.
    if (isSubscribed && isAutomatic) return isAfterListener ? acknowledgements.none() : reader.rested();
    return isAfterListener ? undefined : Promise.all([isSubscribed && reader.rested(), acknowledgements.none()]);
  }
}
