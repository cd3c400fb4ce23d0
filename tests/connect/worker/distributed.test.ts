import { rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { expect, it } from 'vitest';
import { startLocalCluster } from '../../harness/local-cluster.ts';
import { freePort } from '../../harness/ports.ts';
import { ConnectCluster, WorkerProcess } from '../harness/worker-process.ts';
import { readTopic } from '../read-topic.ts';
import { Counter, distributed, expectConsecutive, growingCounts, patiently, slow } from './counting.ts';

const quickFailover = {
  'session.timeout.ms': 6_000,
  'scheduled.rebalance.max.delay.ms': 0,
  'task.shutdown.graceful.timeout.ms': 2_000,
};

it('stops only the tasks that move, and keeps everything across restarts', slow, async () => {
  using counter = new Counter();
  await using cluster = await ConnectCluster.start();
  // A worker that shuts down or returns must not make its tasks wait for this delay.
  const options = distributed({ 'scheduled.rebalance.max.delay.ms': 3_600_000, 'session.timeout.ms': 60_000 });
  const a = await cluster.startWorker(options);
  await counter.put(a, 4);
  await counter.untilShared([a], 4);
  const b = await cluster.startWorker(options);
  await counter.untilShared([a, b], 2);
  expect(counter.entries('stop')).toHaveLength(2);
  expect(await b.request('PUT', '/connectors/counter/pause?forward=false')).toMatchObject({ status: 409 });

  await counter.put(b, 2, { label: 'new' });
  await counter.untilShared([b, a], 1);
  expect(
    counter
      .entries()
      .map(({ label }) => label)
      .join(),
  ).toMatch(/^,+new,new$/);

  expect(await a.stop()).toBe(0);
  await counter.untilShared([b], 2);
  counter.expectNoOverlap();

  await b.request('PUT', '/connectors/counter/pause');
  await b.kill();
  await cluster.expireMembers('connect');
  await cluster.client.producer().send({ topic: 'connect-configs', key: 'connector-x', value: 'password=hunter2' });
  await b.start();
  await b.untilTasks('counter', 'PAUSED');
  expect(b.output).toContain('skipped an invalid record');
  expect(b.output).not.toContain('password');
  await b.request('PUT', '/connectors/counter/resume');
  for (const counts of await growingCounts(cluster.client, 2)) expectConsecutive([...new Set(counts)]);

  await b.request('DELETE', '/connectors/counter');
  const remaining = async (topic: string): Promise<string[]> => {
    const last = new Map((await readTopic(cluster.client, topic)).map(({ key, value }) => [String(key), value]));
    return [...last.keys()].filter((key) => last.get(key) !== null);
  };
  await expect.poll(() => remaining('connect-status'), patiently).toEqual([]);
  expect(await remaining('connect-configs')).toEqual(['connector-x']);
});

it('delivers exactly once while one leader freezes and the next is killed', slow, async () => {
  using counter = new Counter();
  await using cluster = await ConnectCluster.start();
  const options = distributed({ ...quickFailover, 'exactly.once.source.support': 'enabled' });
  const a = await cluster.startWorker(options);
  const b = await cluster.startWorker(options);
  await counter.put(b, 4);
  await counter.untilShared([a, b], 2);
  await growingCounts(cluster.client, 4);

  // No successor reuses the transactional ids of the removed tasks, so only the leader can fence them.
  const zombie = cluster.client.producer({ transactionalId: 'connect-counter-3' });
  await b.request('PUT', '/connectors/counter/pause');
  await b.untilTasks('counter', 'PAUSED');
  await zombie.initTransactions();
  await counter.put(b, 2);
  await b.request('PUT', '/connectors/counter/resume');
  await counter.untilShared([a, b], 1);
  const late = zombie.transaction((transaction) => transaction.send({ topic: 'counts', key: '0', value: '-1' }));
  await expect(late).rejects.toMatchObject({ name: 'ProducerFencedError' });

  a.signal('SIGSTOP');
  await counter.put(b, 2, { label: 'sent to a frozen leader' });
  await counter.untilShared([b], 2);
  await counter.put(b, 2, { label: 'latest' });
  a.signal('SIGCONT');
  await counter.untilShared([a, b], 1);
  await growingCounts(cluster.client, 2);
  expect((await a.request('GET', '/connectors/counter/config')).body).toMatchObject({ label: 'latest' });

  await b.kill();
  await cluster.expireMembers('connect');
  await counter.put(a, 4);
  await counter.untilShared([a], 4);
  for (const counts of await growingCounts(cluster.client, 4)) expectConsecutive(counts);
});

it('stops the tasks of a worker that is cut off before another worker starts them', slow, async () => {
  using counter = new Counter();
  await using site = await startRelayedBroker();
  const { relay } = site;
  await using a = new WorkerProcess(await freePort());
  await using b = new WorkerProcess(await freePort());
  await b.launch(site.direct, distributed(quickFailover));
  await a.launch(site.relayed, distributed({ ...quickFailover, 'rest.request.timeout.ms': 2_000 }));
  await counter.put(b, 2);
  await counter.untilShared([b, a], 1);

  relay.isCut = true;
  await counter.untilShared([b], 2);
  counter.expectNoOverlap();
  const [health, refused] = await Promise.all([
    a.request('GET', '/health'),
    a.request('DELETE', '/connectors/counter'),
  ]);
  expect(health).toMatchObject({ status: 500, body: { status: 'unhealthy' } });
  expect(refused.body).toEqual({ error_code: 500, message: expect.stringMatching(/timed out.*rebalance/) });

  relay.heal();
  await counter.untilShared([b, a], 1);
  counter.expectNoOverlap();
});

it('keeps altered offsets when a frozen worker wakes, whose replacement has the same address', slow, async () => {
  using counter = new Counter();
  await using cluster = await ConnectCluster.start();
  const settings = { ...quickFailover, 'offset.flush.interval.ms': 3_600_000 };
  const a = await cluster.startWorker(distributed(settings));
  await counter.put(a, 1);
  await growingCounts(cluster.client, 1);

  a.signal('SIGSTOP');
  const b = await cluster.startWorker(distributed({ ...settings, 'rest.advertised.port': new URL(a.url).port }));
  await b.until('the task has moved', () => counter.entries('start').length === 2);
  await b.request('PUT', '/connectors/counter/stop');
  expect(await b.request('DELETE', '/connectors/counter/offsets')).toMatchObject({ status: 200 });
  a.signal('SIGCONT');
  await a.until('it has joined again', () => a.output.includes('several workers have the same address'));
  expect((await b.request('GET', '/connectors/counter/offsets')).body).toEqual({ offsets: [] });

  await b.request('PUT', '/connectors/counter/resume');
  await growingCounts(cluster.client, 1);
  expect([counter.entries('start').length, counter.entries('stop').length]).toEqual([3, 2]);
});

it('does not send the change of a leader that was cut off after a later change', slow, async () => {
  using counter = new Counter();
  await using site = await startRelayedBroker();
  await using a = new WorkerProcess(await freePort());
  await using b = new WorkerProcess(await freePort());
  await a.launch(site.relayed, distributed({ ...quickFailover, 'rest.request.timeout.ms': 5_000 }));
  await b.launch(site.direct, distributed(quickFailover));
  await counter.put(b, 2);
  await counter.untilShared([b, a], 1);

  site.relay.cutsAt = 'overtaken';
  await expect(counter.put(a, 2, { label: 'overtaken' })).rejects.toThrow('timed out');
  await counter.untilShared([b], 2);
  await counter.put(b, 2, { label: 'latest' });
  site.relay.heal();
  await counter.untilShared([b, a], 1);
  expect((await b.request('GET', '/connectors/counter/config')).body).toMatchObject({ label: 'latest' });
});

it('retries a connector whose system is down, and restarts only failed tasks on request', slow, async () => {
  using counter = new Counter();
  await using cluster = await ConnectCluster.start();
  const worker = await cluster.startWorker(distributed());
  for (const suffix of ['down', '1.down']) writeFileSync(`${counter.journal}.${suffix}`, '');
  await counter.put(worker, 2, { 'errors.restart.max': 0 });
  const status = () => expect.poll(() => worker.status('counter'), patiently);
  await status().toMatchObject({
    connector: { state: 'RESTARTING', trace: expect.stringContaining('system is down') },
  });
  expect((await worker.request('GET', '/metrics')).body).toContain('naru_connect_failed_connectors 1');

  rmSync(`${counter.journal}.down`);
  await status().toMatchObject({ connector: { state: 'RUNNING' }, tasks: [{ state: 'RUNNING' }, { state: 'FAILED' }] });
  expect(await worker.request('GET', '/health')).toMatchObject({ status: 200, body: { failed_tasks: 1 } });

  rmSync(`${counter.journal}.1.down`);
  await worker.request('POST', '/connectors/counter/restart?includeTasks=true&onlyFailed=true');
  await counter.untilShared([worker], 2);
  expect(counter.entries('stop')).toEqual([]);

  const delayed = JSON.stringify({ state: 'UNASSIGNED', trace: null, worker_id: 'previous:8083', generation: 1 });
  await cluster.client.producer().send({ topic: 'connect-status', key: 'status-task-counter-0', value: delayed });
  await counter.untilShared([worker], 2);

  await cluster.brokers.kill(1);
  expect((await worker.request('GET', '/connectors')).body).toEqual(['counter']);
  await Promise.all([counter.put(worker, 3), cluster.brokers.restart(1)]);
  await counter.untilShared([worker], 3);
});

it('refuses storage topics that could lose or reorder entries', slow, async () => {
  await using cluster = await ConnectCluster.start();
  const topics = [{ name: 'wide', partitions: 2, configs: { 'cleanup.policy': 'compact' } }, { name: 'expiring' }];
  await cluster.client.admin().createTopics(topics).orThrow();
  await expect(cluster.startWorker(distributed({ 'config.storage.topic': 'wide' }))).rejects.toThrow('one partition');
  await expect(cluster.startWorker(distributed({ 'status.storage.topic': 'expiring' }))).rejects.toThrow('to compact');
});

interface Relay extends Disposable {
  isCut: boolean;
  /** The relay is cut when this text arrives. */
  cutsAt: string | undefined;
  heal(): void;
}

/** Starts a broker with two addresses, one of which leads through a relay. */
async function startRelayedBroker(): Promise<AsyncDisposable & { direct: string; relayed: string; relay: Relay }> {
  const [direct, hidden, relayed] = [await freePort(), await freePort(), await freePort()];
  await using parts = new AsyncDisposableStack();
  const relay = parts.use(startRelay(relayed, hidden));
  const listeners = (port: number): string => `PLAINTEXT://127.0.0.1:${direct},RELAYED://127.0.0.1:${port}`;
  const brokerSettings = {
    listeners: listeners(hidden),
    'advertised.listeners': listeners(relayed),
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,RELAYED:PLAINTEXT',
    'inter.broker.listener.name': 'PLAINTEXT',
  };
  parts.use(await startLocalCluster({ brokers: 1, coordinators: 1, brokerSettings }));
  return Object.assign(parts.move(), { direct: `127.0.0.1:${direct}`, relayed: `127.0.0.1:${relayed}`, relay });
}

/** Forwards connections on the loopback interface. While it is cut, it discards all bytes without closing anything. */
function startRelay(port: number, target: number): Relay {
  const sockets: { destroy(): void }[] = [];
  const server = createServer((near) => {
    const far = connect(target, '127.0.0.1');
    near.on('data', (bytes) => {
      relay.isCut ||= relay.cutsAt !== undefined && bytes.includes(relay.cutsAt);
    });
    for (const [from, to] of [[near, far] as const, [far, near] as const]) {
      sockets.push(from.setNoDelay().on('error', () => {}));
      from.on('data', (bytes) => relay.isCut || to.write(bytes)).on('close', () => relay.isCut || to.end());
    }
  }).listen(port, '127.0.0.1');
  const relay: Relay = {
    isCut: false,
    cutsAt: undefined,
    heal: (): void => {
      for (const socket of sockets) socket.destroy();
      relay.isCut = false;
      relay.cutsAt = undefined;
    },
    [Symbol.dispose]: (): void => {
      relay.heal();
      server.close();
    },
  };
  return relay;
}
