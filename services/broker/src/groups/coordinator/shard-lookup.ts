import type { GroupShard } from './group-shard.ts';

/** Errors that concern the coordinator, not the group. */
export type CoordinatorError =
  | 'INVALID_GROUP_ID'
  | 'NOT_COORDINATOR'
  | 'COORDINATOR_LOAD_IN_PROGRESS'
  | 'COORDINATOR_NOT_AVAILABLE';

export interface Refused<Code> {
  readonly ok: false;
  readonly error: Code;
  /** A detail beyond the name of the error. */
  readonly message?: string;
}

/** The result of looking for the shard of a group. */
export type ShardLookup = { readonly ok: true; readonly shard: GroupShard } | Refused<CoordinatorError>;

/** The response to a member of another kind of group. */
export function usedByShareGroup(groupId: string): Refused<'GROUP_ID_NOT_FOUND'> {
  const message = `Group ${groupId} is a share group. Use another group id, or delete that group.`;
  return { ok: false, error: 'GROUP_ID_NOT_FOUND', message };
}
