import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mavenClassPath, Unavailable } from '../harness/installed.ts';
import { freePort } from '../harness/ports.ts';
import { run } from '../harness/processes.ts';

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
  #process: ChildProcess | undefined;
  #output = '';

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
    if ((await run('java', ['-version'])).status !== 0) throw new Unavailable('java is not installed');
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
      // A worker that is killed and restarted gets its tasks back immediately.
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

  /** The causes of its errors, or else the end of its output. */
  get errors(): string {
    const causes = this.#output.match(/^Caused by: .*|^.* ERROR .*/gm) ?? [];
    return causes.length > 0 ? [...new Set(causes)].slice(-3).join('; ') : this.#output.slice(-500);
  }

  async killAndRestart(): Promise<void> {
    await this.#end('SIGKILL');
    await this.#start();
  }

  /** Creates a connector and waits until it and all its tasks are running. */
  async run(name: string, config: Readonly<Record<string, string>>): Promise<void> {
    const body = JSON.stringify(config);
    const headers = { 'content-type': 'application/json' };
    const answer = await fetch(`${this.#url}/connectors/${name}/config`, { method: 'PUT', headers, body });
    if (!answer.ok) throw new Error(`Connect rejected ${name}: ${await answer.text()}`);
    let status: Status = {};
    for (const until = performance.now() + runningMsMax; performance.now() < until; await pause()) {
      status = (await this.#get(`/connectors/${name}/status`)) ?? {};
      const { connector, tasks = [] } = status;
      const states = [connector, ...tasks].map((part) => part?.state);
      if (tasks.length > 0 && states.every((state) => state === 'RUNNING')) return;
      if (states.includes('FAILED')) break;
    }
    throw new Error(`${name} is not running: ${JSON.stringify(status)}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#end('SIGTERM');
    await rm(this.#directory, { recursive: true, force: true });
  }

  async #start(): Promise<void> {
    const child = spawn('java', this.#command, { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#process = child;
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => {
        this.#output = (this.#output + text).slice(-20_000);
      });
    for (const until = performance.now() + startMsMax; performance.now() < until; await pause()) {
      // Its connectors are listed as soon as it has joined its group.
      if ((await this.#get('/connectors')) !== undefined) return;
      if (child.exitCode !== null) break;
    }
    throw new Error(`Connect did not start: ${this.errors}`);
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#process;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once('close', resolve));
    child.kill(signal);
    const overdue = setTimeout(() => child.kill('SIGKILL'), 20_000);
    await ended;
    clearTimeout(overdue);
  }

  async #get(path: string): Promise<Status | undefined> {
    try {
      const answer = await fetch(this.#url + path, { signal: AbortSignal.timeout(10_000) });
      return answer.ok ? ((await answer.json()) as Status) : undefined;
    } catch {
      return undefined;
    }
  }
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 250));
}
