import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { keepLogs } from './logs.ts';
import { freePort } from './ports.ts';
import { lastLine, Program, run } from './processes.ts';

export interface ApacheKafkaOptions {
  readonly classPath: string;
  readonly javaOptions: readonly string[];
  readonly nodes: number;
  /** A command that executes the command line of each node in its own process. */
  readonly launcher?: readonly string[];
  /** Puts each node on its own host in a private network. The caller must then wait until the cluster responds. */
  readonly hosts?: readonly { readonly name: string; readonly commandPrefix: readonly string[] }[];
  /** Security protocols that get a listener of the same name, in addition to PLAINTEXT. */
  readonly protocols?: readonly string[];
  /** Additional lines for the properties file of each node. Without them, Kafka's defaults apply. */
  readonly properties?: string;
  /** The names and contents of files that the properties refer to. */
  readonly files?: Readonly<Record<string, string>>;
  /** Additional arguments for `kafka-storage.sh format`. */
  readonly formatArguments?: readonly string[];
}

/** The address of each listener of a node, by listener name. */
type Listeners = Record<string, string>;

const clusterId = 'YmVuY2gtb24ta2Fma2EtMQ';

/** Apache Kafka on free ports of the loopback interface. Every node is both a broker and a controller. */
export class ApacheKafka implements AsyncDisposable {
  readonly directory: string;
  readonly #java: readonly string[];
  readonly #launcher: readonly string[];
  readonly #hosts: ApacheKafkaOptions['hosts'];
  readonly #nodes: Listeners[] = [];
  #programs: Program[] = [];

  private constructor(directory: string, { javaOptions, classPath, launcher = [], hosts }: ApacheKafkaOptions) {
    this.directory = directory;
    this.#launcher = launcher;
    this.#hosts = hosts;
    this.#java = [...javaOptions, '-cp', classPath];
  }

  static async start(options: ApacheKafkaOptions): Promise<ApacheKafka> {
    const kafka = new ApacheKafka(await mkdtemp(join(tmpdir(), 'naru-apache-kafka-')), options);
    try {
      await kafka.#format(options);
      await kafka.restart();
      return kafka;
    } catch (error) {
      await kafka[Symbol.asyncDispose]();
      throw error;
    }
  }

  get bootstrapServers(): string {
    return this.servers('PLAINTEXT');
  }

  /** Returns the bootstrap servers for a security protocol. */
  servers(protocol: string): string {
    return this.#nodes.map((listeners) => listeners[protocol]).join();
  }

  /** Kills the nodes that are running and starts all nodes. Resolves when the cluster responds. */
  async restart(): Promise<void> {
    await this.#kill();
    for (let id = 1; id <= this.#nodes.length; id++) this.startNode(id);
    if (this.#hosts !== undefined) return;
    const failures = this.#programs.map(async (program) => {
      await program.exited;
      throw new Error(`Kafka ${program.exitReason}`);
    });
    await using client = new Client({ bootstrapServers: this.bootstrapServers, logger: false });
    await Promise.race([...failures, client.admin().describeCluster({ timeoutMs: 120_000 })]);
  }

  /** Node ids begin at 1. */
  async killNode(id: number): Promise<void> {
    await this.#programs[id - 1]?.kill();
  }

  /** Starts a node that is not running, and does not wait until it is ready. */
  startNode(id: number): void {
    const options = { cwd: this.directory, logFile: join(this.directory, 'output.txt') };
    const prefix = [...this.#launcher, ...(this.#hosts?.[id - 1]?.commandPrefix ?? [])];
    const [program, ...argv] = [...prefix, 'java', ...this.#java, 'kafka.Kafka', `${id}.properties`];
    this.#programs[id - 1] = new Program(program as string, argv, options);
  }

  /** The processes of the nodes, in the order of their ids. */
  get programs(): readonly Program[] {
    return this.#programs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#kill();
    keepLogs(this.directory);
    await rm(this.directory, { recursive: true, force: true });
  }

  async #kill(): Promise<void> {
    await Promise.all(this.#programs.map((program) => program.kill()));
  }

  async #format(options: ApacheKafkaOptions): Promise<void> {
    const { protocols = [], properties = '', files = {}, formatArguments = [] } = options;
    for (const [name, text] of Object.entries(files)) await writeFile(join(this.directory, name), text);
    while (this.#nodes.length < options.nodes) {
      const listeners: Listeners = {};
      const host = this.#hosts?.[this.#nodes.length]?.name ?? '127.0.0.1';
      for (const name of ['PLAINTEXT', ...protocols, 'CONTROLLER']) listeners[name] = `${host}:${await freePort()}`;
      this.#nodes.push(listeners);
    }
    for (const [i, listeners] of this.#nodes.entries()) {
      const file = `${i + 1}.properties`;
      await writeFile(join(this.directory, file), this.#propertiesOf(i + 1, listeners) + properties);
      const format = ['kafka.tools.StorageTool', 'format', '-t', clusterId, '-c', file, ...formatArguments];
      const { status, stdout, stderr } = await run('java', [...this.#java, ...format], { cwd: this.directory });
      if (status !== 0) throw new Error(`Kafka cannot format its directory: ${lastLine(stderr || stdout)}`);
    }
  }

  #propertiesOf(id: number, { CONTROLLER, ...others }: Listeners): string {
    const advertised = Object.entries(others).map(([name, address]) => `${name}://${address}`);
    return `process.roles=broker,controller
node.id=${id}
log.dirs=data-${id}
controller.quorum.voters=${this.#nodes.map((node, i) => `${i + 1}@${node.CONTROLLER}`)}
controller.listener.names=CONTROLLER
listeners=${advertised},CONTROLLER://${CONTROLLER}
advertised.listeners=${advertised}
listener.security.protocol.map=CONTROLLER:PLAINTEXT,${Object.keys(others).map((name) => `${name}:${name}`)}
`;
  }
}
