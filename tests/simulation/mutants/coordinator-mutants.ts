import type { Mutant } from './mutant.ts';

const raft = 'packages/raft/src/';
const coordinator = 'services/coordinator/src/';
const client = 'packages/coordinator-client/src/';

const tests = {
  recovery: `${coordinator}recovery.simulation.test.ts`,
  relay: `${coordinator}relay.simulation.test.ts`,
  roles: `${coordinator}listeners/client-roles.test.ts`,
};

/** Wrong rules for coordinators that have lost data (row 70) and for leaders that clients cannot reach (row 71). */
export const coordinatorMutants: readonly Mutant[] = [
  {
    name: 'count-an-unconfirmed-vote-fully',
    file: `${raft}election.ts`,
    line: "return standing === 'confirmed' || (standing === 'unconfirmed' && mayBootstrap(core));",
    wrong: "return standing !== 'damaged';",
    guard: 'row 70: Z3',
    test: tests.recovery,
  },
  {
    name: 'count-the-votes-of-two-damaged-coordinators',
    file: `${raft}election.ts`,
    line: 'const counts = granted && (core.forcedTicks > 0 || !isSecondDamaged(core, voter));',
    wrong: 'const counts = granted;',
    guard: 'row 70: Z3',
    test: tests.recovery,
  },
  {
    name: 'commit-with-an-unconfirmed-follower',
    file: `${raft}recovery.ts`,
    line: '(node) => core.progress.get(node)?.recovery === undefined,',
    wrong: '() => true,',
    guard: 'row 70: Z4, Z6',
    test: tests.recovery,
  },
  {
    name: 'confirm-a-follower-without-a-quorum',
    file: `${raft}recovery.ts`,
    line: 'if (acknowledgedRound(core) < recovery.round) continue;',
    wrong: '',
    guard: 'row 70: Z4, Z6',
    test: tests.recovery,
  },
  {
    name: 'confirm-a-follower-before-it-has-caught-up',
    file: `${raft}recovery.ts`,
    line: 'if (recovery === undefined || match < recovery.index) continue;',
    wrong: 'if (recovery === undefined) continue;',
    guard: 'row 70: Z3',
    test: tests.recovery,
  },
  {
    name: 'keep-the-match-index-of-a-restarted-follower',
    file: `${raft}progress.ts`,
    line: 'if (this.match === 0) return;',
    wrong: 'return;',
    guard: 'row 70',
    test: tests.recovery,
  },
  {
    name: 'commit-on-a-heartbeat-without-comparing-terms',
    file: `${raft}follower.ts`,
    line: 'if (core.log.matches(heartbeat.commit, core.term)) core.log.commitTo(heartbeat.commit);',
    wrong: 'core.log.commitTo(heartbeat.commit);',
    guard: 'row 70: Z4',
    test: tests.recovery,
  },
  {
    name: 'follow-a-leader-with-a-diverged-log',
    file: `${raft}recovery.ts`,
    line: 'if (own === undefined ? term <= (log.termAt(log.commit) as Term) : term === own) return;',
    wrong: 'return;',
    guard: 'row 70: Z7',
    test: tests.recovery,
  },
  {
    name: 'elect-before-all-clients-have-reported',
    file: `${coordinator}listeners/recovery-election.ts`,
    line: 'return sessions.length > 0 && sessions.every(hasReported);',
    wrong: 'return sessions.some(hasReported);',
    guard: 'row 70: Z3',
    test: tests.recovery,
  },
  {
    name: 'elect-although-a-client-has-seen-more',
    file: `${coordinator}listeners/recovery-election.ts`,
    line: 'if (lastTerm > logEnd.term || Math.max(lastZxid, witnessedZxid) > logEnd.index) this.#isBehind = true;',
    wrong: 'if (false) {}',
    guard: 'row 70: Z3, Z9',
    test: tests.recovery,
  },
  {
    name: 'believe-a-damaged-meta-json',
    file: `${coordinator}quorum/node-directory.ts`,
    line: 'return isEarlierRelease || checksum === checksumOf(meta) ? meta : undefined;',
    wrong: 'return meta;',
    guard: 'row 70',
    test: tests.recovery,
  },
  {
    name: 'take-a-missing-raft-log-for-a-new-one',
    file: `${coordinator}quorum/stored-state.ts`,
    line: "const mustExist = directory.state === 'joined';",
    wrong: 'const mustExist = false;',
    guard: 'row 70',
    test: tests.recovery,
  },
  {
    name: 'keep-a-damaged-snapshot-of-the-leader',
    file: `${coordinator}quorum/raft-driver.ts`,
    line: 'if ((due && entries > 0) || snapshots.isLost) this.#savingSnapshot = this.#takeSnapshot();',
    wrong: 'if (due && entries > 0) this.#savingSnapshot = this.#takeSnapshot();',
    guard: 'row 70',
    test: tests.recovery,
  },
  {
    name: 'never-ask-for-a-relay',
    file: `${client}server-list.ts`,
    line: 'this.#unreachableLeaderId = this.#leader.id;',
    wrong: '',
    guard: 'row 71: Z12',
    test: tests.relay,
  },
  {
    name: 'take-changes-for-responses-to-pings',
    file: `${client}client-session.ts`,
    line: "if (message.$case !== 'watchChanges') this.#pinger?.responded();",
    wrong: 'this.#pinger?.responded();',
    guard: 'row 71: Z12',
    test: tests.relay,
  },
  {
    name: 'let-anyone-relay-a-session',
    file: `${coordinator}listeners/client-roles.ts`,
    line: 'if (relay !== undefined && coordinators?.includes(principalOf(relay)) !== true) {',
    wrong: 'if (false) {',
    guard: 'row 71',
    test: tests.roles,
  },
];
