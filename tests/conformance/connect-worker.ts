import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { mavenClassPath, Unavailable } from '../harness/installed.ts';
import { keepLogs } from '../harness/logs.ts';
import { freePort } from '../harness/ports.ts';
import { isInstalled, Program } from '../harness/processes.ts';

/** A worker needs both cores for several seconds until it is ready. */
const startMsMax = 90_000;
const runningMsMax = 60_000;

interface Status {
  readonly connector?: { readonly state: string };
  readonly tasks?: readonly { readonly state: string; readonly trace?: string }[];
}

/**
 * Apache Kafka Connect: one distributed worker. It stores its settings, offsets and states in topics that it creates
 * itself.
 */
export class ConnectWorker implements AsyncDisposable {
  /** Suffixes of its internal topics: `GROUP.config` and so on. */
  static readonly topics = ['config', 'offset', 'status'];
  readonly #url: string;
  readonly #command: readonly string[];
  readonly #directory: string;
  #program: Program | undefined;

  private constructor(port: number, directory: string, command: readonly string[]) {
    this.#url = `http://127.0.0.1:${port}`;
    this.#directory = directory;
    this.#command = command;
  }

  /** Throws `Unavailable` if Java or a plugin is not available. */
  static async start(
    servers: string,
    group: string,
    version: string,
    plugins: readonly string[],
  ): Promise<ConnectWorker> {
    if (!(await isInstalled('java'))) throw new Unavailable('java is not installed');
    const artifacts = [`org.apache.kafka:connect-runtime:${version}`, ...plugins, 'org.slf4j:slf4j-simple:1.7.36'];
    const jars = await mavenClassPath(group, artifacts);
    const [port, directory] = [await freePort(), await mkdtemp(join(tmpdir(), 'naru-connect-'))];
    const topics = ConnectWorker.topics.map((kind) => `${kind}.storage.topic=${group}.${kind}`);
    const settings = [
      `bootstrap.servers=${servers}`,
      `group.id=${group}`,
      ...topics,
      'key.converter=org.apache.kafka.connect.json.JsonConverter',
      'value.converter=org.apache.kafka.connect.json.JsonConverter',
      'key.converter.schemas.enable=false',
      'value.converter.schemas.enable=false',
      'offset.flush.interval.ms=1000',
      // A worker that is killed and restarted is reassigned its tasks immediately.
      'scheduled.rebalance.max.delay.ms=0',
      'session.timeout.ms=6000',
      'heartbeat.interval.ms=1000',
      `listeners=http://127.0.0.1:${port}`,
    ];
    const file = join(directory, 'worker.properties');
    await writeFile(file, `${settings.join('\n')}\n`);
    const java = ['-Xmx384m', '-XX:TieredStopAtLevel=1', '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn', '-cp', jars];
    const worker = new ConnectWorker(port, directory, [
      ...java,
      'org.apache.kafka.connect.cli.ConnectDistributed',
      file,
    ]);
    await worker.#start();
    return worker;
  }

  /** The causes of the worker's errors, or the end of its output if there are none. */
  get errors(): string {
    const output = this.#program?.output.slice(-20_000) ?? '';
    const causes = output.match(/^Caused by: .*|^.* ERROR .*/gm) ?? [];
    return causes.length > 0 ? [...new Set(causes)].slice(-3).join('; ') : output.slice(-500);
  }

  async killAndRestart(): Promise<void> {
    await this.#program?.kill();
    await this.#start();
  }

  /** Creates a connector and waits until it and all its tasks are running. */
  async run(name: string, config: Readonly<Record<string, string>>): Promise<void> {
    const body = JSON.stringify(config);
    const headers = { 'content-type': 'application/json' };
    const response = await fetch(`${this.#url}/connectors/${name}/config`, { method: 'PUT', headers, body });
    if (!response.ok) throw new Error(`Connect rejected ${name}: ${await response.text()}`);
    let status: Status = {};
    for (const until = performance.now() + runningMsMax; performance.now() < until; await delay(250)) {
      status = (await this.#get(`/connectors/${name}/status`)) ?? {};
      const { connector, tasks = [] } = status;
      const states = [connector, ...tasks].map((part) => part?.state);
      if (tasks.length > 0 && states.every((state) => state === 'RUNNING')) return;
      if (states.includes('FAILED')) break;
    }
    throw new Error(`${name} is not running: ${JSON.stringify(status)}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#program?.stop();
    keepLogs(this.#directory);
    await rm(this.#directory, { recursive: true, force: true });
  }

  async #start(): Promise<void> {
    this.#program = new Program('java', this.#command, { logFile: join(this.#directory, 'output.txt') });
    // The worker lists its connectors as soon as it has joined its group.
    const isReady = async (): Promise<boolean> => (await this.#get('/connectors')) !== undefined;
    await this.#program.waitUntilReady('Connect', isReady, startMsMax, 250).catch((error: Error) => {
      throw new Error(`${error.message}; ${this.errors}`);
    });
  }

  async #get(path: string): Promise<Status | undefined> {
    try {
      const response = await fetch(this.#url + path, { signal: AbortSignal.timeout(10_000) });
      return response.ok ? ((await response.json()) as Status) : undefined;
    } catch {
      return undefined;
    }
  }
}
