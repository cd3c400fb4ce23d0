// Checks the arguments of admin calls. KafkaJS's admin has calls of the same names that take other arguments.
import { isCount, isListOf, isObject, isPartition, isText, mustBe } from '../usage.ts';
import type { AclBindingFilter } from './acl-results.ts';
import { checkFields } from './ignored-arguments.ts';

/** `call`: an example of the call, for the error message. */
export function checkNames(call: string, names: unknown): void {
  mustBe(isListOf(isText, names), `${call.slice(0, call.indexOf('('))} takes a list of names: ${call}`);
}

export function checkGroup(call: string, groupId: unknown): void {
  mustBe(isText(groupId), `the first argument is the id of a group: ${call}`);
}

export function checkNewTopics(topics: unknown): void {
  const isNumber = (value: unknown): boolean => Number.isSafeInteger(value ?? 0);
  const isValid = (topic: unknown): boolean => {
    if (!isObject(topic) || !isText(topic.name) || !isObject(topic.configs ?? {})) return false;
    // KafkaJS's field names would be ignored, so the topic would be created with the wrong partitions and settings.
    const isKafkaJs = ['numPartitions', 'replicaAssignment', 'configEntries'].some((name) =>
      Object.hasOwn(topic, name),
    );
    return !isKafkaJs && isNumber(topic.partitions) && isNumber(topic.replicationFactor);
  };
  const form = "[{ name: 'orders', partitions: 3, replicationFactor: 3, configs: { 'retention.ms': 60_000 } }]";
  mustBe(isListOf(isValid, topics), `createTopics takes a list of topics: ${form}`);
  checkFields('createTopics', topics as unknown[], [
    'name',
    'partitions',
    'replicationFactor',
    'assignments',
    'configs',
  ]);
}

export function checkNewPartitions(topics: unknown): void {
  const isValid = (one: unknown): boolean => isObject(one) && isText(one.topic) && isCount(one.count);
  mustBe(isListOf(isValid, topics), "createPartitions takes a list: [{ topic: 'orders', count: 6 }]");
  checkFields('createPartitions', topics as unknown[], ['topic', 'count', 'assignments']);
}

function isResource(value: unknown): boolean {
  if (!isObject(value) || !['topic', 'broker', 'group', 'client-metrics'].includes(String(value.type))) return false;
  return typeof value.name === 'string' && (value.type !== 'broker' || /^\d*$/.test(value.name));
}

export function checkResources(resources: unknown): void {
  const form = "[{ type: 'topic', name: 'orders' }, { type: 'broker', name: '1' }]";
  mustBe(isListOf(isResource, resources), `describeConfigs takes a list of resources: ${form}`);
}

export function checkAlterations(alterations: unknown): void {
  const isValid = (one: unknown): boolean => {
    if (!isObject(one) || !isResource(one.resource)) return false;
    const { set, remove } = one;
    return (set === undefined || isObject(set)) && (remove === undefined || isListOf(isText, remove));
  };
  const form =
    "[{ resource: { type: 'topic', name: 'orders' }, set: { 'retention.ms': 60_000 }, remove: ['cleanup.policy'] }]";
  mustBe(isListOf(isValid, alterations), `incrementalAlterConfigs takes a list of changes: ${form}`);
  checkFields('incrementalAlterConfigs', alterations as unknown[], ['resource', 'set', 'remove']);
}

export function checkMembers(members: unknown): void {
  const isValid = (one: unknown): boolean => isObject(one) && (isText(one.memberId) || isText(one.groupInstanceId));
  const form = "removeMembersFromConsumerGroup('billing', [{ groupInstanceId: 'one' }])";
  mustBe(isListOf(isValid, members), `a member is named by its 'memberId' or 'groupInstanceId': ${form}`);
}

const aclForm =
  "[{ pattern: { type: 'topic', name: 'orders' }, entry: { principal: 'User:alice', operation: 'read' } }]";

export function checkAcls(acls: unknown): void {
  const isValid = ({ pattern, entry }: Readonly<Record<string, unknown>>): boolean => {
    if (!isObject(pattern) || !isObject(entry)) return false;
    return [pattern.type, pattern.name, entry.principal, entry.operation].every(isText) && areTexts(pattern, entry);
  };
  mustBe(isListOf(isObject, acls) && isListOf(isValid, acls), `createAcls takes a list of ACLs: ${aclForm}`);
}

/** An unknown field would be ignored, and the filter would match more than it should. */
export function checkAclFilters(call: string, filters: unknown): void {
  const has = (names: readonly string[], value: unknown = {}): boolean =>
    isObject(value) && Object.keys(value).every((name) => names.includes(name)) && areTexts(value);
  const isValid = ({ pattern, entry, ...rest }: Readonly<Record<string, unknown>>): boolean =>
    Object.keys(rest).length === 0 &&
    has(['type', 'name', 'patternType'], pattern) &&
    has(['principal', 'host', 'operation', 'permissionType'], entry);
  mustBe(isListOf(isObject, filters) && isListOf(isValid, filters), `${call} takes filters: ${aclForm}`);
}

/** A filter whose only fields are undefined, as after a typing error, would delete all ACLs. */
export function checkNotAllByAccident(filters: readonly AclBindingFilter[]): void {
  for (const { pattern, entry } of filters) {
    const fields = Object.entries({ ...pattern, ...entry });
    mustBe(
      fields.length === 0 || fields.some(([, value]) => value !== undefined),
      `the '${fields[0]?.[0]}' of a filter is undefined, so deleteAcls would delete all ACLs; for that, pass the filter {}`,
    );
  }
}

function areTexts(...values: readonly Readonly<Record<string, unknown>>[]): boolean {
  return values.flatMap((value) => Object.values(value)).every((value) => value === undefined || isText(value));
}

export function checkReassignments(targets: unknown): void {
  const isValid = (one: unknown): boolean => {
    if (!isPartition(one)) return false;
    const { replicas } = one as { readonly replicas?: unknown };
    return replicas === undefined || replicas === null || isListOf(isCount, replicas);
  };
  const form = "[{ topic: 'orders', partition: 0, replicas: [1, 2, 3] }]";
  mustBe(isListOf(isValid, targets), `alterPartitionReassignments takes a list of partitions: ${form}`);
  checkFields('alterPartitionReassignments', targets as unknown[], ['topic', 'partition', 'replicas']);
}

export function checkRecordsToDelete(targets: unknown): void {
  const isValid = (one: unknown): boolean => {
    if (!isPartition(one)) return false;
    const { beforeOffset } = one as { readonly beforeOffset?: unknown };
    return typeof beforeOffset === 'bigint' || Number.isSafeInteger(beforeOffset);
  };
  const form = "[{ topic: 'orders', partition: 0, beforeOffset: 5n }]";
  mustBe(isListOf(isValid, targets), `deleteRecords takes a list of partitions: ${form}`);
}
