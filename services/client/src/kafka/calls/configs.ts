import { apis, errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import type { KafkaConnection } from '../connection.ts';
import { metadataOf } from './lookups.ts';
import { type CallContext, inOrderOf, type Translation, translate, withMessage } from './translation.ts';

const typeCodes = new Map([
  ['topic', 2],
  ['broker', 4],
  ['broker-logger', 8],
  ['client-metrics', 16],
  ['group', 32],
]);
const typeNames = new Map([...typeCodes].map(([name, code]) => [code, name]));
const operations = { set: 0, remove: 1 } as const;

interface KafkaResource {
  readonly resourceType: number;
  readonly resourceName: string;
}

function toKafka(resource: broker.ConfigResource | undefined): KafkaResource {
  return { resourceType: typeCodes.get(resource?.type ?? '') ?? 0, resourceName: resource?.name ?? '' };
}

function fromKafka({ resourceType, resourceName }: KafkaResource): broker.ConfigResource {
  return { type: typeNames.get(resourceType) ?? '', name: resourceName };
}

const describeConfigs = translate(brokerMethods.describeConfigs, async ({ resources }, { connection }) => {
  const request = { resources: resources.map(toKafka), includeSynonyms: true, includeDocumentation: true };
  const response = await connection.call(apis.describeConfigs, request, { min: 1 });
  const results = response.results.map((result) => ({
    ...withMessage(result),
    resource: fromKafka(result),
    entries: result.configs.map(({ name, value, configSource, readOnly, isSensitive, documentation, synonyms }) => ({
      name,
      value: value ?? '',
      source: configSource,
      readOnly,
      sensitive: isSensitive,
      documentation: documentation ?? '',
      synonyms: synonyms.map((synonym) => ({ ...synonym, value: synonym.value ?? '' })),
    })),
  }));
  return { results };
});

const alterConfigs = translate(brokerMethods.alterConfigs, async (request, context) => {
  const byBroker = groupBy(request.resources, ({ resource }) =>
    resource?.type.startsWith('broker') ? resource.name : '',
  );
  const results: broker.ConfigDescription[] = [];
  for (const [brokerId, resources] of byBroker) {
    const part = { ...request, resources };
    const change = brokerId === '' ? alter(context.connection, part) : alterAtBroker(context, brokerId, part);
    results.push(...(await change));
  }
  const keyOf = ({ resource }: Pick<broker.ConfigAlteration, 'resource'>): string =>
    `${resource?.type} ${resource?.name}`;
  return { results: inOrderOf(request.resources.map(keyOf), results, keyOf) };
});

/** In Kafka, a change to a broker's settings must be sent to that broker. */
async function alterAtBroker(
  context: CallContext,
  brokerId: string,
  request: broker.AlterConfigsRequest,
): Promise<broker.ConfigDescription[]> {
  const { brokers } = await metadataOf(context.connection, []);
  const address = brokers.find(({ nodeId }) => String(nodeId) === brokerId);
  if (address === undefined) {
    const error = { errorCode: errorCodes.BROKER_NOT_AVAILABLE, errorMessage: `broker ${brokerId} is not running` };
    return request.resources.map(({ resource }) => ({ resource, ...error, entries: [] }));
  }
  const pool = context.pool.sibling(address);
  return pool.use({}, (connection) => alter(connection, request)).finally(() => pool.close());
}

async function alter(
  connection: KafkaConnection,
  request: broker.AlterConfigsRequest,
): Promise<broker.ConfigDescription[]> {
  const resources = request.resources.map(({ resource, set, remove }) => ({
    ...toKafka(resource),
    configs: [
      ...Object.entries(set).map(([name, value]) => ({ name, configOperation: operations.set, value })),
      ...remove.map((name) => ({ name, configOperation: operations.remove, value: null })),
    ],
  }));
  const { responses } = await connection.call(apis.incrementalAlterConfigs, { ...request, resources });
  return responses.map((result) => ({ ...withMessage(result), resource: fromKafka(result), entries: [] }));
}

export const configCalls: readonly Translation[] = [describeConfigs, alterConfigs];
