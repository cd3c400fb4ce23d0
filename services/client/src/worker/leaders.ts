import type { groups } from '@naru/rpc';
import type { BrokerInfo } from '../cluster/metadata.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { JobQueue } from './job-queue.ts';
import type { SharedPartition } from './partition-locks.ts';
import { type SessionParts, ShareSession } from './share-session.ts';

/** How long a demand waits for records. Its empty response shows that the leader is alive. */
const demandWaitMs = 2_000;

/**
 * The sessions of a worker. Unless a response is late, only one of them acquires records at a time, so each demand can
 * ask for all the room that the worker has. The others wait for records without acquiring them.
 */
export class Leaders {
  /** By broker id. */
  readonly sessions = new Map<number, ShareSession>();
  readonly #parts: SessionParts;
  #lastAsked = -1;
  #refusedSuspect = false;

  constructor(parts: SessionParts) {
    this.#parts = parts;
  }

  /** Whether something is assigned, and each of these partitions is in an open session. */
  covers(assignment: readonly groups.MemberPartitions[]): boolean {
    const assignedCount = assignment.reduce((sum, { partitions }) => sum + partitions.length, 0);
    const routedCount = [...this.sessions.values()].reduce((sum, { partitionsCount }) => sum + partitionsCount, 0);
    return assignedCount > 0 && routedCount === assignedCount;
  }

  /** Distributes the assigned partitions among their leaders. */
  route(assignment: readonly groups.MemberPartitions[]): void {
    const { metadata, problems } = this.#parts.cluster;
    const { topics, brokers, topicErrors } = metadata.image;
    const byLeader = new Map<number, SharedPartition[]>();
    for (const [topic, code] of topicErrors) {
      const error = errorFromCode(code, '', { topic });
      if (error.retriable) problems.report(`topic ${topic}`, () => metadata.unavailableReason(topic, 0));
      else this.#parts.onError(error);
      metadata.requestRefresh();
    }
    const byId = new Map([...topics.values()].map((info) => [info.topicId, info]));
    for (const { topicId, partitions } of assignment) {
      const info = byId.get(topicId);
      for (const partition of partitions) {
        const leaderId = info?.partitions[partition]?.leaderId ?? -1;
        if (!brokers.has(leaderId)) metadata.requestRefresh();
        if (info === undefined) continue;
        if (leaderId < 0) problems.report('leader', () => metadata.unavailableReason(info.name, partition));
        if (!byLeader.has(leaderId)) byLeader.set(leaderId, []);
        byLeader.get(leaderId)?.push({ topic: info.name, topicId, partition });
      }
    }
    for (const id of byLeader.keys()) {
      if (!brokers.has(id) || this.sessions.has(id)) continue;
      this.sessions.set(id, new ShareSession(brokers.get(id) as BrokerInfo, this.#parts));
    }
    for (const [id, session] of this.sessions) session.assign(byLeader.get(id) ?? []);
    this.#parts.wake();
  }

  /** Sends all acknowledgements, and asks for as many records as the queue has room for. */
  send(queue: JobQueue): void {
    const { sessions } = this;
    for (const [id, session] of sessions) {
      if (session.isClosed && sessions.delete(id)) this.#parts.cluster.metadata.requestRefresh();
    }
    const open = [...sessions.values()].flatMap((session) => session.acquiring ?? []);
    const refusesSuspect = queue.refusesSuspect || open.some((demand) => !demand.isAwaited && !demand.refusesSuspect);
    // The leaders have not reported the suspects that the worker refused.
    if (this.#refusedSuspect && !refusesSuspect) for (const session of sessions.values()) session.hasMore = true;
    this.#refusedSuspect = refusesSuspect;
    // With a single leader, a demand that waits and acquires saves a round trip.
    const waits = sessions.size === 1 && !refusesSuspect;
    let mayAcquire = open.every((demand) => !demand.isAwaited);
    const reservedCount = open.reduce((sum, demand) => sum + demand.reservedCount, 0);
    const turns = [...sessions].sort(([a], [b]) => a - b);
    const first = turns.findIndex(([id]) => id >= this.#lastAsked + (queue.expectsSuspect ? 0 : 1));
    for (const [id, session] of [...turns.splice(Math.max(0, first)), ...turns]) {
      const { isReady, hasMore } = session;
      const maxRecords =
        mayAcquire && isReady && (hasMore || waits) ? Math.max(0, queue.room(hasMore) - reservedCount) : 0;
      const isWatching = isReady && !hasMore && !waits && !session.hasDemand;
      const demand = { maxRecords, maxWaitMs: hasMore ? 0 : demandWaitMs, refusesSuspect, prefersNew: queue.isProbing };
      session.send(maxRecords > 0 || isWatching ? demand : undefined);
      if (maxRecords === 0) continue;
      mayAcquire = false;
      this.#lastAsked = id;
    }
  }
}
