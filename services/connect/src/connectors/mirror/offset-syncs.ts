import type { Consumer, Producer } from '@naru/client';
import type { TaskContext } from '../../api/connector.ts';
import { RetriableError } from '../../api/errors.ts';
import { type TopicPair, waitMsMax } from './flow.ts';
import { OffsetMap, type Run } from './offset-map.ts';
import type { FlowConfig } from './settings.ts';

/** The offset map of one partition, which is one record of the topic. */
export interface OffsetSync {
  readonly key: string;
  readonly topicIds: string;
  readonly map: OffsetMap;
  isChanged: boolean;
}

/** The compacted topic of the target through which `MirrorSource` passes its offset maps to `MirrorCheckpoint`. */
export class OffsetSyncs {
  readonly topic: string;
  readonly #context: TaskContext<FlowConfig>;
  readonly #syncs = new Map<string, OffsetSync>();
  #producer: Producer | undefined;
  #position: bigint | undefined;

  constructor(context: TaskContext<FlowConfig>) {
    this.#context = context;
    this.topic = `mirror-offset-syncs.${context.config['source.cluster.alias']}.internal`;
  }

  of({ target, topicIds }: TopicPair, partition: number): OffsetSync {
    const key = `${target}:${partition}`;
    const known = this.#syncs.get(key);
    const sync = known?.topicIds === topicIds ? known : { key, topicIds, map: new OffsetMap(), isChanged: false };
    this.#syncs.set(key, sync);
    return sync;
  }

  /** Reads the records that were written since the previous call. */
  async load(): Promise<void> {
    const consumer = this.#context.client.consumer({ autoOffsetReset: 'earliest' });
    await this.#readToEnd(consumer).finally(() => consumer.close());
  }

  /** Writes the maps that have changed. */
  async store(): Promise<void> {
    const changed = [...this.#syncs.values()].filter(({ isChanged }) => isChanged);
    if (changed.length === 0) return;
    for (const sync of changed) sync.isChanged = false;
    this.#producer ??= this.#context.client.producer();
    const where = { topic: this.topic, partition: 0 };
    await this.#producer.sendMany(
      changed.map(({ key, topicIds, map }) => ({ ...where, key, value: JSON.stringify({ topicIds, runs: map.runs }) })),
    );
  }

  async #readToEnd(consumer: Consumer): Promise<void> {
    const { signal, log, clock } = this.#context;
    const partition = { topic: this.topic, partition: 0 };
    consumer.assign([partition]);
    if (this.#position !== undefined) consumer.seek(partition, this.#position);
    const end = (await consumer.endOffsets([partition]))[0]?.offset ?? 0n;
    let deadlineMs = clock.monotonicMs() + waitMsMax;
    while ((await consumer.position(partition, { signal })) < end) {
      if (clock.monotonicMs() > deadlineMs) throw new RetriableError(`the topic ${this.topic} cannot be read`);
      for (const { key, value, offset } of await consumer.poll(500, { signal })) {
        deadlineMs = clock.monotonicMs() + waitMsMax;
        const sync = parseSync(String(key), String(value));
        if (sync !== undefined) this.#syncs.set(sync.key, sync);
        else log.warn({ ...partition, offset }, 'ignored a record that is not an offset map');
      }
    }
    this.#position = end;
  }
}

function parseSync(key: string, text: string): OffsetSync | undefined {
  try {
    const { topicIds, runs } = JSON.parse(text) as { topicIds: string; runs: Run[] };
    const isValid = runs.every((run) => run.length === 3 && run.every(Number.isSafeInteger));
    return isValid ? { key, topicIds, map: new OffsetMap(runs), isChanged: false } : undefined;
  } catch {
    return undefined;
  }
}
