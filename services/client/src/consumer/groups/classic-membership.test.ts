import { encodeBatch } from '@naru/record';
import { onTestFinished, test, vi } from 'vitest';
import { CoordinatorLink } from '../../cluster/coordinator-link.ts';
import { ScriptedCluster } from '../../testing/scripted-cluster.ts';
import { ScriptedGroups } from '../../testing/scripted-groups.ts';

test('a frozen member that receives its removal and a successful join at the same time joins again', async () => {
  // A member that retries without a pause would block the process, so that not even the time limit ends the test.
  const { call } = CoordinatorLink.prototype;
  const spy = vi.spyOn(CoordinatorLink.prototype, 'call');
  spy.mockImplementation(function (this: CoordinatorLink, ...args) {
    return spy.mock.calls.length > 1_000 ? new Promise(() => {}) : call.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  const groups = new ScriptedGroups();
  const cluster = await ScriptedCluster.start(1, 1, (id) => groups.services(id));
  const { simulation } = cluster;
  groups.attach(simulation);
  const [log] = cluster.addTopic('t', 1);
  const node = simulation.addNode('other');
  const options = { groupId: 'g', autoOffsetReset: 'earliest', sessionTimeoutMs: 6_000, heartbeatIntervalMs: 1_000 };
  const consumer = cluster.client({ runtime: node.runtime }).consumer(options);
  consumer.subscribe(['t']);
  let readCount = 0;
  const poll = async (): Promise<void> => {
    for (;;) readCount += (await consumer.poll(200)).length;
  };
  void poll();
  await simulation.runUntil(() => consumer.assignment().length === 1);

  const countOf = (wanted: string): number => groups.calls.filter(({ api }) => api === wanted).length;
  const [beats, joins] = [countOf('heartbeat'), countOf('joinGroup')];
  groups.onCall = (api) => {
    if (api === 'heartbeat') return { kind: 'serve', delayMs: 400 };
    return api === 'joinGroup' ? { kind: 'serve', delayMs: 800 } : { kind: 'serve' };
  };
  await simulation.runUntil(() => countOf('heartbeat') > beats);
  consumer.subscribe(['t', 'u']);
  await simulation.runUntil(() => countOf('joinGroup') > joins);
  node.pause();
  // The heartbeat reaches a coordinator that does not know the member, and the join reaches a coordinator that does.
  const known = [...groups.members];
  groups.members.clear();
  await simulation.runFor(600);
  for (const [id, each] of known) groups.members.set(id, each);
  await simulation.runFor(1_000);

  groups.onCall = () => ({ kind: 'serve' });
  node.resume();
  log?.append(encodeBatch({ records: [{ key: null, value: Buffer.from('v'), timestampMs: 1 }] }));
  await simulation.runUntil(() => readCount === 1 && consumer.health().status === 'stable');
});
