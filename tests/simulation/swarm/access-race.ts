import { type AclBindingFilter, type Admin, type Client, KafkaError, type NewAcl } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { brokerMethods, createRpc, type RpcChannel, RpcError } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import type { SeededRandom } from '@naru/runtime/simulated';
import type { MetadataImage } from '../../../services/broker/src/metadata/metadata-image.ts';
import { guardedTopic, mayWrite, writer } from '../checkers/access.ts';
import { type Identities, provenPort } from './identities.ts';
import { pick } from './parameters.ts';
import { require } from './violation.ts';
import type { World } from './world.ts';

const allow: NewAcl = {
  pattern: { type: 'topic', name: guardedTopic },
  entry: { principal: writer, operation: 'write' },
};
const denyName = { ...allow, entry: { ...allow.entry, permissionType: 'deny' } } as const satisfies NewAcl;
const denyPrefix: NewAcl = { ...denyName, pattern: { type: 'topic', name: 'guarded.', patternType: 'prefixed' } };

/** The ways to revoke the permission. The inverse operation restores it. */
const removals = ['delete-allow', 'deny-name', 'deny-prefix'] as const;
const denials = { 'deny-name': denyName, 'deny-prefix': denyPrefix } as const;

const timeouts = { 'default.api.timeout.ms': 8_000, 'request.timeout.ms': 4_000 };
const requestTimeoutMs = 2_000;

/**
 * A client with a certificate writes to its own topic while its permission is repeatedly granted and revoked. Checks
 * S1: no request that is sent after a revocation was acknowledged is executed.
 */
export class AccessRace {
  readonly #world: World;
  readonly #client: Client;
  readonly #random: SeededRandom;
  readonly #timestampMs: number;
  /** How the permission was revoked. Set from the acknowledgement until the permission is restored. */
  #removal: (typeof removals)[number] | undefined;
  #grants = 0;
  #isRunning = true;
  /** Ends the pause of the writer. */
  #wake = (): void => {};
  #channel: { readonly brokerId: number; readonly opened: RpcChannel } | undefined;
  /** Requests that were denied for lack of the permission. */
  denied = 0;
  failure: unknown;

  constructor(world: World, client: Client) {
    this.#world = world;
    this.#client = client;
    this.#timestampMs = world.node('writer').runtime.clock.wallMs();
    this.#random = world.sim.random.fork('access');
  }

