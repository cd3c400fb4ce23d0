import {
  type Api,
  apis,
  type Decoded,
  type Encodable,
  errorCodes,
  type Fields,
  kafkaError,
} from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { type Brokers, Connections, until } from '../transactions/error-codes/wire-producer.ts';
import { WireMember } from './wire-member.ts';

export type Script = (stage: Stage) => Promise<void>;
export type Settings = Readonly<Record<string, string | number | boolean>>;

export const brokerIds = [1, 2] as const;
const groupResource = 32;

/** The names of all error codes in a response, from the outside in. */
function codesIn(value: unknown): string[] {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return [];
  const own = 'errorCode' in value ? [kafkaError(Number(value.errorCode)).name] : [];
  return [...own, ...Object.values(value).flatMap(codesIn)];
}

/** The group and the topic of one script, which have the same name. Broker 1 leads the topic. */
export class Stage {
  readonly brokers: Brokers;
  readonly name: string;
  /** The result of each step. */
  readonly notes = new Map<string, string>();
  topicId = '';
  coordinatorId = 0;
  readonly connections: Connections;
  readonly #members: WireMember[] = [];

  constructor(brokers: Brokers, name: string) {
    this.brokers = brokers;
    this.name = name;
    this.connections = new Connections(brokers);
  }

  async open(): Promise<void> {
    this.topicId = await this.createTopic(this.name);
    await this.until('the coordinator', async () => {
      const found = await this.call(apis.findCoordinator, { keyType: 0, coordinatorKeys: [this.name] }, 1);
      this.coordinatorId = found.coordinators[0]?.nodeId ?? -1;
      return this.coordinatorId > 0 && (await this.describe()) === 'GROUP_ID_NOT_FOUND';
    });
    await this.configure({ 'share.auto.offset.reset': 'earliest' });
  }

  close(): void {
    this.connections.close();
    for (const member of this.#members) member.disconnect();
  }

  /** Of a response, only the error codes are noted. */
  async note(step: string, result: unknown): Promise<void> {
    const value = await result;
    if (this.notes.has(step)) throw new Error(`the step '${step}' occurs twice`);
    const text = typeof value === 'object' ? codesIn(value).join(' ') : String(value);
    this.notes.set(step, text.replaceAll(this.name, 'NAME') || 'nothing');
  }

  async until(what: string, condition: () => Promise<boolean>): Promise<void> {
    let attempts = 0;
    await until(this.brokers, what, async () => {
      if (++attempts > 45) throw new Error(`timed out waiting for ${what}`);
      return (await condition()) || undefined;
    });
  }

  call<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    request: Encodable<Request>,
    brokerId = this.coordinatorId,
  ): Promise<Decoded<Response>> {
    return this.connections.call(brokerId, api, api.versions.max, request);
  }

