import { join } from 'node:path';
import { Client } from '@naru/client';
import { type ClusterOptions, startCluster, type TestCluster } from '@naru/testing';
import { type Settings, writeProperties } from '../../harness/node-process.ts';
import { freePort } from '../../harness/ports.ts';
import { launcher } from '../../harness/processes.ts';
import { waitUntil } from '../../harness/wait.ts';
import { ServerProcess } from './server-process.ts';

export type { Settings };

export interface WorkerOptions {
  /** The default is `standalone`. The distributed workers of a cluster share a group unless `group.id` is set. */
  readonly mode?: 'standalone' | 'distributed';
  /** Settings that replace the defaults: string keys, JSON values without schemas, and frequent commits. */
  readonly settings?: Settings | undefined;
  /** Connectors with their `name`. They are passed as files, so a standalone worker keeps them across restarts. */
  readonly connectors?: readonly Settings[];
  /** The program that receives the files. The default is `naru connect`. */
  readonly command?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export interface RestResponse<Body> {
  readonly status: number;
  readonly headers: Headers;
  /** Undefined if the response has no body. */
  readonly body: Body;
}

interface State {
  readonly state: string;
  readonly worker_id: string;
  readonly trace?: string;
}

export interface ConnectorStatus {
  readonly connector: State;
  readonly tasks: readonly (State & { readonly id: number })[];
}

/** A cluster in the test process, with one broker by default, and the workers that belong to it. */
export class ConnectCluster implements AsyncDisposable {
  readonly brokers: TestCluster;
  readonly client: Client;
  readonly #workers: WorkerProcess[] = [];

  private constructor(brokers: TestCluster) {
    this.brokers = brokers;
    this.client = new Client({ bootstrapServers: brokers.bootstrapServers, logger: false });
  }

  static async start(options: ClusterOptions = {}): Promise<ConnectCluster> {
    return new ConnectCluster(await startCluster({ brokers: 1, ...options }));
  }

  /** Starts a worker and resolves when it is healthy. It is disposed of with the cluster at the latest. */
  async startWorker(options: WorkerOptions = {}): Promise<WorkerProcess> {
    const worker = new WorkerProcess(await freePort());
    this.#workers.push(worker);
    await worker.launch(this.brokers.bootstrapServers, options);
    return worker;
  }

  /** Removes all members of a group, so that a test need not wait until the sessions of a killed worker expire. */
  async expireMembers(groupId: string): Promise<void> {
    // If the group is missing or empty, there is nothing to remove.
    await this.client
      .admin()
      .removeMembersFromConsumerGroup(groupId)
      .settled()
      .catch(() => {});
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker[Symbol.asyncDispose]()));
    await this.client.close();
    await this.brokers.stop();
  }
}

/** `naru connect` as a process. After `kill` or `stop`, `start` runs it again with the same port and files. */
export class WorkerProcess extends ServerProcess {
  readonly url: string;

  constructor(port: number) {
    super('connect');
    this.url = `http://127.0.0.1:${port}`;
  }

  async launch(bootstrapServers: string, options: WorkerOptions): Promise<void> {
    const { mode = 'standalone', settings = {}, connectors = [], env = {} } = options;
    const group = settings['group.id'] ?? 'connect';
    const storage =
      mode === 'standalone'
        ? { 'offset.storage.file.filename': join(this.directory, 'connect.offsets') }
        : {
            'group.id': group,
            'config.storage.topic': `${group}-configs`,
            'offset.storage.topic': `${group}-offsets`,
            'offset.storage.partitions': 2,
            'status.storage.topic': `${group}-status`,
            'status.storage.partitions': 1,
          };
    const worker = {
      'bootstrap.servers': bootstrapServers,
      listeners: this.url,
      'key.converter': 'org.apache.kafka.connect.storage.StringConverter',
      'value.converter': 'org.apache.kafka.connect.json.JsonConverter',
      'value.converter.schemas.enable': 'false',
      'offset.flush.interval.ms': 200,
      ...storage,
      ...settings,
    };
    const files = [worker, ...connectors].map((file, i) =>
      writeProperties(join(this.directory, `${i === 0 ? 'worker' : `connector-${i}`}.properties`), file),
    );
    const isReady = async (): Promise<boolean> => (await this.request('GET', '/health')).status === 200;
    await this.start({ command: [...(options.command ?? [launcher('naru'), 'connect']), ...files], env, isReady });
  }

  /** Sends a request to the REST API. */
  async request<Body = unknown>(method: string, path: string, body?: unknown): Promise<RestResponse<Body>> {
    const response = await fetch(this.url + path, {
      method,
      // A pooled connection would fail after a restart of the worker.
      headers: { 'content-type': 'application/json', connection: 'close' },
      body: body === undefined ? null : JSON.stringify(body),
    });
    const text = await response.text();
    const isJson = response.headers.get('content-type')?.includes('json') && text !== '';
    return { status: response.status, headers: response.headers, body: isJson ? JSON.parse(text) : text || undefined };
  }

  /** Creates or changes a connector. Throws if the worker refuses the configuration. */
  async putConnector(name: string, config: Settings): Promise<void> {
    const text = Object.fromEntries(Object.entries(config).map(([key, value]) => [key, String(value)]));
    const { status, body } = await this.request('PUT', `/connectors/${encodeURIComponent(name)}/config`, text);
    if (status >= 300) throw new Error(`connector ${name} was refused with status ${status}: ${JSON.stringify(body)}`);
  }

  /** Returns undefined if the worker does not know the connector. */
  async status(name: string): Promise<ConnectorStatus | undefined> {
    const path = `/connectors/${encodeURIComponent(name)}/status`;
    const { status, body } = await this.request<ConnectorStatus>('GET', path);
    return status === 200 ? body : undefined;
  }

  /** Waits until the connector has tasks, and all of them are in one of the states. */
  async untilTasks(name: string, ...states: readonly string[]): Promise<ConnectorStatus> {
    let status: ConnectorStatus | undefined;
    await this.until(`the tasks of ${name} are ${states.join(' or ')}`, async () => {
      status = await this.status(name);
      return status !== undefined && status.tasks.length > 0 && status.tasks.every((t) => states.includes(t.state));
    });
    return status as ConnectorStatus;
  }

  /** Waits for a condition. The error after a timeout includes the end of the worker's log. */
  async until(what: string, condition: () => boolean | Promise<boolean>, timeoutMs = 180_000): Promise<void> {
    if (await waitUntil(condition, timeoutMs, 50)) return;
    throw new Error(`timed out waiting until ${what}; the worker's log ends with:\n${this.output.slice(-4_000)}`);
  }
}
