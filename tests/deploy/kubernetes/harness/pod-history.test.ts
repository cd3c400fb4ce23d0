import { expect, test } from 'vitest';
import { allNodes, type PodEvent, PodHistory } from './pod-history.ts';

function eventOf(name: string, { type = 'MODIFIED', metadata = {}, container = {} } = {}): PodEvent {
  const status = { containerStatuses: [{ ready: true, restartCount: 0, state: { running: {} }, ...container }] };
  const spec = { nodeName: `node-${name.at(-1)}` };
  return { type, object: { metadata: { name, uid: 'first', ...metadata }, spec, status } };
}

function runningCluster(): PodHistory {
  const history = new PodHistory();
  for (const name of allNodes) history.add(eventOf(name));
  return history;
}

test.each([
  ['is gone', { type: 'DELETED' }],
  ['is being deleted', { metadata: { deletionTimestamp: 'now' } }],
  ['has crashed', { container: { ready: false, state: { terminated: {} } } }],
  ['is restarting', { container: { ready: false, restartCount: 1 } }],
  ['is new', { metadata: { uid: 'second' }, container: { ready: false } }],
])('a second pod of one kind that %s is an outage', (_, change) => {
  const history = runningCluster();
  const stopped = history.watchStops();
  for (const name of ['naru-coordinator-2', 'naru-broker-1']) history.add(eventOf(name, change));
  expect([[...history.outages], stopped()]).toEqual([[], ['naru-coordinator-2', 'naru-broker-1']]);
  history.add(eventOf('naru-broker-3', change));
  history.add(eventOf('naru-broker-3'));
  expect([...history.outages]).toEqual(['naru-broker-1 and naru-broker-3']);
});

test('a pod on a crashed machine is down although it appears ready', () => {
  const history = runningCluster();
  history.crashedMachines.add('node-2');
  history.add(eventOf('naru-coordinator-1', { type: 'DELETED' }));
  expect([...history.outages]).toEqual(['naru-coordinator-1 and naru-coordinator-2']);
});

test('a kill for memory is noticed after the restart', () => {
  const history = runningCluster();
  history.add(eventOf('naru-broker-1', { container: { lastState: { terminated: { reason: 'OOMKilled' } } } }));
  expect([...history.killedForMemory]).toEqual(['naru-broker-1']);
});