  async createTopic(name: string, settings: Settings = {}): Promise<string> {
    const configs = Object.entries(settings).map(([name, value]) => ({ name, value: String(value) }));
    const assignments = [{ partitionIndex: 0, brokerIds: [1] }];
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }];
    const [created] = (await this.call(apis.createTopics, { topics }, 1)).topics;
    if (created?.errorCode !== errorCodes.NONE) throw new Error(`cannot create ${name}: ${created?.errorMessage}`);
    await this.#awaitTopic(name, errorCodes.NONE);
    return created.topicId;
  }

  async deleteTopic(): Promise<void> {
    await this.call(apis.deleteTopics, { topics: [{ name: this.name }], timeoutMs: 30_000 });
    await this.#awaitTopic(this.name, errorCodes.UNKNOWN_TOPIC_OR_PARTITION);
  }

  async #awaitTopic(name: string, errorCode: number): Promise<void> {
    const request = { topics: [{ name }], allowAutoTopicCreation: false };
    for (const id of brokerIds) {
      await this.until(
        name,
        async () => (await this.call(apis.metadata, request, id)).topics[0]?.errorCode === errorCode,
      );
    }
  }

  alterSettings(settings: Settings, validateOnly: boolean) {
    const configs = Object.entries(settings).map(([name, value]) => ({ name, configOperation: 0, value: `${value}` }));
    const resources = [{ resourceType: groupResource, resourceName: this.name, configs }];
    return this.call(apis.incrementalAlterConfigs, { resources, validateOnly });
  }

  async settings(brokerId: number): Promise<ReadonlyMap<string, string | null>> {
    const resources = [{ resourceType: groupResource, resourceName: this.name, configurationKeys: null }];
    const { results } = await this.call(apis.describeConfigs, { resources }, brokerId);
    return new Map(results[0]?.configs.map(({ name, value }) => [name, value]));
  }

  /** Resolves when all brokers have the group's new settings. */
  async configure(settings: Settings): Promise<void> {
    const [result] = (await this.alterSettings(settings, false)).responses;
    if (result?.errorCode !== errorCodes.NONE) throw new Error(`cannot change the settings: ${result?.errorMessage}`);
    for (const id of brokerIds) {
      await this.until('the settings', async () => {
        const found = await this.settings(id);
        return Object.entries(settings).every(([name, value]) => found.get(name) === String(value));
      });
    }
  }

  /** Appends one batch for each number of records. */
  async produce(...counts: readonly number[]): Promise<void> {
    for (const count of counts) {
      const builder = new BatchBuilder({});
      for (let i = 0; i < count; i++) builder.append(null, Buffer.from('job'), this.brokers.runtime.clock.wallMs());
      const topics = [{ topicId: this.topicId, partitions: [{ index: 0, records: Buffer.from(builder.close()) }] }];
      const request = { acks: -1, timeoutMs: 30_000, topics };
      await this.until('a write', async () => codesIn(await this.call(apis.produce, request, 1)).join() === 'NONE');
    }
  }

  /** Returns a member that has not joined the group. */
  stranger(): WireMember {
    const member = new WireMember(this, `member-${this.#members.length}`);
    this.#members.push(member);
    return member;
  }

  /** Returns a member that has received its assignment. */
  async member(): Promise<WireMember> {
    const member = this.stranger();
    await member.awaitAssignment(1);
    return member;
  }

  /** Returns a member that holds the records of one new batch. */
  async holder(count: number): Promise<WireMember> {
    await this.produce(count);
    const member = await this.member();
    await member.take();
    return member;
  }

  async describe(): Promise<string> {
    const [group] = (await this.call(apis.shareGroupDescribe, { groupIds: [this.name] })).groups;
    if (group?.errorCode !== errorCodes.NONE) return codesIn(group).join();
    const members = group.members.map(({ memberId, rackId, clientId, subscribedTopicNames, assignment }) => {
      const assigned = assignment.topicPartitions.map(({ topicName, partitions }) => `${topicName}:${partitions}`);
      return `${memberId} ${clientId} rack ${rackId} [${subscribedTopicNames}] [${assigned}]`;
    });
    return [group.groupState, group.assignorName, ...members.sort()].join(', ');
  }

  async offsets(topics: readonly { name: string; partitions: number[] }[] | null = null): Promise<string> {
    const [group] = (await this.call(apis.describeShareGroupOffsets, { groups: [{ groupId: this.name, topics }] }))
      .groups;
    if (group?.errorCode !== errorCodes.NONE) return codesIn(group).join();
    const partitions = group.topics.flatMap((topic) => topic.partitions);
    return partitions.map((one) => (one.errorCode ? codesIn(one) : `start ${one.startOffset} lag ${one.lag}`)).join();
  }

  reset(startOffset: number, name = this.name, partitionIndex = 0) {
    const topics = [{ name, partitions: [{ partitionIndex, startOffset }] }];
    return this.call(apis.alterShareGroupOffsets, { groupId: this.name, topics });
  }

  deleteOffsets(name = this.name) {
    return this.call(apis.deleteShareGroupOffsets, { groupId: this.name, topics: [{ name }] });
  }

  deleteGroup() {
    return this.call(apis.deleteGroups, { groupsNames: [this.name] });
  }
}
