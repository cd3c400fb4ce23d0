import type { EventKind } from './grouped-events.ts';

const changesMax = 200;

/** The message of the same name in access.proto describes the fields. */
export interface UserChange extends Readonly<Record<'principal' | 'action' | 'text' | 'topic' | 'group', string>> {
  readonly timeMs: number;
}

type Fields = Readonly<Record<string, unknown>>;

/** By the action in the audit log. */
const texts: Readonly<Record<string, (change: Fields) => string>> = {
  createTopics: ({ topic }) => `created the topic ${topic}`,
  deleteTopics: ({ topic }) => `deleted the topic ${topic}`,
  createPartitions: ({ topic }) => `added partitions to ${topic}`,
  alterConfigs: ({ resource }) => `changed the settings of ${resource}`,
  deleteRecords: ({ topic }) => `deleted records of ${topic}`,
  alterPartitionReassignments: ({ topic }) => `reassigned partitions of ${topic}`,
  alterRebalance: ({ cancel, moves }) =>
    `${cancel ? 'cancelled' : moves === undefined ? 'changed' : 'started'} a rebalance`,
  alterReplicaLogDirs: ({ topic }) => `moved replicas of ${topic} to another directory`,
  electLeaders: ({ unclean }) => `requested ${unclean ? 'an unclean' : 'a preferred'} leader election`,
  unregisterBroker: ({ broker }) => `unregistered broker ${broker}`,
  createAcls: ({ acl }) => `added ACLs for ${Object(acl).principal}`,
  deleteAcls: ({ acl }) => `deleted ACLs for ${Object(acl).principal}`,
  alterUserScramCredentials: ({ user }) => `changed the credentials of the user ${user}`,
  alterClientQuotas: () => 'changed quotas',
  deleteGroups: ({ group }) => `deleted the group ${group}`,
  offsetDelete: ({ group, topic }) => `deleted the offsets of ${group} in ${topic}`,
  clearGroupLosses: ({ group }) => `cleared the losses of ${group}`,
  clearScheduleLosses: ({ topic }) => `cleared the losses of scheduled records of ${topic}`,
  retryDeadJobs: ({ group, topic }) => `retried dead jobs of ${group} in ${topic}`,
  writeMarkers: ({ topic }) => `ended a transaction in ${topic}`,
};

/** The events in the metadata that an action causes. */
export const effects: Readonly<Record<string, EventKind>> = {
  createTopics: 'topics-created',
  deleteTopics: 'topics-deleted',
  createPartitions: 'partitions-added',
  alterConfigs: 'topics-configured',
};

/** The recent changes that users have made through this broker. The metadata does not say who has changed it. */
export class UserChanges {
  /** The oldest first. */
  readonly recent: UserChange[] = [];
  readonly #wallMs: () => number;

  constructor(wallMs: () => number) {
    this.#wallMs = wallMs;
  }

  add(change: Omit<UserChange, 'timeMs'>): void {
    const [timeMs, last, text] = [Math.round(this.#wallMs()), this.recent.at(-1), change.text.slice(0, 500)];
    // One request has an entry in the audit log for each partition or ACL.
    if (last?.text === text && last.principal === change.principal && timeMs - last.timeMs < 1_000) return;
    if (this.recent.push({ ...change, text, timeMs }) > changesMax) this.recent.shift();
  }

  readonly audited = ({ principal }: { readonly principal: string }, action: string, change: Fields): void => {
    const text = texts[action]?.(change);
    if (text === undefined) return;
    const nameOf = (type: string): string =>
      String(change[type] ?? new RegExp(`^${type} (.*)`, 's').exec(String(change.resource))?.[1] ?? '');
    this.add({
      principal,
      action,
      text: change.isUncertain ? `may have ${text}` : text,
      topic: nameOf('topic'),
      group: nameOf('group'),
    });
  };
}
