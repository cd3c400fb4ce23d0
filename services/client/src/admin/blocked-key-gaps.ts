import type { blockedKeys } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { KafkaError } from '../errors.ts';
import type { BlockedKeyGap } from './blocked-key-results.ts';
import type { ShareGroupOffset } from './group-results.ts';

/** What the leaders have said about the partitions of a group. */
export type Coverages = ReadonlyMap<ShareGroupOffset, blockedKeys.KeyCoverage | KafkaError>;

interface PartitionGap extends Pick<BlockedKeyGap, 'reason' | 'error'> {
  readonly place: ShareGroupOffset;
  readonly unreadCount: number;
}

const namesMax = 3;

export function gapsOf(coverages: Coverages): BlockedKeyGap[] {
  const gaps = [...coverages].flatMap(([place, coverage]) => gapOf(place, coverage) ?? []);
  return Array.from(groupBy(gaps, ({ reason, error }) => `${reason} ${error?.code}`).values(), (alike) => {
    const { reason, error } = alike[0] as PartitionGap;
    const partitions = alike.map(({ place: { topic, partition } }) => ({ topic, partition }));
    const names = partitions.slice(0, namesMax).map(({ topic, partition }) => `${topic}-${partition}`);
    const where = names.join(', ') + (alike.length > namesMax ? ` and ${alike.length - namesMax} more` : '');
    const count = alike.reduce((sum, { unreadCount }) => sum + unreadCount, 0);
    const unread = `up to ${count} ${count === 1 ? 'job' : 'jobs'} of ${where}`;
    const messages = {
      unread: `The keys of ${unread} have not been read yet. A leader reads them while a member wants more jobs, and a new leader reads them again.`,
      limit: `The keys of ${unread} cannot be read until earlier jobs end, because the look-ahead or another limit is reached.`,
      idle: `No member is fetching from ${where}, so it is not known whether jobs wait for their keys there.`,
      error: `The keys of ${where} are not known: ${error?.message}`,
    };
    return { reason, partitions, message: messages[reason], error };
  });
}

function gapOf(place: ShareGroupOffset, coverage: blockedKeys.KeyCoverage | KafkaError): PartitionGap | undefined {
  if (coverage instanceof KafkaError) return { place, reason: 'error', error: coverage, unreadCount: 0 };
  const { isOrdered, isAtLimit, unreadOffsets: unreadCount } = coverage;
  if (isOrdered === false || unreadCount === 0 || (unreadCount < 0 && place.lag === 0n)) return undefined;
  return { place, reason: unreadCount < 0 ? 'idle' : isAtLimit ? 'limit' : 'unread', error: undefined, unreadCount };
}
