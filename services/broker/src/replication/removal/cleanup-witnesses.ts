import { peerMethods, type replication } from '@naru/rpc';
import type { Clock } from '@naru/runtime';
import type { LogConfig } from '../../log/log-config.ts';
import { supports } from '../../metadata/features.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { agreedTime, type CleanupTerms, skewMsMax } from '../core/removal-rules.ts';
import type { PeerChannels } from '../peer-channels.ts';

export interface CleanupWitnessesOptions {
  readonly brokerId: number;
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  readonly peers: Pick<PeerChannels, 'call'>;
  /** The settings that topics inherit on this broker. */
  readonly defaults: () => LogConfig;
}

/** Enough to outvote one wrong clock although some brokers do not respond. */
const askedMax = 4;
const timeoutMs = 1_000;
/** The decisions about many logs share one round of requests. */
const validMs = 1_000;

export function termsOf(config: LogConfig, wallMs: number): replication.DescribeCleanupResponse {
  const { 'cleanup.policy': policy, 'retention.ms': retentionMs, 'retention.bytes': retentionBytes } = config;
  return { wallMs: Math.floor(wallMs), cleanupPolicy: [...policy], retentionMs, retentionBytes };
}

/**
 * The clocks and the defaults of other brokers. If none responds, the last responses stay in use, and the monotonic
 * clock advances their times.
 */
export class CleanupWitnesses {
  readonly #options: CleanupWitnessesOptions;
  /** Each `wallMs` is relative to the monotonic clock. */
  #responses: readonly CleanupTerms[] = [];
  /** The time that two other clocks have reached, relative to the monotonic clock. */
  #floorMs = Number.NEGATIVE_INFINITY;
  #askedCount = 0;
  #validUntilMs = Number.NEGATIVE_INFINITY;
  #round: Promise<void> | undefined;

  constructor(options: CleanupWitnessesOptions) {
    this.#options = options;
  }

  /** Serves `DescribeCleanup`. */
  describe(): replication.DescribeCleanupResponse {
    return termsOf(this.#options.defaults(), this.#options.clock.wallMs());
  }

  /** The clock for stored timestamps. Whatever a slow clock has stamped would expire early on all replicas. */
  readonly clock: Clock = {
    monotonicMs: () => this.#options.clock.monotonicMs(),
    wallMs: () => {
      const { clock } = this.#options;
      const ownMs = clock.wallMs();
      const floorMs = Math.floor(this.#floorMs + clock.monotonicMs());
      if (ownMs > floorMs - skewMsMax) return ownMs;
      void this.refresh();
      return floorMs;
    },
  };

  /** The time that this clock and another one have reached. It is 0 until one of the other brokers has responded. */
  agreedMs(): number {
    const ownMs = this.#options.clock.wallMs();
    const witnesses = this.current();
    return witnesses.length === 0 && this.#others.length > 0 ? 0 : Math.min(ownMs, agreedTime(ownMs, witnesses));
  }

  /** Timestamps cannot wait for a request, so two clocks are requested as soon as their brokers are known. */
  metadataChanged(): void {
    if (this.#responses.length >= 2 || this.#others.length < 2) return;
    if (this.#askedCount < 2) this.#validUntilMs = Number.NEGATIVE_INFINITY;
    void this.refresh();
  }

  /** Returns what is known now, and refreshes it for the next call. */
  current(): readonly CleanupTerms[] {
    void this.refresh();
    const nowMs = this.#options.clock.monotonicMs();
    return this.#responses.map((terms) => ({ ...terms, wallMs: Math.floor(terms.wallMs + nowMs) }));
  }

  refresh(): Promise<void> | undefined {
    if (this.#options.clock.monotonicMs() < this.#validUntilMs) return undefined;
    this.#round ??= this.#ask().finally(() => {
      this.#round = undefined;
    });
    return this.#round;
  }

  get #others(): readonly number[] {
    const { image, brokerId } = this.#options;
    return [...image().brokers.keys()].filter((id) => id !== brokerId).slice(0, askedMax);
  }

  async #ask(): Promise<void> {
    const { image, peers, clock } = this.#options;
    const requests = this.#others.map(async (id) => {
      // Retention must not stop during an upgrade, so an earlier release counts as agreeing.
      const terms = supports(image().brokers.get(id)?.features, 'peer_assistance')
        ? await peers.call(id, peerMethods.describeCleanup, {}, timeoutMs).catch(() => undefined)
        : this.describe();
      return terms === undefined ? [] : [{ ...terms, wallMs: terms.wallMs - clock.monotonicMs() }];
    });
    const responses = (await Promise.all(requests)).flat();
    if (responses.length > 0) this.#responses = responses;
    if (responses.length > 1) this.#floorMs = agreedTime(Number.NEGATIVE_INFINITY, responses);
    this.#askedCount = requests.length;
    this.#validUntilMs = clock.monotonicMs() + validMs;
  }
}
