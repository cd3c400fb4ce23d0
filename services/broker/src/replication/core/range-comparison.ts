/** A part of a log that replicas compare. `probes` are ascending offsets, of which one is the last of the range. */
export interface ComparedRange {
  readonly offset: number;
  readonly endOffset: number;
  readonly probes: readonly number[];
}

/** What one replica has in a `ComparedRange`. */
export interface RangeDescription {
  readonly digest?: number | undefined;
  /** The leader epoch at each probe, or -1. */
  readonly epochs: readonly number[];
  readonly isCompacted: boolean;
}

/** Two replicas with the same `evidence` agree with each other. */
export type Testimony = 'same' | 'unknown' | { readonly evidence: string };

/**
 * Two logs that have the same epoch at an offset must be identical up to that offset (L5), whatever their roles are. A
 * difference before that offset is therefore a fault. A later one is a divergence, which truncation resolves, unless
 * one log counts as a prefix of the other one (`isPrefix`).
 */
export function compareRange(
  range: ComparedRange,
  own: RangeDescription,
  other: RangeDescription,
  isPrefix = false,
): Testimony {
  const known = range.probes
    .map((offset, i) => ({ offset, ours: own.epochs[i] ?? -1, theirs: other.epochs[i] ?? -1 }))
    .filter(({ ours, theirs }) => ours >= 0 && theirs >= 0);
  const last = known.at(-1);
  if (isPrefix && last !== undefined && last.ours !== last.theirs) return epochEvidence(last);
  const sharedEnd = (known.findLast(({ ours, theirs }) => ours === theirs)?.offset ?? -1) + 1;
  const wrong = known.find(({ offset, ours, theirs }) => offset < sharedEnd && ours !== theirs);
  if (wrong !== undefined && !own.isCompacted && !other.isCompacted) return epochEvidence(wrong);
  if (sharedEnd < range.endOffset || own.digest === undefined || other.digest === undefined) return 'unknown';
  if (other.digest === own.digest) return 'same';
  return { evidence: `other records between offsets ${range.offset} and ${range.endOffset} (digest ${other.digest})` };
}

/** Whether a log has the last epoch of the other log only later, and so takes that log for its prefix. */
export function isContinued(
  ownEpochs: readonly { readonly epoch: number }[],
  own: RangeDescription,
  other: RangeDescription,
): boolean {
  const theirs = other.epochs.at(-1) ?? -1;
  return theirs > (own.epochs.at(-1) ?? -1) && ownEpochs.some(({ epoch }) => epoch === theirs);
}

function epochEvidence({ offset, theirs }: { readonly offset: number; readonly theirs: number }): Testimony {
  return { evidence: `leader epoch ${theirs} at offset ${offset}` };
}

export type Standing = 'sound' | 'disputed' | 'outvoted';

/** A replica counts itself, so a single other replica never outvotes it (row 99). */
export function standingOf(testimonies: readonly Testimony[]): Standing {
  const ownCount = 1 + testimonies.filter((each) => each === 'same').length;
  const against = testimonies.flatMap((each) => (typeof each === 'object' ? each.evidence : []));
  const otherCount = Math.max(0, ...against.map((evidence) => against.filter((each) => each === evidence).length));
  if (otherCount > ownCount) return 'outvoted';
  return otherCount === ownCount ? 'disputed' : 'sound';
}
