import type { Api } from '@naru/kafka-protocol';
import { type Address, formatAddress, type Runtime } from '@naru/runtime';

/** A period in which a broker has asked the client to send no requests. */
export interface Throttle {
  /** The monotonic time at which the period ends. */
  readonly untilMs: number;
  /** Names the broker and the quota. */
  readonly reason: string;
}

/** Applies to every request. Some requests also count against a second quota. */
const requestQuota = 'request_percentage';
const secondQuotas: Readonly<Record<string, string>> = {
  Produce: 'producer_byte_rate',
  Fetch: 'consumer_byte_rate',
  ShareFetch: 'consumer_byte_rate',
  CreateTopics: 'controller_mutation_rate',
  DeleteTopics: 'controller_mutation_rate',
  CreatePartitions: 'controller_mutation_rate',
};

/**
 * The first version of each API in which the broker responds immediately and the client waits (KIP-219). In earlier
 * versions, the broker has already delayed the response by the throttle time. Newer APIs are not listed.
 */
const clientWaitsFrom: Readonly<Record<string, number>> = Object.fromEntries(
  Object.entries({
    8: 'Fetch',
    6: 'Produce Metadata',
    4: 'OffsetCommit OffsetFetch',
    3: 'ListOffsets JoinGroup CreateTopics',
    2: 'FindCoordinator Heartbeat LeaveGroup SyncGroup DescribeGroups ListGroups ApiVersions DeleteTopics DescribeConfigs',
    1: 'DeleteRecords InitProducerId AddPartitionsToTxn AddOffsetsToTxn EndTxn TxnOffsetCommit CreatePartitions DeleteGroups',
  }).flatMap(([version, names]) => names.split(' ').map((name) => [name, Number(version)])),
);

/**
 * The throttles that one broker has imposed on this client. They apply to all connections to that broker, because the
 * client would otherwise evade its quota. A throttle delays only the requests that count against the same quota, so a
 * throttled producer or consumer can still refresh its metadata.
 */
export class Throttles {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #remote: Address;
  readonly #onThrottle: ((throttle: Throttle) => void) | undefined;
  readonly #byQuota = new Map<string, Throttle>();

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, remote: Address, onThrottle?: (throttle: Throttle) => void) {
    this.runtime = runtime;
    this.#remote = remote;
    this.#onThrottle = onThrottle;
  }

  /** Returns the throttle that a response imposes, if any. */
  record({ name }: Pick<Api, 'name'>, version: number, response: object): Throttle | undefined {
    const { throttleTimeMs = 0 } = response as { readonly throttleTimeMs?: number };
    if (throttleTimeMs <= 0 || version < (clientWaitsFrom[name] ?? 0)) return undefined;
    const quota = secondQuotas[name] ?? requestQuota;
    // A response does not say which of the two quotas was exceeded.
    const names = quota === requestQuota ? quota : `${quota} or ${requestQuota}`;
    const throttle = {
      untilMs: this.runtime.clock.monotonicMs() + throttleTimeMs,
      reason: `the broker at ${formatAddress(this.#remote)} is throttling this client, which exceeds a quota (${names})`,
    };
    if (throttle.untilMs > (this.#byQuota.get(quota)?.untilMs ?? 0)) this.#byQuota.set(quota, throttle);
    this.#onThrottle?.(throttle);
    return throttle;
  }

  /** Returns the throttle that delays requests of this API. Without an API, only `request_percentage` counts. */
  of(api?: Pick<Api, 'name'>): Throttle | undefined {
    if (this.#byQuota.size === 0) return undefined;
    const nowMs = this.runtime.clock.monotonicMs();
    for (const [quota, { untilMs }] of this.#byQuota) if (untilMs <= nowMs) this.#byQuota.delete(quota);
    const [general, own] = [this.#byQuota.get(requestQuota), this.#byQuota.get(secondQuotas[api?.name ?? ''] ?? '')];
    return (own?.untilMs ?? 0) > (general?.untilMs ?? 0) ? own : general;
  }
}
