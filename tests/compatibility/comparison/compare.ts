/** Decides whether a list of differences explains what two versions did with the same inputs. */

/** One fact under each key. The key names the input. */
export type Observations = Readonly<Record<string, string>>;

/** The text of an observation that one version does not make. */
export const absent = '(absent)';

/** A regular expression must match the whole text. */
type Pattern = string | RegExp;

/** The observations that show a difference. */
export type Claim = {
  readonly probe: string;
  readonly key: Pattern;
  /** Only a larger run generates the input. */
  readonly isRare?: boolean;
  /** For a rare input that the larger run generates only with another seed than its usual one. */
  readonly seed?: number;
} & (
  | { readonly before: Pattern; readonly after: Pattern }
  /** Derives the new text from the old one, so that the rest of the text is still compared. Rewrites accumulate. */
  | { readonly rewrite: (before: string, key: string) => string }
  /** For a change that neither form can express. It must compare the rest of the two texts. */
  | { readonly accepts: (before: string, after: string, key: string) => boolean }
);

export interface Difference {
  /** The first release with the new behaviour. The entry explains nothing about that release or a later one. */
  readonly since: string;
  readonly kind: 'addition' | 'corrected result' | 'closed security hole';
  /** The first cell of its row in the note of that release, with links reduced to their text. */
  readonly summary: string;
  /** Why the earlier result in the claims is wrong, and not merely different. A correction since 0.6.0 must have it. */
  readonly wrongBecause?: string;
  readonly claims: readonly Claim[];
}

/** The observations of a release, and those of the current code. */
export interface Pair {
  readonly version: string;
  readonly before: Observations;
  readonly after: Observations;
}

interface Change {
  readonly version: string;
  readonly key: string;
  readonly before: string;
  readonly after: string;
}

export function isBefore(version: string, other: string): boolean {
  return version.localeCompare(other, 'en', { numeric: true }) < 0;
}

function matches(pattern: Pattern, text: string): boolean {
  return typeof pattern === 'string'
    ? pattern === text
    : new RegExp(`^(?:${pattern.source})$`, pattern.flags).test(text);
}

/** A claim must restrict the inputs or both texts, and must never accept the change of any text into any other. */
export function isNarrow(claim: Claim): boolean {
  const isOpen = (pattern: Pattern): boolean => matches(pattern, 'Unrelated 1');
  if ('accepts' in claim) return !claim.accepts('Unrelated 1', 'Unrelated 2', '');
  if ('rewrite' in claim) return !isOpen(claim.key) || claim.rewrite('Unrelated 1', '') === 'Unrelated 1';
  return [claim.key, claim.before, claim.after].filter(isOpen).length <= 1;
}

/** Returns the claims that together explain a change, or none. */
function explanationOf({ key, before, after }: Change, claims: readonly Claim[]): Claim[] {
  const rewrites: Claim[] = [];
  let text = before;
  for (const claim of claims.filter((one) => matches(one.key, key))) {
    if ('rewrite' in claim) {
      const rewritten = claim.rewrite(text, key);
      if (rewritten !== text) rewrites.push(claim);
      if (rewritten === after) return rewrites;
      text = rewritten;
    } else if ('accepts' in claim) {
      if (claim.accepts(text, after, key)) return [...rewrites, claim];
    } else if (matches(claim.before, before) && matches(claim.after, after)) return [claim];
  }
  return [];
}

/** Returns the changes that no claim explains, and the claims about the probe that explain no change. */
export function compare(
  probe: string,
  pairs: readonly Pair[],
  list: readonly Difference[],
  isLarge = false,
): { unexplained: Change[]; unused: string[] } {
  const claimsOf = ({ claims }: Difference): Claim[] => claims.filter((claim) => claim.probe === probe);
  const used = new Set<Claim>();
  const unexplained: Change[] = [];
  for (const { version, before, after } of pairs) {
    const claims = list.filter(({ since }) => isBefore(version, since)).flatMap(claimsOf);
    for (const key of Object.keys({ ...before, ...after })) {
      if (before[key] === after[key]) continue;
      const change = { version, key, before: before[key] ?? absent, after: after[key] ?? absent };
      const explanation = explanationOf(change, claims);
      if (explanation.length === 0) unexplained.push(change);
      for (const claim of explanation) used.add(claim);
    }
  }
  const unused = list.flatMap((entry) =>
    claimsOf(entry).flatMap((claim) =>
      used.has(claim) || claim.seed !== undefined || (claim.isRare ?? false) !== isLarge
        ? []
        : `${entry.summary} ${claim.key}`,
    ),
  );
  return { unexplained, unused };
}