  start(): void {
    for (const loop of [this.#administer(), this.#write()]) {
      loop.catch((error: unknown) => {
        this.failure ??= error;
      });
    }
  }

  stop(): void {
    this.#isRunning = false;
  }

  async #administer(): Promise<void> {
    const admin = this.#client.admin(timeouts);
    await this.#until(async () => {
      const configs = { 'min.insync.replicas': 2 };
      const [made] = await admin
        .createTopics([{ name: guardedTopic, partitions: 1, replicationFactor: 3, configs }])
        .settled();
      return made?.error === undefined || made.error.code === errorCodes.TOPIC_ALREADY_EXISTS;
    });
    await this.#until(() => create(admin, allow));
    while (this.#isRunning) {
      await this.#pause(1_000);
      const removal = pick(removals, this.#random);
      await this.#until(() => (removal === 'delete-allow' ? remove(admin, allow) : create(admin, denials[removal])));
      this.#removal = removal;
      // The first request after the acknowledgement is the one that a broker is most likely to allow by mistake.
      this.#wake();
      await this.#pause(1_000);
      this.#removal = undefined;
      this.#grants++;
      await this.#until(() => (removal === 'delete-allow' ? create(admin, allow) : remove(admin, denials[removal])));
    }
    await admin.close();
  }

  /** Retries a change until it succeeds. */
  async #until(change: () => Promise<boolean>): Promise<void> {
    while (this.#isRunning) {
      const isDone = await change().catch((error: unknown) => {
        if (!(error instanceof KafkaError)) throw error;
        return false;
      });
      if (isDone) return;
      await this.#pause(200);
    }
  }

  #pause(msMax: number): Promise<void> {
    return sleep(this.#world.node('admin').runtime.timers, 1 + this.#random.nextInt(msMax));
  }

  async #write(): Promise<void> {
    const { sim } = this.#world;
    const { runtime } = this.#world.node('writer');
    while (this.#isRunning) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        runtime.timers.after(1 + this.#random.nextInt(60), resolve);
      });
      const leader = this.#world.control.stateOf(guardedTopic, 0)?.leader ?? -1;
      if (leader < 0) continue;
      const [sentMs, removal, grants] = [sim.nowMs, this.#removal, this.#grants];
      const isBound = removal !== undefined && this.#isWithoutRight && this.#isMember(leader);
      const answers = await this.#ask(leader).catch((error: unknown) => {
        if (!(error instanceof RpcError)) throw error;
        this.#channel = undefined;
        return undefined;
      });
      if (answers === undefined) continue;
      if (answers.written === errorCodes.TOPIC_AUTHORIZATION_FAILED) this.denied++;
      const isForbidden = isBound && grants === this.#grants && this.#isWithoutRight;
      require(!isForbidden || answers.written !== errorCodes.NONE, 'S1', () =>
        `b${leader} has carried out a request that was sent at ${sentMs.toFixed(0)} ms, after ${removal} was answered`);
      require(answers.altered !== errorCodes.NONE, 'S2', () =>
        `b${leader} has changed the settings of ${guardedTopic} for ${writer}, which never had that right`);
    }
  }

  get #newest(): MetadataImage | undefined {
    const images = [...this.#world.brokers.values()].map(({ publisher }) => publisher.image);
    return images.sort((a, b) => b.zxid - a.zxid)[0];
  }

  /** An earlier request to grant the permission, which its client has abandoned, may arrive after the revocation. */
  get #isWithoutRight(): boolean {
    return this.#newest !== undefined && !mayWrite(this.#newest);
  }

  /**
   * A broker that is cut off from the coordinators and the other brokers keeps its ACLs, and the cluster does not wait
   * for it. After it rejoins, its metadata is newer than its registration.
   */
  #isMember(id: number): boolean {
    const broker = this.#world.brokers.get(id);
    const epoch = this.#newest?.brokers.get(id)?.epoch;
    return epoch !== undefined && broker?.self?.brokerEpoch === epoch && broker.publisher.image.zxid >= epoch;
  }

  /** Writes a record, and sometimes changes a setting. Returns the error codes. */
  async #ask(brokerId: number): Promise<{ readonly written?: number; readonly altered?: number }> {
    const channel = await this.#connect(brokerId);
    const settings = { set: { 'max.compaction.lag.ms': '86400000' }, remove: [] };
    const resources = [{ resource: { type: 'topic', name: guardedTopic }, ...settings }];
    const request = { resources, timeoutMs: requestTimeoutMs, validateOnly: false };
    const written = await this.#produce(channel);
    if (!this.#random.chance(0.2)) return { ...written };
    const answer = await channel.call(brokerMethods.alterConfigs, request, { timeoutMs: requestTimeoutMs });
    return { ...written, altered: answer.results[0]?.errorCode ?? -1 };
  }

  async #connect(brokerId: number): Promise<RpcChannel> {
    if (this.#channel?.brokerId === brokerId) return this.#channel.opened;
    await this.#channel?.opened.close();
    this.#channel = undefined;
    const runtime = (this.#world.identities as Identities).runtimeOf('writer', this.#world.node('writer').runtime);
    const address = { host: `b${brokerId}`, port: provenPort };
    const opened = await createRpc(runtime).connect(address, { timeoutMs: requestTimeoutMs });
    this.#channel = { brokerId, opened };
    return opened;
  }

  #produce(channel: RpcChannel): Promise<{ readonly written?: number }> {
    const builder = new BatchBuilder();
    builder.append(null, Buffer.from('value'), this.#timestampMs);
    const records = { topic: guardedTopic, topicId: '', partition: 0, records: builder.close() };
    const stream = channel.open(brokerMethods.produce);
    return new Promise((resolve, reject) => {
      const timer = this.#world.node('writer').runtime.timers.after(requestTimeoutMs, () => stream.fail());
      stream.handle({
        onMessage: ({ partitions }) => {
          timer.cancel();
          resolve({ written: partitions[0]?.errorCode ?? -1 });
          stream.fail();
        },
        onClose: (error) => {
          timer.cancel();
          reject(error ?? new RpcError('unavailable', 'the stream has ended'));
        },
      });
      stream.send({
        correlationId: 1,
        acks: -1,
        timeoutMs: requestTimeoutMs / 2,
        transactionalId: '',
        partitions: [records],
      });
    });
  }
}

async function create(admin: Admin, acl: NewAcl): Promise<boolean> {
  const [created] = await admin.createAcls([acl]).settled();
  return created?.error === undefined;
}

async function remove(admin: Admin, { pattern, entry }: NewAcl): Promise<boolean> {
  const filter: AclBindingFilter = { pattern, entry };
  const [deleted] = await admin.deleteAcls([filter]).settled();
  return deleted?.error === undefined;
}
