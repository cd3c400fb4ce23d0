import type { Logger } from '@naru/observability';
import { type activity, activityMethods, type Rpc, type RpcChannel, RpcError, type UnaryMethod } from '@naru/rpc';
import { longWorkOf, type Runtime, type Timer } from '@naru/runtime';
import { addressOf } from '../../metadata/endpoint.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { ActivitySampler } from './activity-sampler.ts';
import { type ClusterHistory, type Lags, lagsOf } from './cluster-history.ts';

const timeoutMs = 3_000;

export interface HistoryCollectorOptions extends Pick<Runtime, 'clock' | 'timers'> {
  readonly brokerId: number;
  readonly interBrokerListener: string;
  readonly publisher: MetadataPublisher;
  readonly rpc: Rpc;
  readonly sampler: ActivitySampler;
  readonly history: ClusterHistory;
  readonly logger: Logger;
}

/**
 * Collects the samples of all brokers. Each broker keeps the whole history, so the charts still show the time before
 * another broker failed, and an open console causes no requests for them.
 */
export class HistoryCollector {
  readonly #options: HistoryCollectorOptions;
  readonly #channels = new Map<number, RpcChannel>();
  readonly #positions = new Map<number, activity.ActivityPositions>();
  #lags: Lags | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: HistoryCollectorOptions) {
    this.#options = options;
    options.publisher.subscribe((_image, { topicsDeleted }) => {
      if (topicsDeleted.length > 0) options.history.forgetTopics(new Set(topicsDeleted.map(({ name }) => name)));
    });
    void this.#run(this.#restore());
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await Promise.all(Array.from(this.#channels.values(), (channel) => channel.close()));
  }

  /** Waits for a step, and schedules the next one. All brokers collect at the same multiples of the interval. */
  async #run(step: Promise<void>): Promise<void> {
    const { clock, timers, history, logger } = this.#options;
    await step.catch((err: unknown) => logger.error({ err }, 'unexpected error while collecting the history'));
    if (this.#isClosed) return;
    // The margin prevents a second sample in one interval after a timer that fired early.
    const nextMs = Math.ceil(clock.wallMs() / history.intervalMs + 0.1) * history.intervalMs;
    this.#timer = timers.after(nextMs - clock.wallMs(), () => void this.#run(this.#collect(nextMs)));
  }

  /** Copies the history of another broker, so that it survives a rolling restart. */
  async #restore(): Promise<void> {
    const { brokerId, publisher, history } = this.#options;
    for (const id of publisher.image.brokers.keys()) {
      const response = id === brokerId ? undefined : await this.#call(id, activityMethods.readHistory, {});
      if (response !== undefined && history.import(response)) return;
    }
  }

  async #collect(timeMs: number): Promise<void> {
    const { brokerId, publisher, sampler, history } = this.#options;
    const samples = new Map<number, activity.SampleActivityResponse>();
    const requests = Array.from(publisher.image.brokers.keys(), async (id) => {
      const request = { positionsVersion: this.#positions.get(id)?.version ?? '' };
      const isLocal = id === brokerId;
      const sample = await (isLocal
        ? sampler.sample(request)
        : this.#call(id, activityMethods.sampleActivity, request));
      if (sample !== undefined) samples.set(id, sample);
      if (sample?.positions === undefined) return;
      this.#positions.set(id, sample.positions);
      this.#lags = undefined;
    });
    await Promise.all(requests);
    for (const id of this.#positions.keys()) if (!samples.has(id) && this.#positions.delete(id)) this.#lags = undefined;
    this.#lags ??= await longWorkOf(this.#options).run(lagsOf([...this.#positions.values()]));
    history.record(timeMs, samples, this.#lags, samples.size < requests.length);
  }

  /** Returns undefined if the broker does not respond. */
  async #call<Request, Response>(
    id: number,
    method: UnaryMethod<Request, Response>,
    request: Request,
  ): Promise<Response | undefined> {
    const { publisher, rpc, interBrokerListener, logger } = this.#options;
    const broker = publisher.image.brokers.get(id);
    const address = broker && addressOf(broker, interBrokerListener);
    if (address === undefined || this.#isClosed) return undefined;
    let channel = this.#channels.get(id);
    try {
      if (channel === undefined || channel.closed) channel = await rpc.connect(address, { timeoutMs });
      this.#channels.set(id, channel);
      if (!this.#isClosed) return await channel.call(method, request, { timeoutMs });
    } catch (err) {
      if (!(err instanceof RpcError)) throw err;
      logger.debug({ err, brokerId: id }, 'could not collect the activity of a broker');
    }
    await channel?.close();
    return undefined;
  }
}
