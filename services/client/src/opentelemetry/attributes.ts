import type { Attributes } from '@opentelemetry/api';

/**
 * Names from OpenTelemetry's semantic conventions for messaging, version 1.36 and later. The API package does not
 * contain them.
 */
export const names = {
  system: 'messaging.system',
  operationName: 'messaging.operation.name',
  operationType: 'messaging.operation.type',
  topic: 'messaging.destination.name',
  partition: 'messaging.destination.partition.id',
  clientId: 'messaging.client.id',
  group: 'messaging.consumer.group.name',
  recordsCount: 'messaging.batch.message_count',
  offset: 'messaging.kafka.offset',
  errorType: 'error.type',
} as const;

/** The operations, with their names in Kafka and in the conventions. */
export const operations = {
  send: { [names.operationName]: 'send', [names.operationType]: 'send' },
  poll: { [names.operationName]: 'poll', [names.operationType]: 'receive' },
  process: { [names.operationName]: 'process', [names.operationType]: 'process' },
  commit: { [names.operationName]: 'commit', [names.operationType]: 'settle' },
  ack: { [names.operationName]: 'ack', [names.operationType]: 'settle' },
} as const;

interface Place {
  readonly topic: string;
  readonly partition: number;
}

export function placeAttributes({ topic, partition }: Place): Attributes {
  return { [names.topic]: topic, [names.partition]: String(partition) };
}

/** The attribute for the group is omitted when there is no group. */
export function readerAttributes({
  clientId,
  groupId,
}: {
  readonly clientId: string;
  readonly groupId: string;
}): Attributes {
  return { [names.clientId]: clientId, ...(groupId === '' ? {} : { [names.group]: groupId }) };
}

/** Uses the error's class name, which has a small, fixed set of values. */
export function errorAttributes(error: unknown): Attributes {
  if (error === undefined) return {};
  return { [names.errorType]: error instanceof Error ? error.name : '_OTHER' };
}
