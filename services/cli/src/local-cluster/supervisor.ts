import { chmodSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { formatProperties, parseProperties } from '@naru/config';
import type { Notice } from '@naru/observability';
import { quoted } from '@naru/observability';
import { closeToOthers, createNodeRuntime, ignoreInGit } from '@naru/runtime/node';
import { CommandError } from '../command.ts';
import { askControl, type ControlRequest, type ControlResponse, serveControl } from './control.ts';
import {
  type ClusterLayout,
  type NodeLayout,
  nextId,
  nodeProperties,
  nodesOf,
  propertiesFile,
  readLayout,
  withoutFormerDefaults,
  writeLayout,
} from './layout.ts';
import { prepareCertificates } from './node-certificates.ts';
import { NodeProcess, type NodeStart, type NodeStatus } from './node-process.ts';
import type { Resizable } from './resize.ts';
import { isSecured } from './security-files.ts';
import { withConsoleServices, writeServiceProperties } from './services.ts';
import { StartNotices } from './start-notices.ts';
import { updateFile } from './update-file.ts';

export interface SupervisorOptions {
  readonly dataDirectory: string;
  readonly layout: ClusterLayout;
  /** Settings of every broker. They override the defaults of a local cluster. */
  readonly brokerSettings?: Readonly<Record<string, string>>;
  /** Called when the directory is prepared, before the first node starts. */
  readonly onStarting?: () => void;
  /** A running node has exited unexpectedly, or a coordinator could not start. */
  readonly onDeath?: (status: NodeStatus) => void;
  /** A node warns, or reports that a condition has started, persists or has ended. */
  readonly onNotice?: (node: string, line: string) => void;
  /** Called after `naru cluster stop` has stopped the nodes. */
  readonly onStopRequested?: () => void;
}

/**
 * Runs the processes of a local cluster and serves `naru cluster status|restart|stop` from other terminals. A node that
 * exits is reported and stays down until it is restarted by name, because a local cluster is meant for observing
 * failures.
 */
export class Supervisor {
  #options: SupervisorOptions;
  readonly #disk = createNodeRuntime().disk;
  readonly #nodes = new Map<string, NodeProcess>();
  #control: { close(): void } | undefined;
  #hasRunBefore = false;
  #isResizing = false;
  #stopped: Promise<void> | undefined;
  readonly #notices = new StartNotices((node, notice) => this.#noticed(node, notice));

  private constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  /**
   * Resolves when every node is ready. If a node cannot start, all are stopped and its error is thrown. A cluster that
   * has run before starts without a minority of its coordinators, because a damaged coordinator can only be replaced
   * while the others run.
   */
  static async start(options: SupervisorOptions): Promise<Supervisor> {
    const running = await askControl(options.dataDirectory, { command: 'status' });
    if (running?.ok) {
      throw new CommandError(
        `a cluster is already running in ${options.dataDirectory} (pid ${running.pid}); stop it with: naru cluster stop --data-dir ${quoted(options.dataDirectory)}`,
      );
    }
    const supervisor = new Supervisor(options);
    await supervisor.#prepareDirectory();
    supervisor.#control = await serveControl(options.dataDirectory, (request) => supervisor.#handle(request));
    options.onStarting?.();
    supervisor.#notices.progressed();
    try {
      await supervisor.#startAll();
    } catch (error) {
      await supervisor.stop();
      const { message, code } = error as NodeJS.ErrnoException;
      const hint = code === 'address-in-use' ? '; --port-offset N adds N to every port of the cluster' : '';
      throw new CommandError(`${message}${hint}`);
    }
    supervisor.#notices.completed();
    return supervisor;
  }

  get statuses(): NodeStatus[] {
    return [...this.#nodes.values()].map((node) => node.status);
  }

  async restart(name: string): Promise<void> {
    const node = this.#named(name);
    await node.stop();
    // The file is lost together with the directory of a node.
    const layout = nodesOf(this.#options.layout).find((each) => each.name === name);
    if (layout && !existsSync(propertiesFile(this.#options.dataDirectory, layout))) await this.#writeProperties(layout);
    await node.start();
  }

  #named(name: string): NodeProcess {
    const node = this.#nodes.get(name);
    if (node !== undefined) return node;
    throw new CommandError(`unknown node '${name}'; available: ${[...this.#nodes.keys()].join(', ')}`);
  }

  /** Services need the brokers to commit their offsets, and brokers need the coordinators to deregister. */
  stop(): Promise<void> {
    this.#stopped ??= (async () => {
      const stopAll = (kind: string) =>
        Promise.all(
          [...this.#nodes.values()]
            .filter((node) => node.name.startsWith(kind))
            .map((node) => node.stop({ withCluster: true })),
        );
      for (const name of [...(this.#options.layout.services ?? [])].reverse()) await stopAll(name);
      await stopAll('broker');
      await stopAll('coordinator');
      this.#control?.close();
    })();
    return this.#stopped;
  }

  async #startAll(): Promise<void> {
    const { dataDirectory, layout, onDeath } = this.#options;
    let failuresAllowed = this.#hasRunBefore ? Math.ceil(layout.coordinators / 2) - 1 : 0;
    const start = async (node: NodeProcess): Promise<void> => {
      try {
        await node.start();
        this.#notices.progressed();
      } catch (error) {
        if (!node.name.startsWith('coordinator') || failuresAllowed === 0) throw error;
        failuresAllowed -= 1;
        onDeath?.(node.status);
      }
    };
    const nodes = [...this.#nodes.values()];
    const started = nodes.map(start);
    const coordinators = started.filter((_, i) => nodes[i]?.name.startsWith('coordinator'));
    await Promise.all([...started, Promise.all(coordinators).then(() => this.#prepareFirstUser())]);
    for (const name of layout.services ?? []) {
      if (this.#stopped !== undefined) return;
      await this.#add({ name, kind: name }, writeServiceProperties(dataDirectory, name, layout)).start();
    }
  }

  #add(node: NodeStart['node'], properties: string): NodeProcess {
    const added = new NodeProcess({
      node,
      properties,
      onDeath: (status) => this.#options.onDeath?.(status),
      onNotice: (name, notice) => this.#notices.add(name, notice),
      onWarning: (name, line) => this.#options.onNotice?.(name, line),
    });
    this.#nodes.set(node.name, added);
    return added;
  }

  async #prepareFirstUser(): Promise<void> {
    const { dataDirectory, layout } = this.#options;
    const broker = nodesOf(layout).find(({ kind }) => kind === 'broker');
    if (!layout.isSecure || broker === undefined) return;
    const { prepareFirstUser } = await import('./first-user.ts');
    await prepareFirstUser(dataDirectory, propertiesFile(dataDirectory, broker));
  }

  #noticed(node: string, notice: Notice): void {
    // Nodes are expected to lose their connections to each other during shutdown. A node that does not stop is
    // reported.
    if (this.#stopped === undefined || notice.conditions.some(({ name }) => name === 'stop-slow')) {
      this.#options.onNotice?.(node, notice.line);
    }
  }

  async #prepareDirectory(): Promise<void> {
    const { dataDirectory, layout } = this.#options;
    try {
      await this.#disk.makeDirectory(dataDirectory);
      checkLayout(dataDirectory, layout);
      const { services = [] } = layout;
      const generated = ['broker-*', 'coordinator-*', 'security', 'client.properties', 'cluster.json', ...services];
      ignoreInGit(dataDirectory, generated);
      this.#hasRunBefore = readLayout(dataDirectory) !== undefined;
      const nodes = nodesOf(layout);
      if (layout.isSecure) {
        const names = [...nodes.map(({ name }) => name), ...services];
        const spare = (['broker', 'coordinator'] as const).flatMap((kind) =>
          [0, 1, 2].map((i) => `${kind}-${nextId(dataDirectory, layout, kind) + i}`),
        );
        prepareCertificates(dataDirectory, names, Date.now(), spare);
      }
      await this.#apply(layout);
    } catch (error) {
      if (error instanceof CommandError) throw error;
      throw new CommandError(`cannot use the data directory ${dataDirectory}: ${(error as Error).message}`);
    }
  }

  async #apply(layout: ClusterLayout): Promise<void> {
    if (this.#stopped !== undefined) throw new CommandError('the cluster is stopping');
    const { dataDirectory, layout: before } = this.#options;
    this.#options = { ...this.#options, layout };
    const nodes = nodesOf(layout);
    for (const node of nodes) {
      await this.#writeProperties(node);
      if (!this.#nodes.has(node.name)) this.#add(node, propertiesFile(dataDirectory, node));
    }
    writeLayout(dataDirectory, layout);
    for (const { name } of nodesOf(before)) {
      if (nodes.some((node) => node.name === name)) continue;
      await this.#named(name).stop();
      this.#nodes.delete(name);
    }
  }

  async #resize(request: ControlRequest, report: (line: string) => void): Promise<void> {
    const { addNode, removeNode, replaceNode } = await import('./resize.ts');
    if (this.#isResizing)
      throw new CommandError('another node is being added or removed; repeat the command afterwards');
    const cluster: Resizable = {
      dataDirectory: this.#options.dataDirectory,
      layout: () => this.#options.layout,
      apply: (layout) => this.#apply(layout),
      process: (name) => this.#named(name),
      report,
    };
    this.#isResizing = true;
    try {
      if (request.command === 'add') await addNode(cluster, request.kind);
      if (request.command === 'remove') await removeNode(cluster, request.node);
      if (request.command === 'replace') await replaceNode(cluster, request.node);
    } finally {
      this.#isResizing = false;
    }
  }

  /**
   * Preserves the settings that a user added to the file, and replaces the settings that make the node part of this
   * cluster.
   */
  async #writeProperties(node: NodeLayout): Promise<void> {
    const { dataDirectory, layout, brokerSettings } = this.#options;
    const file = propertiesFile(dataDirectory, node);
    // Other users of the machine must not be able to read records and passwords.
    if (layout.isSecure) mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    await this.#disk.makeDirectory(dirname(file));
    closeToOthers(dirname(file));
    let existing: Record<string, string> = {};
    try {
      existing = parseProperties(readFileSync(file, 'utf8'));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
    if (node.kind === 'broker') existing = withConsoleServices(withoutFormerDefaults(existing), dataDirectory, layout);
    // The console's printed address has this name, which need not resolve to the default of 127.0.0.1.
    existing['metrics.host'] ??= 'localhost';
    const settings = node.kind === 'broker' ? brokerSettings : {};
    updateFile(
      file,
      formatProperties({ ...existing, ...nodeProperties(resolve(dataDirectory), node, layout), ...settings }),
    );
    if (layout.isSecure) chmodSync(file, 0o600);
  }

  async #handle(request: ControlRequest): Promise<ControlResponse> {
    const lines: string[] = [];
    switch (request.command) {
      case 'add':
      case 'remove':
      case 'replace':
        await this.#resize(request, (line) => lines.push(line));
        break;
      case 'stop-node':
        await this.#named(request.node).stop();
        lines.push(`${request.node} has stopped`);
        break;
      case 'restart':
        await this.restart(request.node);
        break;
      case 'stop':
        await this.stop();
        this.#options.onStopRequested?.();
        break;
      case 'status':
        break;
    }
    return { ok: true, pid: process.pid, layout: this.#options.layout, nodes: this.statuses, lines };
  }
}

function checkLayout(dataDirectory: string, layout: ClusterLayout): void {
  const previous = readLayout(dataDirectory);
  if (isSecured(dataDirectory) && !layout.isSecure) {
    throw new CommandError(`${dataDirectory} holds a cluster with TLS and authentication, which cannot be disabled`);
  }
  if (previous === undefined) return;
  if (layout.isSecure && !isSecured(dataDirectory)) {
    throw new CommandError(
      `${dataDirectory} holds a cluster without TLS and authentication, and --secure does not change it; use another --data-dir`,
    );
  }
  if ((layout.logDirs ?? 1) < (previous.logDirs ?? 1)) {
    throw new CommandError(
      `the brokers in ${dataDirectory} have ${previous.logDirs} data directories, which may hold replicas; --log-dirs can only increase`,
    );
  }
  // The members of a quorum are in its log, so a start with another number of coordinators cannot resize it.
  if (previous.coordinators === layout.coordinators) return;
  throw new CommandError(
    `${dataDirectory} holds a cluster of ${previous.coordinators} coordinators, not ${layout.coordinators}; use that number or another --data-dir`,
  );
}
