import type { Broker } from '@naru/broker';
import type { MetadataImage } from '../../../services/broker/src/metadata/metadata-image.ts';
import { require } from '../swarm/violation.ts';

export const guardedTopic = 'guarded.events';
/** The only client that writes to the topic. It is not a super user. */
export const writer = 'User:CN=writer';

/** The end of the log of a leader after the previous event. */
interface Seen {
  readonly leaderEpoch: number;
  readonly end: number;
}

/** Checks S2 after every event of a broker: its log grows only while its metadata contains the writer's permission. */
export class AccessChecker {
  readonly #seen = new Map<number, Seen>();

  brokerEnded(id: number): void {
    this.#seen.delete(id);
  }

  afterEvent({ id, publisher, replicas }: Broker): void {
    const found = replicas.find(guardedTopic, '', 0);
    if (found.kind !== 'partition' || !found.partition.isLeader) {
      this.#seen.delete(id);
      return;
    }
    const { leaderEpoch, log } = found.partition;
    const before = this.#seen.get(id);
    if (before?.leaderEpoch === leaderEpoch && before.end === log.logEndOffset) return;
    this.#seen.set(id, { leaderEpoch, end: log.logEndOffset });
    const hasGrown = before?.leaderEpoch === leaderEpoch && before.end < log.logEndOffset;
    require(!hasGrown || mayWrite(publisher.image), 'S2', () =>
      `b${id} appends a record of ${writer} at ${before?.end}, but its ACLs do not allow it: ${describe(publisher.image)}`);
  }
}

/** Implements Kafka's ACL rules independently of the broker's code. */
export function mayWrite({ acls }: MetadataImage): boolean {
  const matching = [...acls.values()].filter(({ pattern: { type, patternType, name } }) => {
    if (type !== 'topic') return false;
    return patternType === 'prefixed' ? guardedTopic.startsWith(name) : name === '*' || name === guardedTopic;
  });
  const own = matching
    .flatMap(({ entries = [] }) => entries)
    .filter(({ principal, operation }) => [writer, 'User:*'].includes(principal) && /^(write|all)$/.test(operation));
  return own.some(({ permission }) => permission === 'allow') && !own.some(({ permission }) => permission === 'deny');
}

function describe({ acls, zxid }: MetadataImage): string {
  return JSON.stringify({ zxid, acls: [...acls.values()].map(({ pattern, entries }) => ({ ...pattern, entries })) });
}
