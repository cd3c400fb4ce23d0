/**
 * The data that the threads of a classic group exchange with their leader. It is version 11 of Kafka's
 * `SubscriptionInfo` and `AssignmentInfo`, followed by Naru's own fields. Trailing bytes are ignored, so that fields
 * can be added.
 */
import type { TopicPartition } from '@naru/client';
import type { Endpoint } from './endpoint.ts';
import { FieldReader, FieldWriter, UserDataError } from './user-data-bytes.ts';

const version = 11;

/** Kafka's `AssignorError`. */
export const assignorErrors = { none: 0, topics: 1, assignment: 3, shutdown: 4 } as const;

export interface SubscriptionInfo {
  /** 16 bytes in hexadecimal. */
  readonly processId: string;
  /** `host:port`, or empty. */
  readonly endpoint: string;
  readonly offsetSums: ReadonlyMap<string, number>;
  /** Changes with every join, because the coordinator rebalances only if a subscription has changed. */
  readonly uniqueField: number;
  readonly errorCode: number;
  /** A Naru extension; see `ThreadTasks.standby`. */
  readonly standby: readonly string[];
  /** A Naru extension; see `ThreadTasks.incoming`. */
  readonly incoming: readonly string[];
  /** A Naru extension; see `MembershipOptions.merges`. */
  readonly merges?: boolean | undefined;
}

export interface HostPartitions extends Endpoint {
  readonly partitions: readonly TopicPartition[];
}

export interface AssignmentInfo {
  /** The task of each assigned partition. */
  readonly active: readonly string[];
  readonly standby: ReadonlyMap<string, readonly TopicPartition[]>;
  readonly activeByHost: readonly HostPartitions[];
  readonly standbyByHost: readonly HostPartitions[];
  readonly errorCode: number;
  /** The time, on the leader's clock, at which this member requests a probing rebalance. Infinity means never. */
  readonly nextRebalanceMs: number;
  /** A Naru extension; see `ThreadTasks.incoming`. */
  readonly incoming: readonly string[];
  /** A Naru extension that carries the cause of the error, so that every instance can report it. */
  readonly errorMessage: string;
  /** A Naru extension. It is true if the subscriptions of all members have it. */
  readonly merges?: boolean | undefined;
}

export const emptyAssignmentInfo: AssignmentInfo = {
  active: [],
  standby: new Map(),
  activeByHost: [],
  standbyByHost: [],
  errorCode: assignorErrors.none,
  nextRebalanceMs: Number.POSITIVE_INFINITY,
  incoming: [],
  errorMessage: '',
};

export function encodeSubscriptionInfo(info: SubscriptionInfo): Buffer {
  const [noTopologyName, noClientTags] = [-1, 0];
  const out = writer().bytes(Buffer.from(info.processId, 'hex')).text(4, info.endpoint);
  out.list(info.offsetSums, ([id, sum]) => out.taskId(id).long(sum).int(2, noTopologyName));
  out.int(1, info.uniqueField).int(4, info.errorCode).int(4, noClientTags);
  for (const ids of [info.standby, info.incoming]) out.list(ids, (id) => out.taskId(id));
  if (info.merges) out.int(1, 1);
  return out.finish();
}

/** Throws `UserDataError`. */
export function decodeSubscriptionInfo(bytes: Uint8Array | null): SubscriptionInfo {
  const input = reader(bytes);
  const processId = input.bytes(16).toString('hex');
  const endpoint = input.text(4);
  const offsetSums = new Map(input.list(() => unnamed([input.taskId(), input.long()] as const, input.int(2))));
  const [uniqueField, errorCode] = [input.int(1), input.int(4)];
  // Client tags are not used.
  input.list(() => [input.text(4), input.text(4)]);
  return {
    processId,
    endpoint,
    offsetSums,
    uniqueField,
    errorCode,
    standby: ownIds(input),
    incoming: ownIds(input),
    ...mergesOf(input),
  };
}

export function encodeAssignmentInfo(info: AssignmentInfo): Buffer {
  const out = writer();
  const task = (id: string): FieldWriter => out.taskId(id).text(4, '');
  out.list(info.active, task);
  out.list(info.standby, ([id, partitions]) =>
    task(id).list(partitions, ({ topic, partition }) => out.text(2, topic).int(4, partition)),
  );
  const hostLists = [info.activeByHost, info.standbyByHost];
  const topics = new Set(hostLists.flat().flatMap(({ partitions }) => partitions.map(({ topic }) => topic)));
  const indexes = new Map(Array.from(topics, (topic, index) => [topic, index]));
  out.list(indexes, ([topic, index]) => out.int(4, index).text(2, topic));
  for (const hosts of hostLists) {
    out.list(hosts, ({ host, port, partitions }) => {
      out.text(2, host).int(4, port);
      out.list(partitions, ({ topic, partition }) => out.int(4, indexes.get(topic) as number).int(4, partition));
    });
  }
  out.int(4, info.errorCode).long(info.nextRebalanceMs);
  out.list(info.incoming, (id) => out.taskId(id));
  out.text(4, info.errorMessage);
  if (info.merges) out.int(1, 1);
  return out.finish();
}

/** Throws `UserDataError`. */
export function decodeAssignmentInfo(bytes: Uint8Array | null): AssignmentInfo {
  const input = reader(bytes);
  const task = (): string => unnamed(input.taskId(), input.int(4));
  const partitions = (topic: () => string): TopicPartition[] =>
    input.list(() => ({ topic: topic(), partition: input.index() }));
  const active = input.list(task);
  const standby = new Map(input.list(() => [task(), partitions(() => input.text(2))] as const));
  const topics = new Map(input.list(() => [input.index(), input.text(2)] as const));
  const indexedTopic = (): string => {
    const topic = topics.get(input.index());
    if (topic === undefined) throw new UserDataError('a host refers to a topic that is not listed');
    return topic;
  };
  const hosts = (): HostPartitions[] =>
    input.list(() => ({ host: input.text(2), port: input.int(4), partitions: partitions(indexedTopic) }));
  return {
    active,
    standby,
    activeByHost: hosts(),
    standbyByHost: hosts(),
    errorCode: input.int(4),
    nextRebalanceMs: input.long(),
    incoming: ownIds(input),
    errorMessage: input.isAtEnd ? '' : input.text(4),
    ...mergesOf(input),
  };
}

/** Both messages begin with their version and the latest supported one. */
function writer(): FieldWriter {
  return new FieldWriter().int(4, version).int(4, version);
}

function reader(bytes: Uint8Array | null): FieldReader {
  const input = new FieldReader(bytes ?? new Uint8Array());
  const used = input.int(4);
  if (used !== version) throw new UserDataError(`the data has version ${used}, but only ${version} is supported`);
  input.int(4);
  return input;
}

function unnamed<T>(value: T, topologyNameLength: number): T {
  if (topologyNameLength > 0) throw new UserDataError('named topologies are not supported');
  return value;
}

function mergesOf(input: FieldReader): { readonly merges?: boolean } {
  return !input.isAtEnd && input.int(1) === 1 ? { merges: true } : {};
}

function ownIds(input: FieldReader): string[] {
  return input.isAtEnd ? [] : input.list(() => input.taskId());
}
