import type { GroupMetadataValue } from '../records/group-metadata-value.ts';
import type { Failed, GroupEffect, GroupError, Joined, Synced, Token } from './group-types.ts';
import type { Member } from './member.ts';

/**
 * Collects the effects of an event. A waiting request receives exactly one response. A member has at most one waiting
 * JoinGroup and one waiting SyncGroup.
 */
export class Outbox {
  #effects: GroupEffect[] = [];
  #ticket = 0;

  take(): readonly GroupEffect[] {
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  /** Returns the ticket that `written` will name. */
  write(value: GroupMetadataValue): number {
    const ticket = ++this.#ticket;
    this.#effects.push({ kind: 'write', ticket, value });
    return ticket;
  }

  answerJoin(token: Token, answer: Joined | Failed): void {
    this.#effects.push({ kind: 'join-answered', token, answer });
  }

  answerSync(token: Token, answer: Synced | Failed): void {
    this.#effects.push({ kind: 'sync-answered', token, answer });
  }

  /** A retry replaces the client's previous request. */
  waitInJoin(member: Member, token: Token): void {
    this.answerJoinOf(member, { ok: false, error: 'REBALANCE_IN_PROGRESS' });
    member.joinToken = token;
  }

  answerJoinOf(member: Member, answer: Joined | Failed): void {
    if (member.joinToken !== undefined) this.answerJoin(member.joinToken, answer);
    member.joinToken = undefined;
  }

  refuseSyncOf(member: Member, error: GroupError): void {
    if (member.syncToken !== undefined) this.answerSync(member.syncToken, { ok: false, error });
    member.syncToken = undefined;
  }

  answerWaiting(member: Member, error: GroupError): void {
    this.answerJoinOf(member, { ok: false, error });
    this.refuseSyncOf(member, error);
  }
}
