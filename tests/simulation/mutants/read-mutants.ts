import type { Mutant } from './mutant.ts';

const requests = 'services/broker/src/requests/';
const confirmation = 'services/broker/src/replication/leader-confirmation.ts';
const sync = 'services/broker/src/replication/metadata-sync.ts';
const replaced = { guard: 'row 65: C14', test: 'tests/simulation/replication/replaced-leaders.test.ts' };

/** Wrong rules with which a replaced leader serves reads. */
export const readMutants: readonly Mutant[] = [
  {
    name: 'tell-the-end-without-confirmation',
    file: `${requests}list-offsets.ts`,
    line: 'if (requested.timestamp !== earliest && !(await this.#leaders.confirm(found.partition))) {',
    wrong: 'if (false) {',
    ...replaced,
  },
  {
    name: 'tell-offsets-without-confirmation',
    file: `${requests}groups/offset-fetch.ts`,
    line: 'source: ofGroup,',
    wrong: "source: () => 'broker',",
    ...replaced,
  },
  {
    name: 'fence-a-producer-without-confirmation',
    file: `${requests}transactions/transaction-peer.ts`,
    line: 'request.isRegistered && (errorCode === errorCodes.NONE || errorCode === errorCodes.CONCURRENT_TRANSACTIONS);',
    wrong: 'request.isRegistered;',
    ...replaced,
    guard: 'row 65: C15',
  },
  {
    name: 'acknowledge-a-commit-without-confirmation',
    file: 'services/broker/src/state-topics/shard-confirmation.ts',
    line: 'return shard.isActive && shard.partition.highWatermark > logEndOffset;',
    wrong: 'return shard.isActive && shard.partition.highWatermark >= logEndOffset;',
    ...replaced,
    guard: 'row 65',
  },
  {
    name: 'refuse-offsets-of-a-transaction-without-confirmation',
    file: `${requests}transactions/commit-offsets.ts`,
    line: "source: ({ commit }) => (commit === undefined ? 'broker' : ofGroup(commit)),",
    wrong: "source: () => 'broker',",
    ...replaced,
    guard: 'row 65: C15',
  },
  {
    name: 'accept-heartbeats-without-confirmation',
    file: 'services/broker/src/state-topics/shard-confirmation.ts',
    line: 'if (isFrequent?.(response) && !this.#leaders.mayMissElections) return response;',
    wrong: 'if (isFrequent?.(response)) return response;',
    ...replaced,
    guard: 'row 65: G1',
  },
  {
    name: 'refuse-a-position-without-confirmation',
    file: `${requests}fetch/fetch-stream-session.ts`,
    line: "if (!isInLog && requested.fetchOffset >= partition.logStartOffset && waitedFor !== 'confirmation') {",
    wrong: 'if (false) {',
    ...replaced,
  },
  {
    name: 'answer-a-fetch-before-the-confirmation',
    file: `${requests}fetch/fetch-stream-session.ts`,
    line: 'if (this.#want === undefined || this.#isReading || this.#waiting.isConfirming) return;',
    wrong: 'if (this.#want === undefined || this.#isReading) return;',
    ...replaced,
  },
  {
    name: 'tell-the-end-of-an-epoch-without-confirmation',
    file: `${requests}kafka/fetch/offset-for-leader-epoch.ts`,
    line: "if (!(await deps.leaders.confirm(found.partition))) return refused(partition, codeOf['not-leader']);",
    wrong: '',
    ...replaced,
  },
  {
    name: 'confirm-in-spite-of-a-later-epoch',
    file: confirmation,
    line: 'return state?.leaderEpoch === leaderEpoch;',
    wrong: 'return true;',
    ...replaced,
  },
  {
    name: 'confirm-without-the-elr',
    file: confirmation,
    line: 'const electable = [...leader.inSync.maximal, ...leader.inSync.eligible].map(({ brokerId }) => brokerId);',
    wrong: 'const electable = leader.inSync.maximal.map(({ brokerId }) => brokerId);',
    ...replaced,
  },
  {
    name: 'confirm-with-one-follower',
    file: sync,
    line: 'if (!caller.brokerIds.some((id) => missing.has(id))) this.#settle(round, caller, true);',
    wrong: 'if (caller.brokerIds.some((id) => !missing.has(id))) this.#settle(round, caller, true);',
    ...replaced,
  },
  {
    name: 'confirm-with-older-metadata',
    file: sync,
    line: 'await publisher.waitFor(zxid, roundMsMax);',
    wrong: '',
    ...replaced,
  },
  {
    name: 'confirm-by-an-earlier-read',
    file: sync,
    line: 'if (await this.#options.membership.catchUp()) this.#settleAll(round, true);',
    wrong: 'if (await this.#options.membership.catchUp()) this.#settleAll(this.#round ?? round, true);',
    guard: 'rows 28, 65: C14',
    test: 'services/broker/src/replication/metadata-sync.test.ts',
  },
];
