import type { Mutant } from './mutant.ts';

const sdk = 'services/client/src/cluster/';
const byName = 'packages/runtime/src/connect-by-name.test.ts';
const exchanges = 'tests/simulation/addresses/exchanges.test.ts';
const names = 'tests/simulation/addresses/names.test.ts';
const guard = 'row 116';

/** Wrong rules with which a connection reaches another node than it expects, or stays there. */
export const addressMutants: readonly Mutant[] = [
  {
    name: 'keep-a-contradicted-address',
    file: 'packages/runtime/src/name-cache.ts',
    line: 'connection.close();',
    wrong: '',
    guard,
    test: byName,
  },
  {
    name: 'question-every-response',
    file: 'packages/runtime/src/name-cache.ts',
    line: 'name.trustedUntilMs = name.endedMs + trustedMs;',
    wrong: '',
    guard,
    test: byName,
  },
  {
    name: 'use-the-addresses-of-earlier-clients',
    file: `${sdk}host-names.ts`,
    line: 'if (this.#owner.known.brokers.size === 0) return 0;',
    wrong: 'return Number.POSITIVE_INFINITY;',
    guard,
    test: names,
  },
  {
    name: 'resolve-ahead-in-a-short-program',
    file: `${sdk}host-names.ts`,
    line: '#isLongLived = false;',
    wrong: '#isLongLived = true;',
    guard,
    test: names,
  },
  {
    name: 'accept-another-cluster',
    file: 'packages/rpc/src/identity.ts',
    line: 'const isForeign = differs(expected.clusterId, clusterId);',
    wrong: 'const isForeign = false;',
    guard,
    test: exchanges,
  },
  {
    name: 'accept-an-old-broker-of-another-cluster',
    file: `${sdk}expected-broker.ts`,
    line: "if (found && found !== expected.clusterId) throw new WrongPeerError(address, expected, 'a broker of another cluster');",
    wrong: "if (false) throw new WrongPeerError(address, expected, 'a broker of another cluster');",
    guard,
    test: exchanges,
  },
  {
    name: 'trust-the-bootstrap-connection',
    file: `${sdk}broker-link.ts`,
    line: 'return this.#channel?.closed === false && covers(this.#verified, expected);',
    wrong: 'return this.#channel?.closed === false;',
    guard,
    test: exchanges,
  },
  {
    name: 'ignore-rebootstrap-required',
    file: 'services/client/src/kafka/connection.ts',
    line: 'if (response.errorCode === errorCodes.REBOOTSTRAP_REQUIRED) {',
    wrong: 'if (false) {',
    guard,
    test: exchanges,
  },
  {
    name: 'stay-with-a-denying-broker',
    file: `${sdk}broker-link.ts`,
    line: 'if (this.#denials.record(response, this.#runtime.clock.monotonicMs()) && !isBusy) this.reset();',
    wrong: 'if (this.#denials.record(response, this.#runtime.clock.monotonicMs()) && false) this.reset();',
    guard,
    test: exchanges,
  },
  {
    name: 'follow-an-unrelated-cluster',
    file: `${sdk}cluster-identity.ts`,
    line: 'return !isUnrelated || this.#context.nowMs() - missingSinceMs >= outdatedDnsMs;',
    wrong: 'return true || this.#context.nowMs() - missingSinceMs >= outdatedDnsMs;',
    guard,
    test: exchanges,
  },
  {
    name: 'leave-a-reachable-cluster',
    file: `${sdk}cluster-identity.ts`,
    line: 'if (await this.#find(all, ({ clusterId }) => clusterId === from, true)) return true;',
    wrong: 'if (await this.#find(all, () => false, true)) return true;',
    guard,
    test: names,
  },
  {
    name: 'keep-connections-to-a-former-cluster',
    file: `${sdk}cluster-identity.ts`,
    line: 'this.#parts.onReplaced();',
    wrong: '',
    guard,
    test: names,
  },
  {
    name: 'fetch-from-any-broker',
    file: 'services/broker/src/replication/verified-rpc.ts',
    line: "connectToPeer(rpc, address, { kind: 'broker', clusterId, nodeId: ownerOf(address) }, connecting),",
    wrong: "connectToPeer(rpc, address, { kind: 'broker', clusterId, nodeId: undefined }, connecting),",
    guard,
    test: exchanges,
  },
  {
    name: 'keep-fetching-from-a-denying-broker',
    file: 'services/broker/src/replication/replica-fetcher.ts',
    line: 'if (denials.record(response, this.#contactAtMs)) void channel.close();',
    wrong: 'if (false) void channel.close();',
    guard,
    test: exchanges,
  },
  {
    name: 'resume-a-session-in-another-cluster',
    file: 'packages/coordinator-client/src/client-session.ts',
    line: 'treeId: this.#known.clusterId,',
    wrong: '',
    guard,
    test: exchanges,
  },
  {
    name: 'watch-elections-at-any-coordinator',
    file: 'packages/coordinator-client/src/election-watch.ts',
    line: 'return own !== address && this.#members.has(own);',
    wrong: 'return false;',
    guard,
    test: exchanges,
  },
];
