import type { Api, Decoded, Encodable, Fields } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { type RpcChannel, type StreamMethod, scheduleMethods } from '@naru/rpc';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import type { KafkaDependencies } from '../../../services/broker/src/requests/kafka/kafka-dependencies.ts';
import { kafkaRegistry } from '../../../services/broker/src/requests/kafka/registry.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { Acls, everything } from './acls.ts';
import { names } from './samples.ts';

/** The APIs are only listed here, never served. */
export const registry = kafkaRegistry({} as KafkaDependencies);

const hourMs = 3_600_000;

/** A simulated broker with ACL authorization, one topic, and one connection for each protocol. */
export class AccessWorld {
  readonly cluster: SimulatedCluster;
  readonly acls: Acls;
  /** Replaced when the broker closes the connection. */
  peer: KafkaPeer;
  readonly channel: RpcChannel;

  private constructor(cluster: SimulatedCluster, acls: Acls, peer: KafkaPeer, channel: RpcChannel) {
    this.cluster = cluster;
    this.acls = acls;
    this.peer = peer;
    this.channel = channel;
  }

  static async start(settings: Readonly<Record<string, string | boolean>> = {}): Promise<AccessWorld> {
    const brokerConfig = {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'group.consumer.session.timeout.ms': hourMs,
      'group.consumer.max.session.timeout.ms': hourMs,
      ...settings,
    };
    const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1, brokerConfig });
    const acls = await Acls.create(cluster);
    await acls.set(everything);
    await cluster.createTopic(names.topic, 2, 1);
    await cluster.untilLed(names.topic, 0);
    const channel = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(1)));
    return new AccessWorld(cluster, acls, await connect(cluster), channel);
  }

  get topicId(): string {
    return this.cluster.broker(1).publisher.image.topics.get(names.topic)?.id ?? '';
  }

  /** Sends a request, by default in the newest version. Returns undefined if the broker closed the connection. */
  async ask<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    request: Encodable<Request>,
    version = registry.get(api.key)?.versions.max ?? 0,
  ): Promise<Decoded<Response> | undefined> {
    if (this.peer.isClosed) this.peer = await connect(this.cluster);
    const id = this.peer.send(api, version, request);
    await this.cluster.sim.runUntil(() => this.peer.isClosed || this.peer.answered.includes(id));
    return this.peer.response(api, version, id);
  }

  /** Leaves a waiting record. The request is repeated while its coordinator starts. */
  async schedule(topic: string): Promise<void> {
    const schedule = { partition: 0, content: { headers: [] }, delayMs: 24 * hourMs, recurrence: undefined };
    const request = { topic, sender: 'world', sequence: 1, changes: [{ id: 'waiting', schedule, sendNow: false }] };
    for (let attempt = 0; attempt < 50; attempt++) {
      const { results } = await this.cluster.sim.complete(this.channel.call(scheduleMethods.alterSchedules, request));
      if (results[0]?.errorCode === 0) return;
      await this.cluster.sim.runFor(100);
    }
    throw new Error(`no record can be scheduled for ${topic}`);
  }

  /** Sends one message on a new stream and returns the first response. */
  async askStream<Request, Response>(method: StreamMethod<Request, Response>, request: Request): Promise<Response> {
    const stream = this.channel.open(method);
    let answer: Response | undefined;
    stream.handle({
      onMessage: (message) => {
        answer ??= message;
      },
      onClose: () => {},
    });
    stream.send(request);
    await this.cluster.sim.runUntil(() => answer !== undefined);
    stream.fail();
    return answer as Response;
  }
}

function connect({ sim, client, addressOf }: SimulatedCluster): Promise<KafkaPeer> {
  return sim.complete(KafkaPeer.connect(client.runtime.network, addressOf(1)));
}

export function batchOf(value: string): Uint8Array {
  const builder = new BatchBuilder();
  builder.append(null, Buffer.from(value), 1_000);
  return builder.close();
}
