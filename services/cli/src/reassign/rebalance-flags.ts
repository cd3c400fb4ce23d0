import { type FlagValues, UsageError } from '../flags.ts';

/** The flags of all commands that move replicas according to a plan. */
export const rebalanceFlags = {
  'dry-run': { kind: 'switch', doc: 'Show the plan without moving replicas' },
  json: { kind: 'switch', doc: "With --dry-run: print all moves as Kafka's reassignment file; with --status: as JSON" },
  yes: { kind: 'switch', doc: 'Move replicas without asking for confirmation at a terminal' },
  throttle: {
    kind: 'value',
    value: 'bytes/s',
    doc: 'Rate at which each broker copies replicas, such as 500K, 100M or none; also changes moves in progress (default: 50M)',
  },
  'no-wait': { kind: 'switch', doc: 'Exit without waiting for the moves' },
  status: { kind: 'switch', doc: 'Show the progress of the current or most recent moves, and exit' },
  cancel: { kind: 'switch', doc: 'Cancel the moves in progress; finished moves remain' },
  'disable-rack-aware': { kind: 'switch', doc: 'Plan the moves as if no broker had a rack' },
} as const;

export type RebalanceValues = FlagValues<typeof rebalanceFlags>;

const excluded = {
  status: ['cancel', 'dry-run', 'throttle', 'disable-rack-aware'],
  cancel: ['dry-run', 'throttle', 'disable-rack-aware'],
} as const;

/** Rejects invalid values, and flags that would be ignored. */
export function checkRebalanceFlags(values: RebalanceValues): void {
  for (const action of ['status', 'cancel'] as const) {
    const other = excluded[action].find((flag) => values[action] && values[flag]);
    if (other !== undefined) throw new UsageError(`--${action} cannot be combined with --${other}`);
  }
  if (values.json && !values['dry-run'] && !values.status) throw new UsageError('--json needs --dry-run or --status');
  rateOf(values.throttle);
}

/** Bytes per second. K, M and G are powers of 1,024, except in KB, MB and GB. Kafka's tool writes "none" as -1. */
export function rateOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (text === 'none' || text === '-1') return Infinity;
  const [, number, prefix = ' ', suffix = ''] = /^(\d+(?:\.\d+)?) ?(?:([kmg])(i?b?)|b)?(?:\/s)?$/i.exec(text) ?? [];
  const base = suffix.toLowerCase() === 'b' ? 1_000 : 1_024;
  const rate = Math.round(Number(number) * base ** ' kmg'.indexOf(prefix.toLowerCase()));
  if (Number.isSafeInteger(rate) && rate > 0) return rate;
  throw new UsageError(`--throttle is a rate above 0, such as 1000000, 500K or 50M, or none, not '${text}'`);
}

/** Accepts `2 3`, `2,3` and the names of a local cluster, such as `broker-2`. */
export function brokerIdsOf(words: readonly string[]): number[] {
  const ids = words
    .flatMap((word) => word.split(','))
    .map((word) => {
      const id = /^(?:broker-)?(\d+)$/.exec(word.trim())?.[1];
      if (id === undefined || Number(id) >= 2 ** 31) throw new UsageError(`'${word}' is not the id of a broker`);
      return Number(id);
    });
  return [...new Set(ids)].sort((a, b) => a - b);
}
