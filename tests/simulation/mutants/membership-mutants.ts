import type { Mutant } from './mutant.ts';

const ofClosing = {
  file: 'services/client/src/consumer/groups/consumer-group.ts',
  guard: 'G1',
  test: 'services/client/src/closing.test.ts',
};
const ofMigration = {
  file: 'services/broker/src/groups/coordinator/server-assigned-groups.ts',
  test: 'tests/simulation/kafka-wire/migration.test.ts',
};

/** Wrong rules for members that close, or whose group changes its protocol. */
export const membershipMutants: readonly Mutant[] = [
  {
    ...ofClosing,
    name: 'close-without-heartbeats',
    line: 'session.membership.stopJoining(ended);',
    wrong: 'session.membership.close(ended);',
  },
  {
    ...ofClosing,
    name: 'revoke-lost-partitions-at-close',
    line: 'const { isLost } = session.membership;',
    wrong: 'const isLost = false;',
  },
  {
    ...ofMigration,
    name: 'shorten-a-session-by-a-downgrade',
    line: 'shard.classicGroups.get(group.id)?.extendSession(memberId, nowMs);',
    wrong: '',
    guard: 'G1',
  },
  {
    ...ofMigration,
    name: 'wait-for-an-unused-member-id',
    line: 'if (classic === undefined || classic.isEmpty) {',
    wrong: 'if (classic === undefined || (classic.isEmpty && classic.pendingIds.size === 0)) {',
    guard: 'liveness',
  },
];
