import { UsageError } from '../../harness/command-line.ts';
import { addressMutants } from './address-mutants.ts';
import { backupMutants } from './backup-mutants.ts';
import { consumerMutants } from './consumer-mutants.ts';
import { coordinatorMutants } from './coordinator-mutants.ts';
import { directoryMutants } from './directory-mutants.ts';
import { electionMutants } from './election-mutants.ts';
import { faultyNodeMutants } from './faulty-node-mutants.ts';
import { handoverMutants } from './handover-mutants.ts';
import { identityMutants } from './identity-mutants.ts';
import { journalMutants } from './journal-mutants.ts';
import { lifecycleMutants } from './lifecycle-mutants.ts';
import { logMutants } from './log-mutants.ts';
import { lostFileMutants } from './lost-file-mutants.ts';
import { membershipMutants } from './membership-mutants.ts';
import { memoryMutants } from './memory-mutants.ts';
import type { Mutant } from './mutant.ts';
import { procedureMutants } from './procedure-mutants.ts';
import { producerMutants } from './producer-mutants.ts';
import { readMutants } from './read-mutants.ts';
import { requestMutants } from './request-mutants.ts';
import { resourceMutants } from './resource-mutants.ts';
import { scheduleMutants } from './schedule-mutants.ts';
import { scrubMutants } from './scrub-mutants.ts';
import { shareMutants } from './share-mutants.ts';
import { stagedMutants } from './staged-mutants.ts';
import { timeoutMutants } from './timeout-mutants.ts';
import { transactionMutants } from './transaction-mutants.ts';
import { trustMutants } from './trust-mutants.ts';
import { workerMutants } from './worker-mutants.ts';

const leaderState = 'services/broker/src/replication/core/leader-state.ts';
const machine = 'services/broker/src/replication/core/partition-state-machine.ts';
const partition = 'services/broker/src/replication/partition.ts';
const reconciliation = 'services/broker/src/replication/core/log-reconciliation.ts';
const decision = 'services/broker/src/controller/core/leader-election.ts';
const writer = 'services/broker/src/metadata/partition-state-writer.ts';
const registration = 'services/broker/src/metadata/registration.ts';

