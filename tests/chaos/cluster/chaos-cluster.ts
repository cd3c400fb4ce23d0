import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { MembershipChangeKind } from '@naru/coordinator-client';
import { checkOutRelease } from '../../compatibility/release-code.ts';
import type { Release } from '../../compatibility/releases.ts';
import { Agent } from '../../harness/faults/agent.ts';
import { ClusterView } from '../../harness/faults/cluster-view.ts';
import { delay } from '../../harness/faults/monotonic.ts';
import { type ChaosNetwork, client, type Endpoint, observer } from '../../harness/faults/network.ts';
import { NodeProcess, writeProperties } from '../../harness/node-process.ts';
import { launcher, Program, run } from '../../harness/processes.ts';
import { waitUntil } from '../../harness/wait.ts';
import type { ProxiedPort } from '../network/proxies.ts';
import { hostOf, type Layout, nodesOf, playbookLayout } from './layouts.ts';

export const brokerCount = 3;
export const coordinatorCount = 3;
export const sessionTimeoutMs = 2_000;

/** `naru server` derives the peer port from the client port. */
const ports = { client: 9092, internal: 9093, coordinatorClient: 2181, coordinatorPeer: 3181 };

export const brokerNames: readonly Endpoint[] = Array.from({ length: brokerCount }, (_, i) => `broker-${i + 1}`);
export const coordinatorNames: readonly Endpoint[] = Array.from(
  { length: coordinatorCount },
  (_, i) => `coordinator-${i + 1}`,
);
export const nodeNames: readonly Endpoint[] = [...coordinatorNames, ...brokerNames];
export const endpoints: readonly Endpoint[] = [...nodeNames, client, observer];

/** Nodes that a fault may add to the cluster. */
export const spareBroker: Endpoint = 'broker-4';
export const spareCoordinator: Endpoint = 'coordinator-4';
/** The endpoint at which commands run. */
const operator: Endpoint = 'operator';
const allNodes = [...new Set([...nodeNames, spareBroker, spareCoordinator, ...nodesOf(playbookLayout)])];
export const allEndpoints: readonly Endpoint[] = [...new Set([...endpoints, ...allNodes, operator])];

/** The ports of these nodes, for a network that needs them in advance. */
function portsOf(names: readonly Endpoint[]): readonly ProxiedPort[] {
  return names.flatMap((endpoint) => {
    const used = endpoint.startsWith('broker')
      ? Object.values(ports)
      : [ports.coordinatorClient, ports.coordinatorPeer];
    return used.map((port) => ({ endpoint, port }));
  });
}

export const proxiedPorts = portsOf(nodeNames);
export const allProxiedPorts = portsOf(allNodes);

export interface ChaosClusterOptions {
  readonly directory: string;
  readonly network: ChaosNetwork;
  readonly layout?: Layout | undefined;
  readonly brokerSettings: Readonly<Record<string, string>>;
  readonly hasDefaultTimeouts?: boolean | undefined;
  /** The names of each broker's data directories. The default is `data`. */
  readonly dataDirectories?: readonly string[] | undefined;
  /** The open file limit of each broker. If undefined, brokers inherit the limit of the harness. */
  readonly openFilesMax?: number | undefined;
  /** Starts the nodes with `bin/naru`, whose bundle loads faster than the sources but cannot contain a mutant. */
  readonly usesLauncher?: boolean | undefined;
  /** Additional environment variables of a node's process. */
  readonly environmentOf: (name: Endpoint) => Readonly<Record<string, string>>;
}

/**
 * Three coordinators and three brokers, or the nodes of a layout. Each is a process with its own endpoint in a network
 * that can be partitioned.
 */
export class ChaosCluster {
  readonly view = new ClusterView();
  readonly directory: string;
  readonly network: ChaosNetwork;
  readonly #nodes = new Map<Endpoint, NodeProcess>();
  readonly #observer: Agent;
  readonly #options: ChaosClusterOptions;
  #names: readonly Endpoint[];

