import type { Api } from '@naru/kafka-protocol';

/** The features that depend on an API, in the terms of the application. */
const features: readonly (readonly [apiNames: RegExp, feature: string])[] = [
  [/^ConsumerGroup/, "server-assigned groups (set 'group.protocol' to 'classic')"],
  [/^StreamsGroup/, "streams groups (set 'group.protocol' to 'classic')"],
  [/Share/, 'share groups'],
  [/^InitProducerId$/, 'idempotent and transactional producers'],
  [/^WriteTxnMarkers$/, 'aborting a transaction in one partition'],
  [/Txn/, 'transactions'],
  [/Transactions$/, 'listing and describing transactions'],
  [/^DescribeProducers$/, 'describing producers'],
  [/^Sasl/, 'SASL authentication in the form of Kafka 1.0 and later'],
  [/Acls$/, 'managing ACLs'],
  [/ScramCredentials$/, 'managing SCRAM users'],
  [/ClientQuotas$/, 'managing quotas'],
  [/Reassignments$/, 'partition reassignments'],
  [/^ElectLeaders$/, 'leader elections on request'],
  [/^DescribeLogDirs$/, 'describing log directories'],
  [/^DescribeQuorum$/, 'describing the metadata quorum'],
  [/^UnregisterBroker$/, 'unregistering brokers'],
  [/^DescribeConfigs$/, 'describing settings'],
  [/^IncrementalAlterConfigs$/, 'changing individual settings'],
  [/^DeleteRecords$/, 'deleting records'],
  [/^OffsetDelete$/, 'deleting committed offsets'],
  [/^DeleteGroups$/, 'deleting groups'],
  [/^CreatePartitions$/, 'adding partitions'],
];

/** Names the feature that is unavailable if a broker does not offer the API. */
export function featureOf({ name }: Pick<Api, 'name'>): string {
  return features.find(([apiNames]) => apiNames.test(name))?.[1] ?? 'this call';
}
