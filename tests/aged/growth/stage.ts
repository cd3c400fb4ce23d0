import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@naru/client';
import { type Api, apis, type Decoded, type Encodable, type Fields } from '@naru/kafka-protocol';
import { createRpc, type RpcChannel, type UnaryMethod } from '@naru/rpc';
import { createClientRuntime } from '@naru/runtime/node';
import { type StateKind, stateKinds } from '../../../services/broker/src/memory/sizes.ts';
import { askProbe, probeOptions } from '../../harness/aged/probe-client.ts';
import { SmallCluster } from '../../harness/aged/small-cluster.ts';
import { host, orThrow, patienceMs, retry, Wire } from '../../harness/aged/wire.ts';
import type { NodeProcess, Settings } from '../../harness/node-process.ts';

/** No topic, group or id contains this name, so the doctor can only know it as a client id. */
export const clientId = 'greedy-client';
export const topic = 'extra';
export const hourMs = 3_600_000;
export const nameOf = (i: number | string, length = 0): string => `extra-${i}`.padEnd(length, 'x');

/** One way to make the state of a broker grow. */
export interface Growth {
  readonly name: string;
  /** The kinds of which the doctor may name one. Without any, the state has a bound, and nothing is refused. */
  readonly kinds: readonly StateKind[];
  /** This many steps ask for more than the whole heap. */
  readonly steps: number;
  /** The number of concurrent steps. */
  readonly width?: number;
  /** Of `topic`. */
  readonly partitions?: number;
  readonly heapMiB?: number;
  readonly settings?: Settings;
  /** The state ends with the process, so the clients ask for all of it again after a restart. */
  readonly isVolatile?: boolean;
  /** Why the heap may grow by less than half of the charge. */
  readonly exceedsHeap?: string;
  prepare?(stage: Stage): Promise<unknown>;
  step(stage: Stage, i: number): Promise<unknown>;
  /** What the manual advises, after the client has stopped and before its groups and topics are deleted. */
  cure?(stage: Stage, steps: number): Promise<unknown>;
}

const root = join(import.meta.dirname, '../../..');
const longSessions = ['consumer', 'share', 'streams'].flatMap((type) =>
  ['', 'max.'].map((bound) => [`group.${type}.${bound}session.timeout.ms`, hourMs]),
);
const brokerSettings: Settings = {
  ...Object.fromEntries(longSessions),
  'group.initial.rebalance.delay.ms': 0,
  'group.streams.initial.rebalance.delay.ms': 0,
  'offsets.topic.num.partitions': 4,
  'transaction.state.log.num.partitions': 2,
  'console.enable': 'true',
  'console.authentication.enable': 'false',
};

/** One broker whose heap can be measured, with a greedy client and an operator. */
export class Stage implements AsyncDisposable {
  readonly cluster: SmallCluster;
  readonly broker: NodeProcess;
  readonly port: number;
  readonly bootstrapServers: string;
  readonly wire: Wire;
  readonly client: Client;
  /** What the greedy client remembers between its steps, such as the epochs of its members. */
  readonly notes = new Map<string, unknown>();
  /** Ends what the greedy client has open. */
  readonly closers: (() => unknown)[] = [];
  /** Of the first topic. */
  topicId = '';
  #channel: Promise<RpcChannel> | undefined;

  static async prepare(heapMiB: number, settings: Settings = {}): Promise<Stage> {
    const broker = { root, heapMiB, nodeOptions: probeOptions };
    return new Stage(await SmallCluster.prepare({ root, heapMiB: 400 }, [broker], { ...brokerSettings, ...settings }));
  }

  private constructor(cluster: SmallCluster) {
    this.cluster = cluster;
    this.broker = cluster.brokers[0] as NodeProcess;
    this.port = cluster.ports[0] as number;
    this.bootstrapServers = `${host}:${this.port}`;
    this.wire = new Wire(cluster.ports, () => clientId);
    this.client = new Client({ bootstrapServers: this.bootstrapServers, clientId: 'operator', logger: false });
  }

  /** Fails as soon as the broker has ended by itself. */
  async survive<Result>(work: () => Promise<Result>): Promise<Result> {
    const ended = Promise.withResolvers<never>();
    using _ = setInterval(() => {
      if (this.broker.isUp || this.broker.reason.includes('SIGKILL')) return;
      const output = readFileSync(join(this.broker.directory, 'output.txt'), 'utf8');
      ended.reject(new Error(`the broker ${this.broker.reason}\n${/^FATAL.*/m.exec(output) ?? output.slice(-2_000)}`));
    }, 500);
    // A connection fails before the end of its broker is noticed, which is the better explanation.
    const worked = work().catch((error) => sleep(2_000).then(() => Promise.reject(error)));
    return await Promise.race([ended.promise, worked]);
  }

  /** The settings apply until the next restart. */
  async restart(overrides: Settings = {}): Promise<void> {
    await this.broker.kill();
    this.#channel = undefined;
    await this.broker.start(undefined, overrides);
  }

  async createTopics(names: readonly string[], partitions: number): Promise<void> {
    const topics = names.map((name) => ({ name, partitions }));
    await this.client.admin().createTopics(topics, { timeoutMs: patienceMs }).orThrow();
    const found = await retry(() => this.kafka(apis.metadata, 12, { topics }));
    this.topicId ||= found.topics[0]?.topicId ?? '';
  }

  kafka<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    version: number,
    request: Encodable<Request>,
  ): Promise<Decoded<Response>> {
    return this.wire.call(this.port, api, version, request);
  }

  async connect(): Promise<RpcChannel> {
    const rpc = createRpc(createClientRuntime(), { clientId });
    const channel = await rpc.connect({ host, port: this.port }, { timeoutMs: patienceMs });
    this.closers.push(() => channel.close());
    return channel;
  }

  /** Omitted fields have their defaults. */
  async grpc<Request, Response>(method: UnaryMethod<Request, Response>, request: Partial<Request>): Promise<Response> {
    this.#channel ??= this.connect();
    const complete = { ...method.request.decode(new Uint8Array()), ...request };
    return orThrow(await (await this.#channel).call(method, complete, { timeoutMs: patienceMs }));
  }

  /** `fetch` throws an uncaught error if a connection closes while its large response is paused. */
  async get(path: string): Promise<string> {
    const [response] = await once(get(`${this.cluster.httpUrl(0)}/${path}`, { agent: false }), 'response');
    const body = await readText(response);
    assert(response.statusCode === 200, `${path}: ${body}`);
    return body;
  }

  async budget(): Promise<{ chargedBytes: number; refusals: number; share: number }> {
    const text = await this.get('metrics');
    const read = (series: string): number => Number.parseFloat(text.split(`\nnaru_memory_${series} `)[1] as string);
    const chargedBytes = Object.keys(stateKinds).reduce((sum, kind) => sum + read(`state_bytes{kind="${kind}"}`), 0);
    return { chargedBytes, refusals: read('refusals_total'), share: read('budget_ratio') };
  }

  /** After a full garbage collection. */
  heapBytes(): Promise<number> {
    return askProbe(this.broker, 'heap');
  }

  async stopClient(): Promise<void> {
    this.wire.disconnect();
    this.#channel = undefined;
    await Promise.allSettled(this.closers.splice(0).map((close) => close()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.wire[Symbol.dispose]();
    await this.cluster[Symbol.asyncDispose]();
    await Promise.all([this.stopClient(), this.client.close({ timeoutMs: 0 })]);
  }
}
