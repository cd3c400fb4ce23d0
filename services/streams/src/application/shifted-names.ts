import type { CommittedOffset } from '@naru/client';
import { decodeCommitMetadata } from '../tasks/commit-metadata.ts';
import { generatedTopics, hashOf, withoutNumbers } from '../topology/generated-topics.ts';
import type { Topology } from '../topology/topology.ts';

export interface TopicsOfApplication {
  readonly applicationId: string;
  readonly existing: readonly string[];
  /** The existing topics with the application's prefix that the topology does not use. */
  readonly unused: readonly string[];
}

/**
 * Returns pairs of a topic that may have passed to another operator, and the topic of the same kind that gives rise to
 * the doubt. A topic is beyond doubt if its signature is the committed one, and no added or removed topic shares it.
 */
export function shiftedNames(
  topology: Topology,
  { applicationId, existing, unused }: TopicsOfApplication,
  offsets: readonly CommittedOffset[],
): [kept: string, other: string][] {
  const prefix = `${applicationId}-`;
  const current = new Map(generatedTopics(topology).map(({ name, signature }) => [prefix + name, signature]));
  // A partition without new records still has the signatures of an earlier version.
  const commits = offsets.map(({ metadata }) => decodeCommitMetadata(metadata).signatures);
  const committedOf = (topic: string): (number | undefined)[] => {
    const key = hashOf(topic.slice(prefix.length));
    return commits.flatMap((signatures) => signatures?.get(key) ?? []);
  };
  const isInDoubt = (kept: string, other: string): boolean => {
    const [was, otherWas] = [committedOf(kept), committedOf(other)];
    const [is, otherIs] = [current.get(kept), current.get(other)];
    const isAdded = !existing.includes(other);
    if (was.length === 0) return isAdded || otherIs === undefined;
    const isRemoved = otherIs === undefined && otherWas.length > 0;
    if (was.includes(is)) return (isAdded && otherIs === is) || (isRemoved && otherWas.includes(is));
    return isAdded || isRemoved || was.includes(otherIs) || otherWas.includes(is);
  };
  return [...current.keys()]
    .filter((kept) => existing.includes(kept))
    .flatMap((kept) =>
      [...current.keys(), ...unused]
        .filter((other) => other !== kept && withoutNumbers(other) === withoutNumbers(kept) && isInDoubt(kept, other))
        .map((other): [string, string] => [kept, other]),
    );
}
