import {
  type Api,
  apis,
  type Decoded,
  decodeResponse,
  type Encodable,
  encodeRequest,
  type Fields,
  FrameSplitter,
} from '@naru/kafka-protocol';
import type { Address, Connection, Runtime } from '@naru/runtime';

/** A cluster of Apache Kafka or of Naru, with the `brokerSettings`. */
export interface Target {
  readonly runtime: Pick<Runtime, 'network' | 'timers'>;
  /** The SASL_PLAINTEXT listeners of the running brokers, by id. */
  readonly brokers: ReadonlyMap<number, Address>;
}

/** `root` is a super user. Each sequence gives the others new permissions. */
export type User = 'root' | 'alice' | 'bob';

const password = 'test';
const hourMs = '3600000';
const responseTimeoutMs = 20_000;

/** Nothing expires during a run, and Kafka computes assignments at once. */
export const brokerSettings: Readonly<Record<string, string>> = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:root;User:ANONYMOUS',
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required user_root="${password}" user_alice="${password}" user_bob="${password}";`,
  'auto.create.topics.enable': 'false',
  'log.segment.bytes': '1073741824',
  'log.roll.hours': '100',
  'log.retention.check.interval.ms': hourMs,
  'log.initial.task.delay.ms': hourMs,
  'log.cleaner.backoff.ms': hourMs,
  'log.cleaner.dedupe.buffer.size': '4194304',
  'controller.quorum.append.linger.ms': '0',
  'offsets.topic.num.partitions': '1',
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.num.partitions': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
  'group.initial.rebalance.delay.ms': '0',
  'group.streams.initial.rebalance.delay.ms': '0',
  'group.consumer.assignors': 'range,uniform',
  'group.consumer.assignment.interval.ms': '0',
  'group.consumer.assignor.offload.enable': 'false',
  'group.streams.assignor.offload.enable': 'false',
  'group.consumer.session.timeout.ms': hourMs,
  'group.consumer.max.session.timeout.ms': hourMs,
};

/** An authenticated connection that has one request in flight. */
export class UserConnection {
  readonly #target: Target;
  readonly #broker: number;
  readonly #user: User;
  #connection: Connection | undefined;
  #onFrame: (frame: Uint8Array | undefined) => void = () => {};

  constructor(target: Target, broker: number, user: User) {
    this.#target = target;
    this.#broker = broker;
    this.#user = user;
  }

  /** Resolves with undefined if the broker closes the connection or does not respond. */
  async call<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    request: Encodable<Request>,
    version = api.versions.max,
  ): Promise<Decoded<Response> | undefined> {
    const connection = this.#connection ?? (await this.#open());
    const { promise, resolve } = Promise.withResolvers<Uint8Array | undefined>();
    this.#onFrame = resolve;
    connection.write([Buffer.concat(encodeRequest(api, version, 1, 'test', request))]);
    const timer = this.#target.runtime.timers.after(responseTimeoutMs, () => connection.destroy());
    const frame = await promise;
    timer.cancel();
    return frame && decodeResponse(api, version, frame).response;
  }

  close(): void {
    this.#connection?.destroy();
  }

  async #open(): Promise<Connection> {
    const connection = await this.#target.runtime.network.connect(this.#target.brokers.get(this.#broker)!);
    const splitter = new FrameSplitter(16 * 1024 * 1024);
    connection.handle({
      onData: (bytes) => {
        splitter.push(Buffer.from(bytes));
        const frame = splitter.next();
        if (frame !== undefined) this.#onFrame(frame);
      },
      onClose: () => {
        this.#connection = undefined;
        this.#onFrame(undefined);
      },
    });
    this.#connection = connection;
    await this.call(apis.saslHandshake, { mechanism: 'PLAIN' });
    const login = await this.call(apis.saslAuthenticate, { authBytes: Buffer.from(`\0${this.#user}\0${password}`) });
    if (login?.errorCode !== 0) throw new Error(`${this.#user} cannot log in: ${login?.errorMessage}`);
    return connection;
  }
}
