import type { ClientQuota } from '../../metadata/client-quota.ts';
import { type QuotaClient, QuotaLedger } from './quota-ledger.ts';

export interface ClientQuotasOptions {
  /** The current quotas of the cluster. A change replaces the map. */
  readonly quotas: () => ReadonlyMap<string, ClientQuota>;
  readonly nowMs: () => number;
  /** `quota.window.num` and `quota.window.size.seconds`. */
  readonly samples: number;
  readonly sampleSeconds: number;
  /** `controller.quota.window.num` and `controller.quota.window.size.seconds`. */
  readonly mutationSamples: number;
  readonly mutationSampleSeconds: number;
}

/** The maximum throttle time. Without it, a quota of 1 byte per second could block a client for days. */
const waitMsMax = 3_600_000;
/** One percent of the event loop, as milliseconds per second. */
const msPerPercent = 10;

/** The quotas and usage of this broker's clients, for each quota type and for both protocols. */
export class ClientQuotas {
  /** Bytes of produce requests. */
  readonly produce: QuotaLedger;
  /** Bytes of fetch responses. */
  readonly fetch: QuotaLedger;
  /** Milliseconds that requests keep the event loop busy. */
  readonly request: QuotaLedger;
  /** Partitions that are created or deleted. */
  readonly mutation: QuotaLedger;
  /** New connections per IP address. */
  readonly connection: QuotaLedger;
  readonly windowMs: number;
  readonly #quotas: () => ReadonlyMap<string, ClientQuota>;

  constructor(options: ClientQuotasOptions) {
    const { quotas, nowMs, samples, sampleSeconds, mutationSamples, mutationSampleSeconds } = options;
    this.#quotas = quotas;
    // The last sample is incomplete, so Kafka's mean covers one sample fewer.
    const windowMs = Math.max(1, samples - 1) * sampleSeconds * 1_000;
    const common = { quotas, nowMs, windowMs, waitMsMax };
    this.produce = new QuotaLedger({ ...common, kind: 'producer_byte_rate' });
    this.fetch = new QuotaLedger({ ...common, kind: 'consumer_byte_rate' });
    this.request = new QuotaLedger({
      ...common,
      kind: 'request_percentage',
      // The limit is short so that throttled members stay in their group.
      waitMsMax: sampleSeconds * 1_000,
      unit: msPerPercent,
    });
    this.windowMs = windowMs;
    this.connection = new QuotaLedger({
      ...common,
      kind: 'connection_creation_rate',
      waitMsMax: sampleSeconds * 1_000,
    });
    this.mutation = new QuotaLedger({
      ...common,
      kind: 'controller_mutation_rate',
      windowMs: mutationSamples * mutationSampleSeconds * 1_000,
    });
  }

  get all(): readonly QuotaLedger[] {
    return [this.produce, this.fetch, this.request, this.mutation];
  }

  /** False in a cluster without quotas, where requests are not measured. */
  get isActive(): boolean {
    return this.#quotas().size > 0;
  }

  /** How long a client receives no records because it has exceeded a quota. */
  fetchWaitMs(client: QuotaClient): number {
    return Math.max(this.fetch.waitMs(client), this.request.waitMs(client));
  }

  /** Changes whenever a quota changes. */
  get version(): unknown {
    return this.#quotas();
  }
}
