import { expect, test } from 'vitest';
import { findingsOf } from './cluster-findings.ts';
import type { BrokerView, ClusterView, TopicView } from './cluster-view.ts';
import { leastSkew, type NodeReport } from './node-report.ts';
import { reportFindings } from './report-findings.ts';
import { coordinatorHosts } from './shared-hosts.ts';

const broker = (id: number, extra: Partial<BrokerView> = {}): BrokerView => {
  return { id, host: `b${id}`, port: 9092, rack: undefined, unreachable: undefined, reports: [], ...extra };
};

function topic(name: string, replicas: readonly number[], extra: Partial<TopicView['partitions'][0]> = {}): TopicView {
  const state = { partition: 0, leader: replicas[0], leaderEpoch: 0, replicas, isr: replicas, elr: [], ...extra };
  const none = { lastKnownElr: [], offlineReplicas: [], addingReplicas: [], removingReplicas: [] };
  return { name, topicId: '', internal: false, minInsyncReplicas: 2, partitions: [{ ...state, ...none }] };
}

function whatIn(change: Partial<ClusterView>): readonly string[] {
  const brokers = [1, 2, 3].map((id) => broker(id));
  const cluster = { clusterId: 'c', controller: 1, brokers };
  const view = { cluster, brokers, topics: [topic('t', [1, 2, 3])], ...change };
  const reports = view.brokers.flatMap((each) => each.reports);
  return [...findingsOf(view), ...reportFindings(reports, '')].map(({ severity, what }) => `${severity}: ${what}`);
}

test('a healthy cluster has no findings', () => {
  expect(whatIn({})).toEqual([]);
});

const three = (extra: (id: number) => Partial<BrokerView>) => ({
  brokers: [1, 2, 3].map((id) => broker(id, extra(id))),
});

test.each<[string, Partial<ClusterView>]>([
  ['error: broker 2 cannot be reached', three((id) => (id === 2 ? { unreachable: 'refused' } : {}))],
  [
    'warning: the clock of broker 1 is at least 4.0 s behind',
    three((id) => (id === 1 ? { reports: [{ node: 'broker 1', conditions: [], skewMs: -4_000 }] } : {})),
  ],
  ['error: 1 partition has no leader: t-0', { topics: [topic('t', [1, 2, 3], { leader: undefined })] }],
  ['warning: 1 partition has replicas that are not in sync: t-0', { topics: [topic('t', [1, 2, 3], { isr: [1, 2] })] }],
  [
    'error: 1 partition has replicas that are not in sync; 1 of them reject',
    { topics: [topic('t', [1, 2, 3], { isr: [1] })] },
  ],
  ['error: broker 1 answers at b2:9092', three((id) => (id === 2 ? { answeredBy: 'broker 1' } : {}))],
  [
    'error: 1 partition has a leader that lacks the listener',
    { topics: [topic('t', [4, 1, 2], { leader: undefined })] },
  ],
  ['warning: 1 topic has a single replica: t', { topics: [topic('t', [1])] }],
  ['warning: min.insync.replicas needs every replica of a topic: t', { topics: [topic('t', [1, 2])] }],
  ['warning: broker 3 has no rack', three((id) => ({ rack: id === 3 ? undefined : 'a' }))],
  ['warning: the racks are uneven: a has 2, b has 1 brokers', three((id) => ({ rack: id === 3 ? 'b' : 'a' }))],
  ['warning: all 3 brokers run on one host, b', three(() => ({ host: 'b' }))],
  ['note: all 3 brokers run on one host, localhost', three(() => ({ host: 'localhost' }))],
  ['note: all 3 brokers run on one host, m', three(() => ({ hostId: 'm' }))],
  ['warning: 1 partition has replicas that share a host', three((id) => ({ hostId: id === 3 ? 'b' : 'a' }))],
])('%s', (what, change) => {
  expect(whatIn(change)).toEqual([expect.stringContaining(what)]);
});

test('clock skew is reported only as far as it is certain', () => {
  // The node reported 10 s, so its clock was between 10 and 11.5 s.
  expect(leastSkew(10_000, 10_900, 11_000)).toBe(0);
  expect(leastSkew(10_000, 13_000, 13_100)).toBe(-1_500);
  expect(leastSkew(10_000, 7_000, 8_000)).toBe(2_000);
});

test.each([
  ['abc', 'abc', []],
  ['aaa', 'aaa', []],
  ['aabbc', 'abc', []],
  ['aab', 'abc', ['coordinators 1, 2 run on one host, a']],
  ['aaa', 'abc', ['coordinators 1, 2, 3 run on one host, a']],
])('coordinators on the hosts %s, with brokers on %s', (hosts, brokerHosts, expected) => {
  const nodes = [...hosts].map((hostId, index) => ({ nodeId: index + 1, hostId }));
  const ids = nodes.map(({ nodeId }) => nodeId);
  expect(coordinatorHosts(nodes, ids, [...brokerHosts]).map(({ what }) => what)).toEqual(expected);
});

test.each([
  [[1, 2, 3], /^start broker 4,/],
  [[1, 2, 4], /^broker 3 is running, but is set aside as slow/],
  [[1, 3, 4], /^broker 2 is running: wait/],
  [[2, 3, 4], /^broker 1 has a failed disk or link: /],
  [[1, 2], /^broker 3 .* slow.*; start broker 4,/],
])('with the ISR %j, only a broker that does not run is to be started', (isr, remedy) => {
  const slow = { name: 'broker-slow', text: 'broker 3 on b3 syncs slowly' } as NodeReport['conditions'][number];
  const text = 'replicas of t-0 are not in sync; broker 3 is slow; broker 1 has a failed disk or link';
  const conditions = [slow, { name: 'under-replicated', text } as typeof slow];
  const { brokers } = three((id) => (id === 1 ? { reports: [{ node: 'broker 1', conditions }] } : {}));
  const cluster = { clusterId: 'c', controller: 1, brokers };
  expect(findingsOf({ cluster, brokers, topics: [topic('t', [1, 2, 3, 4], { isr })] })[0]?.remedy).toMatch(remedy);
});
