import { errorCodes } from '@naru/kafka-protocol';
import { brokerMethods, createRpc, groupMethods, type RpcChannel, RpcError, verifyPeer } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import type { Partition } from '../../../services/broker/src/replication/partition.ts';
import { partitionOf } from '../../../services/broker/src/state-topics/key-partition.ts';
import type { Truth } from '../checkers/truth.ts';
import { require } from './violation.ts';
import { clientPort, type World } from './world.ts';

const host = 'admin';
const offsetsTopic = '__consumer_offsets';
const everyMs = 100;
const timeoutMs = 2_000;
const latest = -1;

/**
 * Checks C14 with a client whose metadata is stale. The client queries each broker that still considers itself leader
 * although it has a successor, which the other clients rarely do. Such a broker may serve the request only if it has
 * been elected again in the meantime.
 */
export class StaleReader {
  readonly #world: World;
  readonly #truth: Truth;
  /** Replicas with a request in flight. Otherwise requests would accumulate on a paused broker. */
  readonly #asked = new Set<Partition>();
  #isRunning = true;
  failure: unknown;

  constructor(world: World, truth: Truth) {
    this.#world = world;
    this.#truth = truth;
  }

  start(): void {
    this.#run().catch(this.#fail);
  }

  stop(): void {
    this.#isRunning = false;
  }

  readonly #fail = (error: unknown): void => {
    if (!(error instanceof RpcError)) this.failure ??= error;
  };

  async #run(): Promise<void> {
    while (this.#isRunning) {
      for (const [brokerId, { replicas }] of this.#world.brokers) {
        for (const { partition } of replicas.hosted) {
          // `churn` may have been recreated by the time the request arrives.
          if (!partition?.isLeader || partition.topic === 'churn' || this.#asked.has(partition)) continue;
          this.#check(`b${brokerId}`, partition).catch(this.#fail);
        }
      }
      await sleep(this.#world.node(host).runtime.timers, everyMs);
    }
  }

  async #check(broker: string, partition: Partition): Promise<void> {
    const { name, leaders } = this.#truth.of(partition.topicId, partition.index, partition.topic);
    const isBroker = (leader: string): boolean => leader.startsWith(`${broker} `);
    const successor = [...leaders].find(([epoch, leader]) => epoch > partition.leaderEpoch && !isBroker(leader));
    if (successor === undefined) return;
    this.#asked.add(partition);
    const errorCode = await this.#ask(broker, partition).finally(() => this.#asked.delete(partition));
    const [successorEpoch, successorName] = successor;
    const hasReturned = [...leaders].some(([epoch, leader]) => epoch > successorEpoch && isBroker(leader));
    require(errorCode !== errorCodes.NONE || hasReturned, 'C14', () =>
      `${broker} answered a read of ${name} after ${successorName} had led epoch ${successorEpoch}`);
  }

  /** Returns the error code of the response. */
  async #ask(broker: string, partition: Partition): Promise<number | undefined> {
    const rpc = createRpc(this.#world.node(host).runtime);
    const channel = await rpc.connect({ host: broker, port: clientPort }, { timeoutMs });
    const isOfGroups = partition.topic === offsetsTopic;
    const answer = isOfGroups ? askOffsets(channel, this.#groupIn(partition)) : askEnd(channel, partition);
    try {
      const errorCode = await answer;
      // After an exchange of addresses, the name can lead to the successor.
      if (errorCode === errorCodes.NONE)
        await verifyPeer(channel, { kind: 'broker', nodeId: Number(broker.slice(1)) }, timeoutMs);
      return errorCode;
    } finally {
      await channel.close();
    }
  }

  /** The name of a group that this partition would store. */
  #groupIn({ index }: Partition): string {
    let count = index + 1;
    while (this.#world.control.stateOf(offsetsTopic, count) !== undefined) count++;
    let number = 0;
    while (partitionOf(`group-${number}`, count) !== index) number++;
    return `group-${number}`;
  }
}

async function askEnd(channel: RpcChannel, { topic, index }: Partition): Promise<number | undefined> {
  const partitions = [{ topic, partition: index, currentLeaderEpoch: -1, timestamp: latest }];
  const answer = await channel.call(brokerMethods.listOffsets, { isolationLevel: 0, partitions }, { timeoutMs });
  return answer.partitions[0]?.errorCode;
}

async function askOffsets(channel: RpcChannel, groupId: string): Promise<number> {
  const member = { groupId, memberId: '', generationId: -1 };
  const request = { ...member, allPartitions: true, partitions: [], requireStable: false };
  return (await channel.call(groupMethods.offsetFetch, request, { timeoutMs })).errorCode;
}
