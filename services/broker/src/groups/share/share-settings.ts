import { parseIsoDuration } from '@naru/runtime/units';

export type ShareReset =
  | { readonly kind: 'earliest' | 'latest' }
  | { readonly kind: 'by-duration'; readonly durationMs: number };

/** The settings of a share group: its overrides within this broker's limits, or else the defaults. */
export interface ShareSettings {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly membersMax: number;
  readonly lockDurationMs: number;
  readonly deliveryCountLimit: number;
  readonly locksMax: number;
  readonly reset: ShareReset;
  /** Undefined if the group does not set `share.isolation.level`. Its members then decide. */
  readonly isReadCommitted: boolean | undefined;
  readonly canRenew: boolean;
  readonly retryBackoffMs: number;
  readonly retryBackoffMaxMs: number;
  readonly deadLetterTopic: string | undefined;
  readonly copiesDeadRecords: boolean;
  /** Undefined if the group does not set it. */
  readonly keyConcurrency?: number | undefined;
}

/** Parses `share.auto.offset.reset`. Returns undefined for an invalid value. */
export function parseShareReset(text: string): ShareReset | undefined {
  if (text === 'earliest' || text === 'latest') return { kind: text };
  const durationMs = parseIsoDuration(/^by_duration:(.*)$/i.exec(text)?.[1] ?? '');
  return durationMs === undefined ? undefined : { kind: 'by-duration', durationMs };
}
