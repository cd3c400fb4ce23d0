import { errorCodes } from '@naru/kafka-protocol';
import { brokerMethods, type RpcChannel, type RpcStream, type broker as wire } from '@naru/rpc';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { MetadataPropagation } from '../../../services/broker/src/requests/admin/metadata-propagation.ts';
import { AclAuthorizer } from '../../../services/broker/src/security/acl-authorizer.ts';
import { testSeeds } from '../../harness/test-seeds.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { batchOf } from './access-world.ts';
import { Acls, everythingBut } from './acls.ts';

const topic = 'events';
const brokers = [1, 2, 3];
const rounds = 6;
/** Below the session timeout, so that a broker that receives no updates stays in the cluster. */
const silenceMsMax = 3_000;
const acl: wire.Acl = {
  resourceType: 'topic',
  resourceName: topic,
  patternType: 'literal',
  principal: 'User:ANONYMOUS',
  host: '*',
  operation: 'write',
  permission: 'allow',
};

interface Write {
  readonly sentMs: number;
  readonly answeredMs: number;
  readonly errorCode: number;
}

/** An interval during which the permission was absent, starting with the response to its removal. */
interface Without {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Clients write to three brokers continuously while their permission is granted and revoked, and the brokers learn of
 * each change late.
 */
class Race {
  readonly writes: Write[] = [];
  readonly withoutRight: Without[] = [];
  /** Partitions that grew on a broker whose metadata did not contain the write permission. */
  readonly unlawful: string[] = [];
  readonly #cluster: SimulatedCluster;
  #isOver = false;

  private constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  static async run(seed: number): Promise<Race> {
    const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';
    const brokerConfig = { 'authorizer.class.name': authorizer };
    const cluster = await SimulatedCluster.start({ seed, coordinators: 1, brokerConfig });
    const acls = await Acls.create(cluster);
    await acls.set(everythingBut([{ operation: 'write', type: 'topic' }]));
    await cluster.createTopic(topic, brokers.length, 1);
    const race = new Race(cluster);
    for (const partition of brokers.keys()) await race.#write(partition);
    const admin = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(1)));
    for (let round = 0; round < rounds; round++) await race.#grantAndRemove(admin);
    race.#isOver = true;
    return race;
  }

  /** Writes to a partition repeatedly. */
  async #write(partition: number): Promise<void> {
    const { sim } = this.#cluster;
    const leader = await this.#cluster.untilLed(topic, partition);
    const channel = await sim.complete(this.#cluster.rpc.connect(this.#cluster.addressOf(leader)));
    const stream: RpcStream<wire.ProduceRequest, wire.ProduceResponse> = channel.open(brokerMethods.produce);
    let sentMs = 0;
    const send = (): void => {
      if (this.#isOver) return;
      sentMs = sim.nowMs;
      const records = { topic, topicId: '', partition, records: batchOf('value') };
      stream.send({ correlationId: 1, acks: 1, timeoutMs: 1_000, transactionalId: '', partitions: [records] });
    };
    stream.handle({
      onMessage: ({ partitions }) => {
        this.writes.push({ sentMs, answeredMs: sim.nowMs, errorCode: partitions[0]?.errorCode ?? -1 });
        sim.at(sim.random.nextInt(20), send);
      },
      onClose: () => {},
    });
    send();
    this.#watch(leader, partition);
  }

  #watch(leader: number, partition: number): void {
    const { publisher, replicas } = this.#cluster.broker(leader);
    let end = 0;
    this.#cluster.sim.afterEvent(() => {
      const found = replicas.find(topic, '', partition);
      if (found.kind !== 'partition' || found.partition.log.logEndOffset === end) return;
      end = found.partition.log.logEndOffset;
      const entries = publisher.image.acls.get(`topic:literal:${topic}`)?.entries ?? [];
      if (entries.length === 0) this.unlawful.push(`${topic}-${partition} at ${end}`);
    });
  }

  async #grantAndRemove(admin: RpcChannel): Promise<void> {
    const { sim } = this.#cluster;
    const timeoutMs = 20_000;
    const created = await sim.complete(admin.call(brokerMethods.createAcls, { acls: [acl], timeoutMs }));
    expect(created.results).toMatchObject([{ errorCode: 0 }]);
    await sim.runFor(100 + sim.random.nextInt(200));
    for (const id of brokers) sim.network.clog(`b${id}`, 'c1', 1 + sim.random.nextInt(silenceMsMax));
    const filter = { principal: acl.principal, operation: acl.operation, resourceName: topic };
    const deleted = await sim.complete(admin.call(brokerMethods.deleteAcls, { filters: [filter], timeoutMs }));
    expect(deleted.results).toMatchObject([{ errorCode: 0, acls: [acl] }]);
    const fromMs = sim.nowMs;
    await sim.runFor(100 + sim.random.nextInt(200));
    this.withoutRight.push({ fromMs, toMs: sim.nowMs });
  }
}

/** Writes that were sent while the permission was absent. */
function lateWrites({ writes, withoutRight }: Race): readonly Write[] {
  return writes.filter(({ sentMs }) => withoutRight.some(({ fromMs, toMs }) => sentMs > fromMs && sentMs < toMs));
}

const isDone = ({ errorCode }: Write): boolean => errorCode === errorCodes.NONE;

test.each(testSeeds([1]))('a revoked permission is revoked on all brokers (S1, S2): seed %i', async (seed) => {
  const race = await Race.run(seed);
  const late = lateWrites(race);
  expect(late.length).toBeGreaterThan(rounds);
  expect(late.filter(({ errorCode }) => errorCode !== errorCodes.TOPIC_AUTHORIZATION_FAILED)).toEqual([]);
  expect(race.unlawful).toEqual([]);
  expect(race.writes.filter(isDone).length).toBeGreaterThan(rounds);
});

describe('wrong rules are found', () => {
  afterEach(() => vi.restoreAllMocks());

  test('a revocation that is acknowledged before all brokers have applied it breaks S1', async () => {
    vi.spyOn(MetadataPropagation.prototype, 'behind').mockResolvedValue([]);
    expect(lateWrites(await Race.run(1)).filter(isDone).length).toBeGreaterThan(0);
  });

  test('a broker that caches a decision of its authorizer breaks S1 and S2', async () => {
    const { allows } = AclAuthorizer.prototype;
    const kept = new Set<string>();
    vi.spyOn(AclAuthorizer.prototype, 'allows').mockImplementation(function (this: AclAuthorizer, ...question) {
      const key = question.slice(1).join();
      if (kept.has(key) || !allows.apply(this, question)) return kept.has(key);
      kept.add(key);
      return true;
    });
    const race = await Race.run(1);
    expect(lateWrites(race).filter(isDone).length).toBeGreaterThan(0);
    expect(race.unlawful.length).toBeGreaterThan(0);
  });
});
