import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Agent } from '../../tests/harness/faults/agent.ts';
import { ClusterView } from '../../tests/harness/faults/cluster-view.ts';
import { observer } from '../../tests/harness/faults/network.ts';
import { keepLogs } from '../../tests/harness/logs.ts';
import { type NodeKind, NodeProcess, type Settings } from '../../tests/harness/node-process.ts';
import { run } from '../../tests/harness/processes.ts';
import { startApacheCluster } from '../kafka/apache-cluster.ts';
import { until } from '../systems.ts';
import { endpointOf, hostIds, nameOf, type Site } from './site.ts';

/** The number of changes since the cluster started, by the name of their figure. */
export type Changes = Readonly<Record<string, number>>;

/** Naru or Kafka on the three hosts of a site. The leader of the metadata quorum is also the controller. */
export interface HostedCluster extends AsyncDisposable {
  readonly bootstrapServers: string;
  readonly directory: string;
  /** Only Naru's brokers are listed. */
  readonly brokerPids: ReadonlyMap<number, number>;
  signal(host: number, signal: 'SIGSTOP' | 'SIGCONT'): void;
  kill(host: number): Promise<unknown>;
  start(host: number): Promise<unknown>;
  /** Only Naru's changes are counted. */
  changes(): Promise<Changes>;
}

const coordinators = hostIds.map((host) => `${nameOf(host)}:2181`);

/** Only identities, directories and addresses, so that all timeouts have their defaults. */
function settingsOf(kind: NodeKind, host: number, address: string): Settings {
  const listeners = (name: string): string => `PLAINTEXT://${name}:9092,INTERNAL://${name}:9093`;
  if (kind === 'coordinator') {
    const members = hostIds.map((id) => `${id}@${nameOf(id)}:2888:2181`).join();
    return { 'node.id': host, 'data.dir': 'data', 'log.file': 'node.log', 'listen.host': address, members };
  }
  return {
    'broker.id': host,
    'node.dir': '.',
    'log.dirs': 'data',
    listeners: listeners(address),
    'advertised.listeners': listeners(nameOf(host)),
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT',
    'inter.broker.listener.name': 'INTERNAL',
    'coordinator.connect': coordinators.join(),
  };
}

export async function startHostedNaru(
  site: Site,
  { checkout, name, brokerSettings }: { checkout: string; name: string; brokerSettings: Settings },
): Promise<HostedCluster> {
  await using stack = new AsyncDisposableStack();
  const [directory, view] = [mkdtempSync(join(site.directory, 'naru-')), new ClusterView()];
  stack.defer(() => {
    writeFileSync(join(directory, 'changes.txt'), view.changes.map((change) => JSON.stringify(change)).join('\n'));
    keepLogs(directory, name, '**/{node.log*,*.txt}');
    rmSync(directory, { recursive: true });
  });
  const brokerPids = new Map<number, number>();
  const nodes = hostIds.map((host) =>
    (['coordinator', 'broker'] as const).map((kind) => {
      const command = [...site.commandPrefixOf(host), resolve(checkout, 'bin/naru'), kind, '--supervised'];
      const own = settingsOf(kind, host, site.network.listenHost(endpointOf(host)));
      const settings = { ...own, 'host.id': endpointOf(host), ...(kind === 'broker' && brokerSettings) };
      const launch = { command, settings, onSpawned: (pid: number) => kind === 'broker' && brokerPids.set(host, pid) };
      return stack.adopt(new NodeProcess(directory, `${kind}-${host}`, launch), (node) => node.kill());
    }),
  );
  const script = new URL('../../tests/harness/faults/observer.ts', import.meta.url);
  const watcher = site.startAgent(script, observer, directory, (message) => view.learn(message));
  stack.defer(() => watcher.close());
  // After a change of the sources, each of the six nodes would otherwise build the bundle.
  await run(resolve(checkout, 'bin/naru'), ['broker', '--help']);
  await Promise.all(nodes.flat().map((node) => node.start()));
  await watcher.request({ command: 'watch', coordinators });
  await until("the controller's host has the Raft leader", async () => {
    const leader = await watcher.request({ command: 'coordinator-leader', coordinators });
    if (leader === view.controller) return true;
    await watcher.request({ command: 'transfer-leadership', leader: coordinators[leader - 1], to: view.controller });
    return false;
  });
  const resources = stack.move();
  const nodesOn = (host: number): NodeProcess[] => nodes[host - 1] ?? [];
  return {
    bootstrapServers: hostIds.map((host) => `${nameOf(host)}:9092`).join(),
    directory,
    brokerPids,
    signal: (host, signal) => nodesOn(host).map((node) => node.signal(signal)),
    kill: (host) => Promise.all(nodesOn(host).map((node) => node.kill())),
    start: (host) => Promise.all(nodesOn(host).map((node) => node.start())),
    changes: () => countChanges(watcher, view),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

async function countChanges(watcher: Agent, view: ClusterView): Promise<Changes> {
  await watcher.request({ command: 'refresh' });
  const terms = await Promise.all(coordinators.map((coordinator) => watcher.request({ command: 'term', coordinator })));
  const earlier = new ClusterView();
  const moved: string[] = [];
  let [controllers, shrinks] = [0, 0];
  for (const change of view.changes) {
    if (change.kind === 'controller' && change.broker > 0 && change.broker !== earlier.controller) controllers++;
    if (change.kind === 'partition') {
      const { leader, isr } = earlier.partition(change.topic, change.partition) ?? change;
      if (change.leader !== leader) moved.push(`${change.topic}-${change.partition}`);
      if (isr.some((broker) => !change.isr.includes(broker))) shrinks++;
    }
    earlier.learn({ changes: [change] });
  }
  return {
    'partition leaders': moved.length,
    'leaders of one partition': Math.max(0, ...Array.from(Map.groupBy(moved, String).values(), ({ length }) => length)),
    controller: controllers,
    'Raft term': Math.max(...terms),
    'smaller ISRs': shrinks,
  };
}

export async function startHostedKafka(site: Site): Promise<HostedCluster> {
  const hosts = hostIds.map((host) => ({ name: nameOf(host), commandPrefix: site.commandPrefixOf(host) }));
  const kafka = await startApacheCluster({ hosts });
  return {
    bootstrapServers: kafka.bootstrapServers,
    directory: kafka.directory,
    brokerPids: new Map(),
    signal: (host, signal) => kafka.programs[host - 1]?.child.kill(signal),
    kill: (host) => kafka.killNode(host),
    start: async (host) => kafka.startNode(host),
    changes: async () => ({}),
    [Symbol.asyncDispose]: () => kafka[Symbol.asyncDispose](),
  };
}
