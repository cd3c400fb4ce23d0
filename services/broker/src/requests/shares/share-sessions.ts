import type { Authorizer } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import { invalidRequest, type ShareError } from '../../shares/core/share-rules.ts';
import type { ShareLeader } from '../../shares/share-leader.ts';
import { Access } from '../authorization/access.ts';
import { groupNeeds, type Member, ShareSession } from './share-session.ts';

/** As in Kafka, a member id is at most as long as a UUID. */
const memberIdLengthMax = 36;
const groupIdLengthMax = 32_767;

/** The share sessions of a broker. A member has at most one. */
export class ShareSessions {
  readonly leader: ShareLeader;
  readonly #authorizer: Authorizer;
  readonly #sessions = new Map<string, ShareSession>();

  constructor(leader: ShareLeader, authorizer: Authorizer) {
    this.leader = leader;
    this.#authorizer = authorizer;
  }

  /** Must pass before a session is opened or looked up. */
  refusalOf({ groupId, memberId }: Member, caller: Caller): ShareError | undefined {
    const refusal =
      invalidGroupId(groupId) ?? new Access(this.#authorizer, caller).refusal(groupNeeds, { group: groupId });
    if (refusal !== undefined || (memberId !== '' && memberId.length <= memberIdLengthMax)) return refusal;
    return invalidRequest(`The member id must have 1 to ${memberIdLengthMax} characters.`);
  }

  get(member: Member): ShareSession | undefined {
    return this.#sessions.get(keyOf(member));
  }

  /** Replaces the member's session. As in Kafka, a client of Kafka's protocol keeps its locks. */
  open(member: Member, caller: Caller): ShareSession | ShareError {
    const { sessionsMax } = this.leader.options;
    const previous = this.get(member);
    previous?.forgetAll();
    if (previous !== undefined && !previous.isWorker && !member.isWorker) return previous;
    previous?.close(true, { error: 'SHARE_SESSION_NOT_FOUND', message: 'The member has opened another session.' });
    if (this.#sessions.size >= sessionsMax) {
      const message = `The broker already has ${sessionsMax} share sessions (group.share.max.share.sessions).`;
      return { error: 'SHARE_SESSION_LIMIT_REACHED', message };
    }
    const session = new ShareSession(this.leader, this.#authorizer, member, caller);
    this.#sessions.set(keyOf(member), session);
    this.leader.sessionsCount++;
    session.closeListeners.add(() => {
      this.#sessions.delete(keyOf(member));
      this.leader.sessionsCount--;
    });
    return session;
  }
}

export function invalidGroupId(groupId: string): ShareError | undefined {
  if (groupId !== '' && groupId.length <= groupIdLengthMax) return undefined;
  return invalidRequest(`The group id must have 1 to ${groupIdLengthMax} characters.`);
}

function keyOf({ groupId, memberId }: Member): string {
  return `${memberId.length}/${memberId}${groupId}`;
}
