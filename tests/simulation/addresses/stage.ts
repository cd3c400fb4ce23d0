import { type Broker, createBroker, parseBrokerConfig } from '@naru/broker';
import { Client, type ClientOptions, type Consumer, type Producer } from '@naru/client';
import { type Coordinator, createCoordinator, parseCoordinatorConfig } from '@naru/coordinator';
import { allApis } from '@naru/kafka-protocol';
import { silentLogger } from '@naru/observability';
import { identityMethods, type ServiceBinding } from '@naru/rpc';
import { createSimulation, type Simulation } from '@naru/runtime/simulated';
import { onTestFinished, vi } from 'vitest';
import { SimulatedRpc } from '../../../packages/rpc/src/simulated/simulated-rpc.ts';
import { behindProxy } from '../sdk/service-proxy.ts';

const ids = [1, 2, 3];
/** Broker N leads partition N - 1. */
export const partitions = ids.map((id) => ({ topic: 't', partition: id - 1 }));
export const brokerNames = ids.map((id) => `b${id}`);
export const coordinatorNames = ids.map((id) => `c${id}`);

/** Brokers and coordinators use the same two ports, so that a node of either kind responds at every address. */
const [port, peerPort] = [9092, 9093];

export interface Site {
  readonly brokers: readonly Broker[];
  readonly coordinators: readonly Coordinator[];
  /** The end offset of each partition. */
  ends(): number[];
  isInSync(): boolean;
}

export interface StageOptions {
  readonly seed?: number;
  readonly protocol?: 'naru' | 'kafka';
  /** The brokers cannot verify their identity, like those of release 0.7.0 or Kafka 4.3. */
  readonly isOld?: boolean;
  /** Each cluster has its own password. */
  readonly hasSasl?: boolean;
}

/** Several clusters in one network. Each has three brokers, three coordinators and the topic `t`. */
export class AddressStage {
  readonly sim: Simulation;
  readonly failures: Error[] = [];
  readonly warnings: string[] = [];
  readonly #options: StageOptions;
  readonly #runtime: ClientOptions['runtime'];

  constructor(options: StageOptions) {
    this.#options = options;
    this.sim = createSimulation({ seed: options.seed ?? 1 });
    const { runtime } = this.sim.addNode('client');
    const versions = { ...Object.fromEntries(allApis.map((api) => [api.name, api.versions.max])), ApiVersions: 4 };
    this.#runtime = options.isOld && options.protocol === 'kafka' ? behindProxy(runtime, { versions }) : runtime;
    if (options.isOld) removeIdentityService();
  }

  /** The hosts are `PREFIXb1`… and `PREFIXc1`…. `nameOf` returns the name that a broker advertises to clients. */
  async start(prefix = '', nameOf = (id: number): string => `${prefix}b${id}`): Promise<Site> {
    const { sim } = this;
    const coordinators = await sim.complete(Promise.all(ids.map((id) => this.#startCoordinator(prefix, id))));
    const brokers = await sim.complete(Promise.all(ids.map((id) => this.#startBroker(prefix, id, nameOf(id)))));
    for (const broker of brokers) broker.onFailure((error) => this.failures.push(error));
    const { runtime } = sim.addNode(`${prefix}admin`);
    const client = new Client({ bootstrapServers: `${prefix}b1:${peerPort}`, runtime, logger: false });
    const assignments = ids.map((id) => [id, ...ids.filter((other) => other !== id)]);
    await sim.runFor(200);
    await sim.complete(
      client
        .admin()
        .createTopics([{ name: 't', assignments }])
        .settled(),
    );
    await sim.complete(client.close());
    await sim.runFor(200);
    const endOf = ({ replicas }: Broker, partition: number): number => {
      const found = replicas.find('t', '', partition);
      return found.kind === 'partition' ? found.partition.log.logEndOffset : 0;
    };
    const isInSync = ({ publisher }: Broker): boolean =>
      publisher.image.topics.get('t')?.partitions.every(({ state }) => state?.isr.length === 3) === true;
    return {
      brokers,
      coordinators,
      ends: () => partitions.map(({ partition }) => Math.max(...brokers.map((broker) => endOf(broker, partition)))),
      isInSync: () => brokers.every(isInSync),
    };
  }

  /** All clients run in one process. */
  client(options: Partial<ClientOptions> = {}): Client {
    const { protocol = 'naru', hasSasl } = this.#options;
    return new Client({
      bootstrapServers: brokerNames.map((name) => `${name}:${port}`),
      protocol,
      runtime: this.#runtime,
      logger: { ...silentLogger, warn: (_: object, message: string) => void this.warnings.push(message) },
      ...(hasSasl && { sasl: { mechanism: 'PLAIN', username: 'app', password: 'secret' } }),
      ...options,
    });
  }

  /** Changes the DNS, and breaks the connections of the clients. */
  point(names: readonly string[], addressOf: (name: string) => string): void {
    for (const name of names) this.sim.network.dns.aliases.set(name, addressOf(name));
    this.sim.network.resetConnections('client');
  }

  #startCoordinator(prefix: string, id: number): Promise<Coordinator> {
    const { name, runtime } = this.sim.addNode(`${prefix}c${id}`);
    const config = parseCoordinatorConfig({
      'node.id': id,
      'data.dir': '/coordinator',
      'listen.host': name,
      'client.port': port,
      'peer.port': peerPort,
      members: ids.map((n) => `${n}@${prefix}c${n}:${peerPort}:${port}`),
    });
    return createCoordinator(runtime, config, { logger: silentLogger });
  }

  #startBroker(prefix: string, id: number, advertised: string): Promise<Broker> {
    const { name, runtime } = this.sim.addNode(`${prefix}b${id}`);
    const { hasSasl } = this.#options;
    const config = parseBrokerConfig({
      'broker.id': id,
      'log.dirs': '/data',
      listeners: `CLIENTS://${name}:${port},PEERS://${name}:${peerPort}`,
      'advertised.listeners': `CLIENTS://${advertised}:${port},PEERS://${name}:${peerPort}`,
      'listener.security.protocol.map': `CLIENTS:${hasSasl ? 'SASL_PLAINTEXT' : 'PLAINTEXT'},PEERS:PLAINTEXT`,
      'inter.broker.listener.name': 'PEERS',
      'coordinator.connect': ids.map((n) => `${prefix}c${n}:${port}`),
      'offsets.topic.num.partitions': 3,
      'group.initial.rebalance.delay.ms': 0,
      ...(hasSasl && {
        'network.trusted': true,
        'sasl.enabled.mechanisms': 'PLAIN',
        'listener.name.clients.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required user_app="${prefix}secret";`,
      }),
    });
    return createBroker(runtime, config, { logger: silentLogger });
  }
}

function removeIdentityService(): void {
  const { host } = SimulatedRpc.prototype;
  const isKept = ({ path }: ServiceBinding): boolean => path !== identityMethods.verify.path;
  const spy = vi.spyOn(SimulatedRpc.prototype, 'host').mockImplementation(function (this: SimulatedRpc, all, limits) {
    return host.call(this, all.filter(isKept), limits);
  });
  onTestFinished(() => spy.mockRestore());
}

export function sendToAll(producer: Producer, value = 'v'): Promise<unknown> {
  return Promise.all(partitions.map((place) => producer.send({ ...place, value })));
}

/** Resolves when the value has arrived from every partition. */
export async function readFromAll(consumer: Consumer, value = 'v'): Promise<void> {
  const seen = new Set<number>();
  while (seen.size < partitions.length) {
    for (const record of await consumer.poll(100)) if (String(record.value) === value) seen.add(record.partition);
  }
}