  constructor(options: ChaosClusterOptions) {
    this.#options = options;
    this.directory = options.directory;
    this.network = options.network;
    this.#names = options.layout ? nodesOf(options.layout) : nodeNames;
    for (const name of this.#names) this.#nodes.set(name, this.#makeNode(name, options));
    this.#observer = new Agent({
      script: new URL('../../harness/faults/observer.ts', import.meta.url),
      commandPrefix: this.network.commandPrefix(observer),
      errorFile: join(this.directory, 'observer.txt'),
      onMessage: (message) => this.view.learn(message),
      onStarted: (pid) => this.network.started(observer, pid),
    });
  }

  get bootstrapServers(): string {
    return this.namesOf('broker')
      .map((name) => `${this.network.advertisedHost(name)}:${ports.client}`)
      .join(',');
  }

  get coordinatorAddresses(): string[] {
    return this.namesOf('coordinator').map((name) => `${this.network.advertisedHost(name)}:${ports.coordinatorClient}`);
  }

  get nodes(): readonly NodeProcess[] {
    return [...this.#nodes.values()];
  }

  node(name: Endpoint): NodeProcess {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`no node '${name}'`);
    return node;
  }

  /** The current nodes of one kind. */
  namesOf(kind: 'broker' | 'coordinator'): readonly Endpoint[] {
    return this.#names.filter((name) => name.startsWith(kind) || this.#options.layout?.isCombined);
  }

  get replicationFactor(): number {
    return this.#options.layout?.replicas ?? brokerCount;
  }

  /** Whether all brokers are registered, and every partition has a leader and a complete ISR. */
  isInSync(topic: string, partitions: number): boolean {
    return this.view.isFull(topic, partitions, this.replicationFactor, this.namesOf('broker').length);
  }

  /** Makes a spare node part of the cluster, without starting it. */
  addNode(name: Endpoint): NodeProcess {
    this.#names = [...this.#names, name];
    this.#nodes.set(name, this.#makeNode(name, this.#options));
    return this.node(name);
  }

  /** Stops a node permanently. */
  async removeNode(name: Endpoint): Promise<void> {
    await this.node(name).stop();
    this.#names = this.#names.filter((each) => each !== name);
    this.#nodes.delete(name);
  }

  /** Writes the settings of a coordinator for `naru coordinator`, and returns the file. */
  coordinatorFile(name: Endpoint): string {
    const { directory } = this.node(name);
    return writeProperties(join(directory, 'tool.properties'), this.#coordinatorSettings(name, directory));
  }

  /** Runs a command of `bin/` in the nodes' network, and returns its output. Throws if it fails. */
  async tool(name: string, ...argv: string[]): Promise<string> {
    const [command = '', ...rest] = [...this.network.commandPrefix(operator), launcher(name), ...argv];
    const program = new Program(command, rest, { logFile: join(this.directory, 'tools.txt') });
    if (program.child.pid !== undefined) this.network.started(operator, program.child.pid);
    if ((await program.closeInput(120_000)) === 0) return program.stdout;
    throw new Error(`${name} ${argv.join(' ')}: ${program.stderr || program.exitReason}`);
  }

  /** With a release, only this start of the nodes uses its code. */
  async start(release?: Release): Promise<void> {
    const command = release && join(checkOutRelease(release), 'bin/naru');
    // Otherwise each node would build the bundle of the release.
    if (command !== undefined) await run(command, ['--version'], { timeoutMs: 120_000 });
    await Promise.all(
      this.nodes.map((node) => node.start(command === undefined ? undefined : this.#lineOf(node, command))),
    );
    await this.#observer.request({ command: 'watch', coordinators: this.coordinatorAddresses });
  }

  /** Starts all the named nodes, even if one fails, and then throws the first error. */
  async startNodes(names: readonly Endpoint[]): Promise<void> {
    const outcomes = await Promise.allSettled(names.map((name) => this.node(name).start()));
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  }

  /** Resolves when the observer has read from the coordinators, so that its view is up to date. */
  async refresh(): Promise<void> {
    await this.#observer.request({ command: 'refresh' });
  }

  async createTopic(
    name: string,
    partitions: number,
    configs: Readonly<Record<string, string>>,
    timeoutMs = 15_000,
  ): Promise<void> {
    const topic = { name, partitions, replicationFactor: this.replicationFactor, configs };
    await this.#observer.request({ command: 'create-topic', servers: this.bootstrapServers, topic });
    if (!(await waitUntil(() => this.isInSync(name, partitions), timeoutMs))) {
      throw new Error(`the ISRs of ${name} were not complete: ${this.view.describe(name)}`);
    }
  }

  /**
   * Opens `count` idle connections to each broker and closes the connections of the previous call. Returns the number
   * of connections opened, including those that a broker closed immediately.
   */
  holdConnections(count: number): Promise<number> {
    return this.#observer.request({ command: 'hold-connections', servers: this.bootstrapServers, count });
  }

  /** Name of the coordinators' leader. */
  async coordinatorLeader(): Promise<Endpoint> {
    for (let attempt = 0; attempt < 20; attempt++) {
      const number = await this.#observer.request({
        command: 'coordinator-leader',
        coordinators: this.coordinatorAddresses,
      });
      if (number > 0) return this.namesOf('coordinator')[number - 1] as Endpoint;
      await delay(200);
    }
    throw new Error('the coordinators have no leader');
  }

  /** Starts the reassignment of a partition. The first replica is the preferred leader. */
  async reassign(topic: string, partition: number, replicas: readonly number[]): Promise<void> {
    await this.#observer.request({ command: 'reassign', servers: this.bootstrapServers, topic, partition, replicas });
  }

  /** Changes the membership of one coordinator: adds it as a learner, promotes it to a voter or removes it. */
  async changeMembers(change: MembershipChangeKind, name: Endpoint): Promise<void> {
    const host = this.network.advertisedHost(name);
    const member = {
      id: Number(name.split('-')[1]),
      peerAddress: `${host}:${ports.coordinatorPeer}`,
      clientAddress: `${host}:${ports.coordinatorClient}`,
      voter: change !== 'add-learner',
    };
    const leaderHost = this.network.advertisedHost(await this.coordinatorLeader());
    const leader = `${leaderHost}:${ports.coordinatorClient}`;
    await this.#observer.request({ command: 'change-members', leader, change, member });
  }

  async close(): Promise<void> {
    await this.#observer.close();
    for (const node of this.nodes) node.signal('SIGCONT');
    await Promise.all(this.nodes.map((node) => node.kill()));
  }

  /** Runs a command with the network, the limits and the shim of a node. */
  commandPrefixOf(name: Endpoint): readonly string[] {
    const { openFilesMax, environmentOf } = this.#options;
    const limit = name.startsWith('broker') && openFilesMax ? ['prlimit', `--nofile=${openFilesMax}`] : [];
    // `env` keeps the preloaded shim out of the commands that precede it.
    const env = ['env', ...Object.entries(environmentOf(name)).map(([key, value]) => `${key}=${value}`)];
    return [...this.network.commandPrefix(name), ...limit, ...env];
  }

  #lineOf({ name, directory }: NodeProcess, command: string): readonly string[] {
    const kind = this.#options.layout?.isCombined ? 'server' : (name.split('-')[0] as string);
    return [
      ...this.commandPrefixOf(name),
      command,
      kind,
      '--supervised',
      '--config',
      join(directory, `${name}.properties`),
    ];
  }

  #makeNode(name: Endpoint, options: ChaosClusterOptions): NodeProcess {
    const [kind = ''] = name.split('-');
    const directory = join(this.directory, name);
    // `environmentOf` may create files here.
    mkdirSync(directory, { recursive: true });
    const settings =
      kind === 'broker'
        ? { ...this.#brokerSettings(name, directory), ...options.brokerSettings }
        : this.#coordinatorSettings(name, directory);
    const main = fileURLToPath(import.meta.resolve(`@naru/${kind}/main`));
    const separate = options.usesLauncher ? [launcher('naru'), kind] : [process.execPath, main];
    const program = options.layout?.isCombined ? [launcher('naru'), 'server'] : separate;
    return new NodeProcess(this.directory, name, {
      // A supervised node exits when its standard input closes, so no node outlives the test.
      command: [...this.commandPrefixOf(name), ...program, '--supervised'],
      settings: { ...settings, 'host.id': options.layout ? `host-${hostOf(name)}` : name },
      onSpawned: (pid) => this.network.started(name, pid),
    });
  }

  #coordinatorSettings(name: Endpoint, directory: string): Record<string, string> {
    const members = this.namesOf('coordinator').map(
      (member) =>
        `${member.split('-')[1]}@${this.network.advertisedHost(member)}:${ports.coordinatorPeer}:${ports.coordinatorClient}`,
    );
    return {
      'node.id': name.split('-')[1] as string,
      'data.dir': join(directory, 'data'),
      'log.file': join(directory, 'node.log'),
      'listen.host': this.network.listenHost(name),
      'client.port': String(ports.coordinatorClient),
      'peer.port': String(ports.coordinatorPeer),
      members: members.join(','),
      // The threshold is low, so that snapshots are created and transferred during a run.
      'snapshot.threshold.entries': '64',
    };
  }

  #quorumSettings(name: Endpoint): Record<string, string> {
    if (!this.#options.layout?.isCombined) return { 'coordinator.connect': this.coordinatorAddresses.join(',') };
    const host = this.network.listenHost(name);
    return {
      'process.roles': 'broker,controller',
      'controller.quorum.voters': this.coordinatorAddresses.map((address, i) => `${i + 1}@${address}`).join(','),
      'controller.listener.names': 'CONTROLLER',
      listeners: `${listenersAt(host)},CONTROLLER://${host}:${ports.coordinatorClient}`,
    };
  }

  #brokerSettings(name: Endpoint, directory: string): Record<string, string> {
    return {
      'broker.id': name.split('-')[1] as string,
      'node.dir': directory,
      'log.dirs': (this.#options.dataDirectories ?? ['data']).map((data) => join(directory, data)).join(','),
      ...('replica.selector.class' in this.#options.brokerSettings && { 'broker.rack': name }),
      listeners: listenersAt(this.network.listenHost(name)),
      'advertised.listeners': listenersAt(this.network.advertisedHost(name)),
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT',
      'inter.broker.listener.name': 'INTERNAL',
      ...this.#quorumSettings(name),
      'default.replication.factor': '3',
      'min.insync.replicas': '2',
      ...(!this.#options.hasDefaultTimeouts && {
        'session.timeout.ms': String(sessionTimeoutMs),
        'replica.lag.time.max.ms': '2500',
      }),
      'log.flush.offset.checkpoint.interval.ms': '1000',
      'leader.imbalance.check.interval.seconds': '5',
    };
  }
}

function listenersAt(host: string): string {
  return `PLAINTEXT://${host}:${ports.client},INTERNAL://${host}:${ports.internal}`;
}
