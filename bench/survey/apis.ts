// The parts of the survey that send every API of both protocols. Both are compared with Kafka's API of the same name.
import { batchOf } from '../../tests/harness/aged/requests.ts';
import { range } from '../../tests/harness/expensive-requests.ts';
import { recipesOf, sessionMs } from '../requests/recipes.ts';
import { type ServedApi, servedApis } from '../requests/served-apis.ts';
import type { Settings, System } from '../systems.ts';
import { type ApiCase, apiCases, itemsMax, partitionList, partitionsMax } from './api-cases.ts';
import { ApiClient, listOf } from './api-client.ts';
import { compare, type Operation, type Timer } from './comparison.ts';
import { repeated, type SurveyPart } from './timing.ts';

interface ApiOperation extends Operation {
  readonly api: ServedApi;
  /** What Kafka receives. */
  readonly peerApi: ServedApi | undefined;
  readonly asked: ApiCase;
}

const kafkaNames: Readonly<Record<string, string>> = {
  AlterConfigs: 'IncrementalAlterConfigs',
  CommitTransactionOffsets: 'TxnOffsetCommit',
  EndTransaction: 'EndTxn',
  WriteMarkers: 'WriteTxnMarkers',
};

const newest = (protocol: ServedApi['protocol'], name: string): ServedApi | undefined =>
  servedApis.find((api) => api.protocol === protocol && api.name === name);

function operationsOf(api: ServedApi): ApiOperation[] {
  const { name, protocol } = api;
  const refusal = recipesOf(name)[0]?.errors === 'any' ? [{ label: 'refused', errors: 'any' } as const] : [];
  return [apiCases[name] ?? refusal].flat().flatMap((asked: ApiCase) => {
    const [input, list, sizes = [1]] = asked.input ?? [];
    if (asked.label === 'groups' && !listOf(api, list as RegExp)) return [];
    const equivalent = protocol === 'Kafka' ? api : newest('Kafka', kafkaNames[name] ?? name);
    const peerApi = asked.errors === 'any' ? undefined : equivalent;
    const operation = asked.label ? `${name}, ${asked.label}` : name;
    return [{ operation, input, sizes, hasPeer: peerApi !== undefined, api, peerApi, asked }];
  });
}

const order = Object.keys(apiCases);

export const apiOperations: readonly ApiOperation[] = servedApis
  .filter((api) => api === newest(api.protocol, api.name))
  .sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name))
  .flatMap(operationsOf);

/** Each state topic has one partition, so that one broker can answer a request about many groups. */
const settings: Settings = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
  // Members send no heartbeats.
  ...Object.fromEntries(
    ['consumer', 'streams', 'share'].flatMap((type) => [
      [`group.${type}.session.timeout.ms`, `${sessionMs}`],
      [`group.${type}.max.session.timeout.ms`, `${sessionMs}`],
    ]),
  ),
};

/** Broker 1 leads all partitions. */
async function createState({ call, topicIds }: ApiClient, random: () => number): Promise<void> {
  for (const keyType of [0, 1]) await call('FindCoordinator', { keyType });
  for (const i of range(itemsMax)) {
    const assignments = range(i === 0 ? partitionsMax : 1).map((partitionIndex) => ({
      partitionIndex,
      brokerIds: [1, 2, 3],
    }));
    const values = { name: `topic-${i}`, assignments, numPartitions: -1, replicationFactor: -1, validateOnly: false };
    const { topics } = await call<{ topics: { topicId: string }[] }>('CreateTopics', values);
    topicIds.set(`topic-${i}`, topics[0]?.topicId as string);
  }
  const records = (): Uint8Array => batchOf(range(10).map(() => random().toString(36)));
  for (const _ of range(5)) await call('Produce', { acks: -1, records }, [partitionList, partitionsMax]);
  for (const api of ['OffsetCommit', 'AlterShareGroupOffsets']) await call(api, {}, [partitionList, partitionsMax]);
  await call('CreateAcls', {}, [/./, itemsMax]);
  await call('AlterClientQuotas', {}, [/./, itemsMax]);
  await call('AlterUserScramCredentials', {}, [/^upsertions$/, itemsMax]);
  for (const i of range(itemsMax)) {
    const topic = [`topic-${i}`];
    const member = { memberId: 'member-0', subscribedTopicNames: topic, sourceTopics: topic };
    await call('OffsetCommit', { groupId: `group-${i}` });
    await call('ConsumerGroupHeartbeat', { ...member, groupId: `consumers-${i}` });
    await call('StreamsGroupHeartbeat', { ...member, groupId: `streams-${i}` });
    await call('ShareGroupHeartbeat', { ...member, groupId: `queue-${i}` });
    await call('InitProducerId', { transactionalId: `transactional-${i}` });
  }
}

async function open({ bootstrapServers, pids }: System, isKafka: boolean, random: () => number) {
  const client = new ApiClient(bootstrapServers);
  await createState(client, random);
  return {
    time({ api: own, peerApi, asked: { input, values, errors = [], prepare } }, size, durationMs) {
      const api = isKafka ? (peerApi as ServedApi) : own;
      let request: object;
      const build = async (): Promise<void> => {
        const length = input && ([input[1], size] as const);
        request = client.requestOf(api, { ...values, ...(await prepare?.(client.call, size)) }, length);
      };
      const send = (): Promise<unknown> => client.send(api, request, errors);
      return repeated(send, { pids, durationMs, prepare: build });
    },
    [Symbol.asyncDispose]: () => client[Symbol.asyncDispose](),
  } satisfies Timer<ApiOperation>;
}

const partOf =
  (protocol: ServedApi['protocol']): SurveyPart =>
  (options) =>
    compare(
      {
        operations: apiOperations.filter(({ api }) => api.protocol === protocol),
        settings,
        open: (system, isKafka) => open(system, isKafka, options.random),
        durationMs: 150,
      },
      options,
    );

export const surveyKafkaProtocol: SurveyPart = partOf('Kafka');
export const surveyGrpc: SurveyPart = partOf('gRPC');
