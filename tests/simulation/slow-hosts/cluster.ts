import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Broker } from '@naru/broker';
import { Client } from '@naru/client';
import { createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { silentLogger } from '@naru/observability';
import * as runtime from '@naru/runtime';
import { createSimulation, type Simulation } from '@naru/runtime/simulated';
import { checkOutRelease } from '../../compatibility/release-code.ts';
import { releases } from '../../compatibility/releases.ts';
import type { RunLog } from '../swarm/run-log.ts';
import { Host, networkDelay } from './host.ts';

/** `current` is this checkout. */
export type Version = keyof typeof releases | 'current';

type Code = typeof import('@naru/broker') & Partial<typeof import('@naru/service-process')>;

export async function loadCode(version: Version): Promise<Code> {
  if (version === 'current') return { ...(await import('@naru/broker')), ...(await import('@naru/service-process')) };
  const root = checkOutRelease(releases[version]);
  const load = (path: string) => import(pathToFileURL(join(root, path, 'src/index.ts')).href);
  // All releases run on the machines of this checkout, and must recognize their errors.
  for (const [name, own] of Object.entries(await load('packages/runtime'))) {
    const ours = (runtime as Record<string, unknown>)[name];
    if (!name.endsWith('Error') || !Object.prototype.isPrototypeOf.call(Error, ours as object)) continue;
    const value = (error: unknown) =>
      Function.prototype[Symbol.hasInstance].call(own, error) || error instanceof (ours as ErrorConstructor);
    Object.defineProperty(own, Symbol.hasInstance, { value, configurable: true });
  }
  return { ...(await load('services/broker')), ...(await load('packages/service-process')) };
}

const loaded = new Map<Version, Promise<Code>>();

/** Three brokers of any releases. The coordinator and the SDK are those of this checkout, and have no faults. */
export class Cluster {
  readonly sim: Simulation;
  readonly hosts: readonly [Host, Host, Host];
  readonly #versions: readonly Version[];
  readonly #clientRuntime: runtime.Runtime;
  readonly #log: RunLog;

  /** The last version also applies to the remaining brokers. */
  constructor(seed: number, versions: readonly Version[], log: RunLog) {
    const sim = createSimulation({ seed, networkDelay });
    this.sim = sim;
    this.hosts = [new Host(sim, 1), new Host(sim, 2), new Host(sim, 3)];
    this.#versions = versions;
    this.#clientRuntime = sim.addNode('client').runtime;
    this.#log = log;
    log.clock = () => sim.nowMs;
  }

  async start(): Promise<void> {
    const config = parseCoordinatorConfig({
      'node.id': 1,
      'data.dir': '/coordinator',
      'listen.host': 'c1',
      members: ['1@c1:2888:2181'],
    });
    await this.sim.complete(createCoordinator(this.sim.addNode('c1').runtime, config, { logger: silentLogger }));
    for (const host of this.hosts) {
      const version = this.#versions[host.id - 1] ?? this.#versions.at(-1) ?? 'current';
      if (!loaded.has(version)) loaded.set(version, loadCode(version));
      const code = await (loaded.get(version) as Promise<Code>);
      host.broker = await this.sim.complete(this.#startBroker(host, code));
    }
    await this.sim.runFor(1_000);
  }

  client(): Client {
    return new Client({ bootstrapServers: 'b1:9092,b2:9092,b3:9092', runtime: this.#clientRuntime, logger: false });
  }

  sleep(ms: number): Promise<void> {
    return runtime.sleep(this.#clientRuntime.timers, ms);
  }

  /** The newest metadata of any broker. */
  get image(): Broker['publisher']['image'] {
    const images = this.hosts.flatMap(({ broker }) => broker?.publisher.image ?? []);
    return images.reduce((newest, image) => (image.zxid > newest.zxid ? image : newest));
  }

  leaderOf(topic: string, partition = 0): number | undefined {
    return this.image.topics.get(topic)?.partitions[partition]?.state?.leader;
  }

  /** Broker 1 leads the first partition, and broker 2 would succeed it. */
  async createTopic(name: string, partitions: number, configs = {}, replicas = 3): Promise<void> {
    const assignments = Array.from({ length: partitions }, (_, index) =>
      (index < 3 ? [0, 1, 2] : [0, 2, 1]).slice(0, replicas).map((step) => ((index + step) % 3) + 1),
    );
    await this.client().admin().createTopics([{ name, assignments, configs }]).orThrow();
  }

  #startBroker(host: Host, { createBroker, parseBrokerConfig, ProcessorMeter }: Code): Promise<Broker> {
    const config = parseBrokerConfig({
      'broker.id': host.id,
      'log.dirs': '/data',
      listeners: `PLAINTEXT://b${host.id}:9092`,
      'coordinator.connect': ['c1:2181'],
      'min.insync.replicas': 2,
      'log.memory.bytes': 2 ** 23,
      // A short run then shows what happens when the preferred leaders return.
      'leader.imbalance.check.interval.seconds': 10,
      'log.retention.check.interval.ms': 1_000,
    });
    const { runtime, cpuMs, readSystemFile } = host;
    const processor = ProcessorMeter && new ProcessorMeter(runtime, cpuMs, readSystemFile);
    const load = { idleShare: () => 0.5, cpuMs, ...(processor && { processor }) };
    return createBroker(runtime, config, { logger: this.#log.loggerOf(`b${host.id}`), load });
  }
}