export const mutants: readonly Mutant[] = [
  {
    name: 'truncate-to-high-watermark',
    file: 'services/broker/src/replication/partition-follower.ts',
    line: 'const to = truncationPoint(leaderEnd, this.#replica.logView.endOf(leaderEnd.epoch), this.#log.logStartOffset);',
    wrong: 'const to = this.#replica.state.highWatermark;',
    guard: 'row 1 (KIP-101): R8, R1',
    test: 'services/broker/src/replication/replica-fetcher.test.ts',
  },
  {
    name: 'compare-offsets-without-epochs',
    file: reconciliation,
    line: "if (end.epoch < follower.lastFetchedEpoch || end.endOffset < follower.fetchOffset) return { kind: 'diverging', end };",
    wrong: "if (follower.fetchOffset > leader.logEndOffset) return { kind: 'diverging', end };",
    guard: 'row 2 (KIP-101): L5, L7',
    workload: 'records',
  },
  // The leader detects a follower's batch of an unknown epoch in every fetch, and sends no records until the follower
  // truncates (KIP-595). The follower does no harm, but never joins the ISR again.
  {
    name: 'cut-to-the-answer-alone',
    file: reconciliation,
    line: 'return Math.min(leaderEnd.endOffset, ownEnd?.endOffset ?? ownLogStartOffset);',
    wrong: 'return leaderEnd.endOffset;',
    guard: 'row 3 (KIP-279): L7',
    test: 'services/broker/src/replication/core/log-reconciliation.test.ts',
  },
  {
    name: 'high-watermark-over-the-isr-alone',
    file: leaderState,
    line: 'const byMembers = this.#replicatedBy(this.#inSync.maximal, log);',
    wrong: 'const byMembers = this.#replicatedBy(this.#inSync.committed, log);',
    guard: 'row 6 (KIP-497): R4, R2',
    test: 'services/broker/src/replication/core/partition-state-machine.test.ts',
  },
  {
    name: 'high-watermark-moves-beside-an-elr',
    file: leaderState,
    line: 'if (this.isUnderMinInSync || this.#inSync.eligible.length > 0) return undefined;',
    wrong: '',
    guard: 'rows 7, 8 (KIP-966): R10, R2',
    test: 'services/broker/src/replication/core/partition-state-machine.test.ts',
  },
  {
    name: 'count-another-incarnation',
    file: leaderState,
    line: 'return progress?.brokerEpoch === member.brokerEpoch ? progress : undefined;',
    wrong: 'return progress;',
    guard: 'rows 9, 10 (KIP-903): R4',
    test: 'services/broker/src/replication/core/partition-state-machine.test.ts',
  },
  {
    name: 'admit-below-the-epoch-start',
    file: leaderState,
    line: 'progress.replicatedOffset >= this.leadership.epochStartOffset',
    wrong: 'true',
    guard: 'row 11: R2',
    test: 'services/broker/src/replication/core/partition-state-machine.test.ts',
  },
  {
    name: 'admit-below-the-high-watermark',
    file: leaderState,
    line: 'progress.replicatedOffset >= highWatermark &&',
    wrong: '',
    guard: 'row 11: R2',
    workload: 'records',
  },
  {
    name: 'acknowledge-before-the-own-sync',
    file: leaderState,
    line: 'let replicated = this.#rules.flushBeforeAck ? log.flushedOffset : log.writtenOffset;',
    wrong: 'let replicated = log.logEndOffset;',
    guard: 'rows 8, 36: R2, R10',
    workload: 'records',
  },
  {
    name: 'follower-reports-what-is-not-synced',
    file: 'services/broker/src/replication/replica-fetcher.ts',
    line: 'flushedOffset: Math.min(log.flushedOffset, log.logEndOffset),',
    wrong: 'flushedOffset: log.logEndOffset,',
    guard: 'rows 8, 37: R2, R10',
    test: 'services/broker/src/replication/replica-fetcher.test.ts',
  },
  {
    name: 'keep-the-broker-epoch-across-a-restart',
    file: registration,
    line: 'if (existing?.stat.ephemeralOwner === session.id) return existing.stat.czxid;',
    wrong: 'if (existing !== undefined) return existing.stat.czxid;',
    guard: 'row 10 (KIP-380): R7',
    test: 'services/broker/src/metadata/registration.test.ts',
  },
  {
    name: 'admit-without-a-look-at-the-registration',
    file: writer,
    line: '...[change.self, ...change.added].map(',
    wrong: '...[change.self].map(',
    guard: 'rows 9, 10 (KIP-903): R6',
    workload: 'overtaking',
  },
  {
    name: 'isr-change-without-the-version',
    file: writer,
    line: 'version: change.expectedVersion,',
    wrong: 'version: -1,',
    guard: 'rows 5, 24: R5, R9, Z13',
    test: 'services/broker/src/metadata/partition-state-writer.test.ts',
  },
  {
    name: 'isr-change-without-the-creation-of-the-topic',
    file: writer,
    line: "{ kind: 'check', path: paths.topic(change.topic), czxid: topicCzxid },",
    wrong: '',
    guard: 'row 18: R5',
    test: 'services/broker/src/metadata/partition-state-writer.test.ts',
  },
  {
    name: 'controller-writes-without-the-version',
    file: 'services/broker/src/controller/core/planner.ts',
    line: "if (before !== undefined) return [{ kind: 'set-data', path, data, version: expectedVersion }];",
    wrong: "if (before !== undefined) return [{ kind: 'set-data', path, data, version: -1 }];",
    guard: 'rows 23, 24: R2',
    test: 'services/broker/src/controller/core/planner.test.ts',
  },
  {
    name: 'elect-anybody-alive',
    file: decision,
    line: 'const unclean = candidate.unclean ? bestLiveLog(candidate, compared, best) : undefined;',
    wrong: 'const unclean = bestLiveLog(candidate, compared, best);',
    guard: 'row 7: R1',
    test: 'services/broker/src/controller/core/planner.test.ts',
  },
  // A replica that is elected with a damaged log detects the damage, and neither leads nor follows. Nothing is lost,
  // but the partition makes no progress.
  {
    name: 'elect-a-damaged-replica',
    file: decision,
    line: 'return reportedLog(view.image.brokers.get(brokerId), topic.id, partition);',
    wrong: 'return reportedLog(undefined, topic.id, partition);',
    guard: 'row 57: C11',
    test: 'services/broker/src/controller/core/planner.test.ts',
  },
  {
    name: 'put-a-damaged-log-aside-while-an-isr-names-it',
    file: 'services/broker/src/replication/core/replica-lifecycle.ts',
    line: 'return isLeaderAlive && recoverTo === undefined && !isNamed;',
    wrong: 'return isLeaderAlive && recoverTo === undefined;',
    guard: 'rows 57, 58: R1, R2',
    test: 'services/broker/src/replication/replica-target.test.ts',
  },
  {
    name: 'discard-a-log-in-the-epoch-of-its-last-fetch',
    file: 'services/broker/src/replication/core/replica-lifecycle.ts',
    line: "return roleEpoch >= target.followed.leaderEpoch ? 'release' : 'repair';",
    wrong: "return 'repair';",
    guard: 'row 57: R2, R4',
    test: 'tests/simulation/storage/damaged-logs.test.ts',
  },
  {
    name: 'believe-the-log-start-in-a-checkpoint',
    file: 'services/broker/src/log/log-start.ts',
    line: 'if (marked !== undefined) return marked;',
    wrong: 'if (checkpointed > 0) return checkpointed;',
    guard: 'row 64: C1, R1',
    test: 'services/broker/src/log/lost-files.test.ts',
  },
  {
    name: 'believe-a-single-batch-against-the-epoch-checkpoint',
    file: 'services/broker/src/log/epoch-recovery.ts',
    line: 'if (this.#suspect?.lastOffset !== baseOffset - 1) return false;',
    wrong: 'if (this.#suspect === undefined || baseOffset >= 0) return false;',
    guard: 'row 62: L2',
    test: 'services/broker/src/log/epoch-recovery.test.ts',
  },
  {
    name: 'ignore-the-recovery-point',
    file: 'services/broker/src/log/log-registry.ts',
    line: 'recoveryPoint: options.isNew ? 0 : dataDirectory.recoveryPointOf(topic, partition),',
    wrong: 'recoveryPoint: 0,',
    guard: 'row 57: R1, R2',
    test: 'services/broker/src/log/lost-files.test.ts',
  },
  {
    name: 'remove-the-old-replicas-before-the-new-ones-are-in-sync',
    file: 'services/broker/src/controller/core/reassignment.ts',
    line: 'const after = isShrinking ? decideWithin(view, topic, partition, assignment.replicas) : state;',
    wrong:
      'const isr = assignment.replicas.flatMap((brokerId) => { const now = view.image.brokers.get(brokerId); return now === undefined ? [] : [{ brokerId, brokerEpoch: now.epoch }]; }); const after = isr[0] === undefined ? undefined : { ...state, leader: isr[0].brokerId, leaderEpoch: state.leaderEpoch + 1, isr, elr: [] };',
    guard: 'row 13: R1, R2',
    test: 'services/broker/src/controller/core/reassignment.test.ts',
  },
  {
    name: 'cut-the-log-at-the-first-bad-batch-anywhere',
    file: 'services/broker/src/log/recovery-verdict.ts',
    line: 'const rows = table.filter(([flaw, applies]) => flaw !== undefined && applies);',
    wrong: 'const rows = table.filter(([flaw, applies]) => flaw !== undefined && applies && invalid === undefined);',
    guard: 'row 57: R1, R2',
    test: 'services/broker/src/log/recovery.test.ts',
  },
  // A bit has to flip in the very segment that a follower truncates later: about one run in a hundred.
  // `partition-log.test.ts` always fails with this mutant.
  {
    name: 'cut-over-damage-without-a-word',
    file: 'services/broker/src/log/log-truncation.ts',
    line: "if (plan.bad !== undefined && health.state.kind !== 'damaged') {",
    wrong: 'if (plan.offset < -1 && plan.bad !== undefined) {',
    guard: 'row 57: R8',
    test: 'services/broker/src/log/recovery.test.ts',
  },
  {
    name: 'serve-consumers-up-to-the-log-end',
    file: partition,
    line: "return isolation === 'read_committed' ? this.lastStableOffset : this.state.highWatermark;",
    wrong: 'return this.state.logEndOffset;',
    guard: 'C9',
    workload: 'records',
  },
  {
    name: 'tell-a-stale-latest-offset',
    file: machine,
    line: 'return keepsLatestOffset || this.#highWatermark >= epochStartOffset;',
    wrong: 'return true;',
    guard: 'row 15: C10',
    test: 'services/broker/src/replication/core/partition-state-machine.test.ts',
  },
  {
    name: 'keep-waiting-acks-over-a-change-of-leader',
    file: 'services/broker/src/replication/local-replica.ts',
    line: 'this.#acks.failAll(reason, except);',
    wrong: '',
    guard: 'row 50: C1, C2',
    test: 'tests/simulation/replication/writes-in-flight.test.ts',
  },
  {
    name: 'append-again-what-a-producer-repeats',
    file: 'services/broker/src/log/producers/producer-state.ts',
    line: "return baseOffsets === undefined ? isNew : { kind: 'duplicate', baseOffsets, endOffset, newFrom };",
    wrong: 'return isNew;',
    guard: 'row 39: C4',
    workload: 'records',
  },
  {
    name: 'vote-without-a-look-at-the-log',
    file: 'packages/raft/src/election.ts',
    line: 'const granted = free && core.log.isUpToDate(lastIndex, lastTerm);',
    wrong: 'const granted = free;',
    guard: 'Raft §5.4.1: Z3, Z4',
    test: 'packages/raft/testing/simulation.test.ts',
  },
  {
    name: 'forget-the-vote',
    file: 'services/coordinator/src/quorum/raft-storage.ts',
    line: 'const hardState = { term: state.term, vote: state.vote, commit: state.commit };',
    wrong: 'const hardState = { term: state.term, vote: 0, commit: state.commit };',
    guard: 'row 37: Z1',
    test: 'services/coordinator/src/quorum/raft-storage.test.ts',
  },
  {
    name: 'acknowledge-entries-before-the-sync',
    file: 'packages/raft/src/follower.ts',
    line: "core.sendAfterSync({ kind: 'append-response', from, to, term, index, ...noHint });",
    wrong: "core.send({ kind: 'append-response', from, to, term, index, ...noHint });",
    guard: 'rows 31, 37: Z4, Z6',
    test: 'packages/raft/testing/simulation.test.ts',
  },
  {
    name: 'stamp-a-znode-by-the-own-clock',
    file: 'services/coordinator/src/tree/transaction.ts',
    line: 'Object.assign(node, { data, mzxid: this.#zxid, mtimeMs: this.#timeMs, version: nextVersion(version) });',
    wrong: 'Object.assign(node, { data, mzxid: this.#zxid, mtimeMs: Date.now(), version: nextVersion(version) });',
    guard: 'Z7',
    workload: 'records',
  },
  {
    name: 'expire-a-session-outside-the-log',
    file: 'services/coordinator/src/listeners/session-expiry.ts',
    line: 'lease.expiring = true;',
    wrong: 'lease.expiring = true; this.#machine.tree.sessions.delete(id);',
    guard: 'row 27: Z7, Z11',
    test: 'services/coordinator/src/listeners/session-expiry.test.ts',
  },
  {
    name: 'give-out-what-another-member-holds',
    file: 'services/broker/src/groups/server-assigned/server-assigned-group.ts',
    line: 'isFree: (partition) => [undefined, member.id, former?.id].includes(this.state.ownerOf(partition)),',
    wrong: 'isFree: () => true,',
    guard: 'row 52 (KIP-848): G1',
    workload: 'consumer-group',
  },
  {
    name: 'take-a-partition-back-before-it-is-given-up',
    file: 'services/broker/src/groups/server-assigned/reconciliation.ts',
    line: 'if (revoked.size > 0 && (owned === undefined || !isDisjoint(owned, revoked))) {',
    wrong: 'if (revoked.size < 0) {',
    guard: 'row 52 (KIP-848): G1',
    test: 'services/broker/src/groups/server-assigned/server-assigned-group.property.test.ts',
  },
  {
    name: 'accept-a-commit-of-an-old-member-epoch',
    file: 'services/broker/src/groups/server-assigned/server-assigned-group.ts',
    line: "if (metadata.classic === null) return areAllHeld ? undefined : 'STALE_MEMBER_EPOCH';",
    wrong: 'if (metadata.classic === null) return undefined;',
    guard: 'row 49 (KIP-848): G4',
    test: 'tests/simulation/groups/assignment-epochs.test.ts',
  },
  {
    name: 'tell-a-member-epoch-that-is-not-replicated',
    file: 'services/broker/src/groups/coordinator/server-assigned-groups.ts',
    line: "return outcome === 'committed' ? { ok: true, ...decision.answer } : { ok: false, error: errorOf[outcome] };",
    wrong: 'return { ok: true, ...decision.answer };',
    guard: 'row 50 (KIP-848): G2',
    test: 'tests/simulation/groups/unreplicated-epochs.test.ts',
  },
  {
    name: 'commit-again-for-a-partition-that-came-back',
    file: 'services/client/src/consumer/groups/offset-commits.ts',
    line: 'return holding !== undefined && holding === holdings[index];',
    wrong: 'return holding !== undefined;',
    guard: 'row 49 (KIP-848): G4',
    test: 'services/client/src/consumer/groups/offset-commits.test.ts',
  },
  {
    name: 'believe-a-damaged-raft-entry',
    file: 'services/coordinator/src/quorum/value-checksum.ts',
    line: 'return buffer.readUInt32BE(0) === crc32(content) ? content : undefined;',
    wrong: 'return content;',
    guard: 'rows 57, 63: Z4, Z7',
    test: 'services/coordinator/src/quorum/raft-storage.test.ts',
  },
  {
    name: 'keep-a-target-epoch-out-of-the-replicated-state',
    file: 'services/broker/src/state-topics/write-queue.ts',
    line: 'for (const [i, record] of records.entries()) {',
    wrong: "for (const [i, record] of records.filter(({ kind }) => kind !== 'target-epoch').entries()) {",
    guard: 'row 50 (KIP-848): G8',
    workload: 'consumer-group',
  },
  {
    name: 'ignore-a-deny',
    file: 'services/broker/src/security/acl-permissions.ts',
    line: "if (permission === 'deny') return (operation === 'all' ? allBits : own) << deniedShift;",
    wrong: "if (permission === 'deny') return noPermissions;",
    guard: 'S1, S2',
    workload: 'acls',
  },
  {
    name: 'take-a-prefix-for-a-name',
    file: 'services/broker/src/security/acl-index.ts',
    line: 'const table = pattern.isPrefix ? this.#prefixed : this.#literal;',
    wrong: 'const table = this.#literal;',
    guard: 'S1, S2',
    test: 'services/broker/src/security/acl-authorizer.test.ts',
  },
  // Requests about topics name no group. A check that skips what is missing lets them pass.
  {
    name: 'accept-a-request-that-names-nothing',
    file: 'services/broker/src/requests/authorization/access.ts',
    line: 'return name !== undefined && this.allows(operation, type, name);',
    wrong: 'return name === undefined || this.allows(operation, type, name);',
    guard: 'S2',
    workload: 'acls',
  },
  ...transactionMutants,
  ...handoverMutants,
  ...stagedMutants,
  ...logMutants,
  ...lostFileMutants,
  ...trustMutants,
  ...coordinatorMutants,
  ...readMutants,
  ...requestMutants,
  ...scrubMutants,
  ...directoryMutants,
  ...journalMutants,
  ...lifecycleMutants,
  ...membershipMutants,
  ...identityMutants,
  ...faultyNodeMutants,
  ...resourceMutants,
  ...memoryMutants,
  ...electionMutants,
  ...procedureMutants,
  ...shareMutants,
  ...scheduleMutants,
  ...consumerMutants,
  ...producerMutants,
  ...workerMutants,
  ...addressMutants,
  ...timeoutMutants,
  ...backupMutants,
];

/** Throws a UsageError if there is no such mutant. */
export function mutantNamed(name: string): Mutant {
  const mutant = mutants.find((one) => one.name === name);
  if (mutant === undefined)
    throw new UsageError(`no mutant is called '${name}'; npm run sim:mutants -- --list names them`);
  return mutant;
}

/** Several mutants are applied together when their names are joined with `+`. They must be in different files. */
export function mutantsNamed(names: string): readonly Mutant[] {
  return names.split('+').map(mutantNamed);
}
