import { type Endpoint, formatEndpointUri, parseEndpointUri, securityProtocols } from './endpoint.ts';
import { decodeFeatures, type FeatureLevels } from './features.ts';
import { decodeImpairments, encodeImpairments, type Impairments } from './impairments.ts';
import { decodeLogEnds, encodeLogEnds, type LogEnds } from './log-ends.ts';
import type { EpochRange } from './partition-state.ts';
import { decodeReplicaList, encodeReplicaList } from './replica-list.ts';
import { decodeSlowReports, encodeSlowReports, type SlowReport } from './slow-reports.ts';
import { encodeJson, textLengthMax, ZnodeDecodeError, ZnodeFields } from './znode-fields.ts';

/** `/brokers/locations/N`: the part of a broker's last registration that remains while the broker is down. */
export interface BrokerLocation {
  /** Its advertised addresses, by listener. */
  readonly endpoints: readonly Endpoint[];
  readonly rack: string | undefined;
  /** `log.cleanup.policy` of its properties file. Only `/brokers/locations/N` has it, from release 0.10.0 on. */
  readonly cleanupPolicy?: readonly string[] | undefined;
}

/** `/brokers/ids/N`: the registration of a broker; exists as long as its session. */
export interface BrokerRegistration extends BrokerLocation {
  /** `host.id`. */
  readonly hostId?: string | undefined;
  /** Identifies the data rather than the machine. A broker that has lost all its data directories receives a new id. */
  readonly directoryId: string;
  /** Damaged replicas on this broker, by `replicaKey`, with their intact parts (row 57). */
  readonly damaged: DamagedReplicas;
  /**
   * The broker is in a controlled shutdown. It is not added to any ISR, and the controller elects it only when there is
   * no other candidate.
   */
  readonly stopping: boolean;
  /**
   * The broker is in maintenance mode: the controller elects it only when there is no other candidate. It stays in the
   * ISRs.
   */
  readonly inMaintenance?: boolean | undefined;
  /** Faults of the broker's disk and links; undefined without any. */
  readonly impairments?: Impairments | undefined;
  /** The brokers that this broker finds much slower than their peers. It may be one of them. */
  readonly slowReports?: readonly SlowReport[] | undefined;
  /** A restart was announced, so the slow brokers are needed in the ISRs. */
  readonly restartsSoon?: boolean | undefined;
  /** The features that the broker's release supports. */
  readonly features: FeatureLevels;
  /**
   * The log end offsets for elections that compare logs (row 66), as of the registration or of `logEndsZxid`.
   * Undefined if the offsets do not fit into the znode.
   */
  readonly logEnds?: LogEnds | undefined;
  /** The zxid of the broker's metadata when it last renewed `logEnds`. */
  readonly logEndsZxid?: number | undefined;
  /** The broker epoch since which only this process has registered, if its session has expired since. */
  readonly firstEpoch?: number | undefined;
  /** The broker epochs that this process had before another process registered with its broker id. */
  readonly formerEpochs?: readonly EpochRange[] | undefined;
  readonly refusals?: TruncationRefusals | undefined;
  /** The broker has waited `recovery.wait.max.ms` for the missing replicas of its partitions. */
  readonly hasWaited?: boolean | undefined;
  /** A data directory does not distinguish names that differ only in case. */
  readonly ignoresCase?: boolean | undefined;
}

/**
 * The replicas that refuse to truncate records that their leader lacks (row 67), by `replicaKey`, with the version of
 * the partition state in which they refuse.
 */
export type TruncationRefusals = ReadonlyMap<string, number>;

export type DamagedReplicas = ReadonlyMap<string, DamagedReplica>;

/** The intact part of a damaged log. */
export interface DamagedReplica {
  readonly endOffset: number;
  /** The leader epoch of the last intact batch, or -1 if there is none. */
  readonly leaderEpoch: number;
  /** The damage may consist only of unsynced writes, in which case all acknowledged records precede it. */
  readonly beyondRecoveryPoint: boolean;
  /** The data directory is offline, so the replica cannot lead even after an unclean election. */
  readonly isOffline?: boolean;
}

const brokerVersion = 6;
/** The coordinators' limit for the data of a znode. */
const znodeBytesMax = 1_048_576;
/**
 * The maximum number of damaged replicas, and of truncation refusals, that a registration lists. The remaining replicas
 * are listed as these are resolved. Until then, their log end offsets rank below intact logs, and their broker does not
 * let them lead.
 */
const listedReplicasMax = 2_000;

/** The key of a replica in `damaged`. */
export function replicaKey(topicId: string, partition: number): string {
  return `${topicId}:${partition}`;
}

export function encodeBroker(broker: BrokerRegistration): Uint8Array {
  const offline = [...broker.damaged].filter(([, { isOffline }]) => isOffline).map(([key]) => key);
  const fields = {
    version: brokerVersion,
    ...locationFields(broker),
    host_id: broker.hostId,
    directory_id: broker.directoryId,
    damaged: encodeDamaged(broker.damaged),
    // Complete, unlike `damaged`, which also lists these replicas.
    offline: offline.length === 0 ? undefined : encodeReplicaList(offline),
    stopping: broker.stopping,
    maintenance: broker.inMaintenance || undefined,
    impairments: encodeImpairments(broker.impairments),
    slow: encodeSlowReports(broker.slowReports),
    restarts_soon: broker.restartsSoon || undefined,
    features: broker.features,
    log_ends: broker.logEnds && encodeLogEnds(broker.logEnds),
    log_ends_zxid: broker.logEndsZxid,
    first_epoch: broker.firstEpoch,
    former_epochs: broker.formerEpochs?.map(([first, last]) => ({ first, last })),
    ignores_case: broker.ignoresCase || undefined,
    waited: broker.hasWaited || undefined,
    refusals: broker.refusals?.size ? Object.fromEntries([...broker.refusals].slice(0, listedReplicasMax)) : undefined,
  };
  // Drops the log end offsets if they do not fit, because a broker that cannot register serves nothing.
  const data = encodeJson(fields);
  return data.length > znodeBytesMax ? encodeJson({ ...fields, log_ends: undefined }) : data;
}

export function decodeBroker(path: string, data: Uint8Array): BrokerRegistration {
  const fields = ZnodeFields.parse(path, data);
  fields.version(brokerVersion);
  return {
    endpoints: endpointsIn(fields),
    rack: fields.optionalText('rack'),
    ...(fields.has('host_id') && { hostId: fields.text('host_id') }),
    directoryId: fields.text('directory_id'),
    damaged: new Map([...decodeDamaged(fields.object('damaged')), ...decodeOffline(fields)]),
    stopping: fields.flag('stopping'),
    inMaintenance: fields.flag('maintenance') || undefined,
    impairments: decodeImpairments(fields),
    ...(fields.has('slow') && { slowReports: decodeSlowReports(fields) }),
    ...(fields.flag('restarts_soon') && { restartsSoon: true }),
    features: decodeFeatures(fields),
    ...(fields.has('log_ends') && { logEnds: decodeLogEnds(fields.object('log_ends')) }),
    ...(fields.has('log_ends_zxid') && { logEndsZxid: fields.integer('log_ends_zxid', 0, Number.MAX_SAFE_INTEGER) }),
    ...(fields.has('first_epoch') && { firstEpoch: fields.integer('first_epoch', 0, Number.MAX_SAFE_INTEGER) }),
    ...(fields.has('former_epochs') && { formerEpochs: fields.objects('former_epochs').map(decodeEpochRange) }),
    ...(fields.flag('ignores_case') && { ignoresCase: true }),
    ...(fields.flag('waited') && { hasWaited: true }),
    ...(fields.has('refusals') && { refusals: decodeRefusals(fields.object('refusals')) }),
  };
}

function decodeEpochRange(fields: ZnodeFields): EpochRange {
  return [fields.integer('first', 0, Number.MAX_SAFE_INTEGER), fields.integer('last', 0, Number.MAX_SAFE_INTEGER)];
}

function decodeOffline(registration: ZnodeFields): DamagedReplicas {
  const offline: DamagedReplica = { endOffset: 0, leaderEpoch: -1, beyondRecoveryPoint: false, isOffline: true };
  const keys = registration.has('offline') ? decodeReplicaList(registration.object('offline')) : [];
  return new Map(keys.map((key) => [key, offline]));
}

function decodeRefusals(fields: ZnodeFields): TruncationRefusals {
  return new Map(fields.names().map((key) => [key, fields.integer(key)]));
}

export function encodeLocation(location: BrokerLocation, sessionId?: string): Uint8Array {
  return encodeJson({
    version: 1,
    ...locationFields(location),
    cleanup_policy: location.cleanupPolicy,
    session: sessionId,
  });
}

/** The session that has written a location. Releases before 0.9.0 name none. */
export function decodeClaimSession(path: string, data: Uint8Array): string | undefined {
  return ZnodeFields.parse(path, data).optionalText('session');
}

export function decodeLocation(path: string, data: Uint8Array): BrokerLocation {
  const fields = ZnodeFields.parse(path, data);
  return {
    endpoints: endpointsIn(fields),
    rack: fields.optionalText('rack'),
    ...(fields.has('cleanup_policy') && { cleanupPolicy: fields.texts('cleanup_policy') }),
  };
}

function locationFields({ endpoints, rack }: BrokerLocation): Record<string, unknown> {
  return {
    endpoints: endpoints.map(formatEndpointUri),
    listener_security_protocol_map: Object.fromEntries(endpoints.map(({ listener, protocol }) => [listener, protocol])),
    rack: rack ?? null,
  };
}

function endpointsIn(fields: ZnodeFields): readonly Endpoint[] {
  const protocols = fields.object('listener_security_protocol_map');
  return fields.texts('endpoints').map((uri) => {
    const endpoint = parseEndpointUri(uri) ?? fields.fail('an endpoint is not NAME://host:port');
    const named = protocols.text(endpoint.listener);
    const protocol = securityProtocols.find((known) => known === named) ?? fields.fail('an unknown security protocol');
    return { ...endpoint, protocol };
  });
}

function encodeDamaged(damaged: DamagedReplicas): Record<string, unknown> {
  return Object.fromEntries(
    [...damaged].slice(0, listedReplicasMax).map(([key, { endOffset, leaderEpoch, beyondRecoveryPoint }]) => {
      return [key, { end_offset: endOffset, leader_epoch: leaderEpoch, beyond_recovery_point: beyondRecoveryPoint }];
    }),
  );
}

function decodeDamaged(fields: ZnodeFields): DamagedReplicas {
  return new Map(
    fields.names().map((key) => {
      const each = fields.object(key);
      const endOffset = each.integer('end_offset', 0, Number.MAX_SAFE_INTEGER);
      const leaderEpoch = each.integer('leader_epoch', -1);
      return [key, { endOffset, leaderEpoch, beyondRecoveryPoint: each.flag('beyond_recovery_point') }];
    }),
  );
}

/** `/brokers/directories/N`: written when a broker registers with another data directory than before. */
export interface DirectoryRecord {
  readonly directoryId: string;
  /** The features of the release that first used the directory. */
  readonly features: FeatureLevels;
  /** The directories that this broker id had directly before, oldest first, with the first broker epoch of each. */
  readonly former?: readonly { readonly directoryId: string; readonly since: number }[] | undefined;
}

export function encodeDirectory({ directoryId, features, former }: DirectoryRecord): Uint8Array {
  return encodeJson({
    version: 1,
    directory_id: directoryId,
    features,
    former: former?.map((each) => ({ directory_id: each.directoryId, since: each.since })),
  });
}

export function decodeDirectory(path: string, data: Uint8Array): DirectoryRecord {
  const fields = ZnodeFields.parse(path, data);
  const former = fields.has('former') && fields.objects('former');
  return {
    directoryId: fields.text('directory_id'),
    features: decodeFeatures(fields),
    ...(former && {
      former: former.map((each) => ({
        directoryId: each.text('directory_id'),
        since: each.integer('since', 0, Number.MAX_SAFE_INTEGER),
      })),
    }),
  };
}

/** `/brokers/away/N`: a broker that was registered before and is not registered now. */
export interface BrokerAbsence {
  /** The wall-clock time in milliseconds at which the controller noticed the absence. */
  readonly sinceMs: number;
  /** An operator declared that the broker will not return. */
  readonly unregistered: boolean;
}

export function encodeAbsence({ sinceMs, unregistered }: BrokerAbsence): Uint8Array {
  return encodeJson({ version: 1, since_ms: Math.floor(sinceMs), unregistered });
}

export function decodeAbsence(path: string, data: Uint8Array): BrokerAbsence {
  const fields = ZnodeFields.parse(path, data);
  return { sinceMs: fields.integer('since_ms', 0, Number.MAX_SAFE_INTEGER), unregistered: fields.flag('unregistered') };
}

/** `/brokers/topics/T`: topic id and assignment. */
export interface TopicAssignment {
  readonly topicId: string;
  /** Replicas by partition number. The first one is the preferred leader. */
  readonly replicas: readonly (readonly number[])[];
  /** Replicas that a reassignment adds, by partition. */
  readonly adding: ReadonlyMap<number, readonly number[]>;
  readonly removing: ReadonlyMap<number, readonly number[]>;
  /** The id of the request that last added partitions, so that a retry is recognized. */
  readonly grownBy?: string | undefined;
  /** An operator chose the replicas, so the controller does not add replicas automatically. */
  readonly placedByOperator?: boolean | undefined;
  /** Nobody stated a replication factor and there were too few brokers, so the controller adds replicas later. */
  readonly hasDefaultFactor?: boolean | undefined;
}

const topicVersion = 3;

/** Kafka's notation of a UUID (KIP-516). */
export function isTopicId(text: string): boolean {
  return /^[A-Za-z0-9_-]{22}$/.test(text);
}

export function encodeTopic(topic: TopicAssignment): Uint8Array {
  return encodeJson({
    version: topicVersion,
    topic_id: topic.topicId,
    partitions: Object.fromEntries(topic.replicas.entries()),
    adding_replicas: Object.fromEntries(topic.adding),
    removing_replicas: Object.fromEntries(topic.removing),
    grown_by: topic.grownBy,
    placed_by_operator: topic.placedByOperator || undefined,
    default_factor: topic.hasDefaultFactor || undefined,
  });
}

export function decodeTopic(path: string, data: Uint8Array): TopicAssignment {
  const fields = ZnodeFields.parse(path, data);
  fields.version(topicVersion);
  const topicId = fields.text('topic_id');
  if (!isTopicId(topicId)) fields.fail('topic_id is not 22 characters of base64url');
  const partitions = fields.object('partitions');
  const count = partitions.names().length;
  if (count === 0) fields.fail('partitions is empty');
  const replicas: (readonly number[])[] = [];
  for (let partition = 0; partition < count; partition++) {
    const list = partitions.integers(String(partition));
    if (list.length === 0 || new Set(list).size !== list.length) {
      fields.fail(`partition ${partition} has no replicas or a duplicate one`);
    }
    replicas.push(list);
  }
  return {
    topicId,
    replicas,
    adding: replicasByPartition(fields, 'adding_replicas', count),
    removing: replicasByPartition(fields, 'removing_replicas', count),
    grownBy: fields.optionalText('grown_by'),
    placedByOperator: fields.flag('placed_by_operator') || undefined,
    hasDefaultFactor: fields.flag('default_factor') || undefined,
  };
}

function replicasByPartition(
  fields: ZnodeFields,
  name: string,
  partitionCount: number,
): ReadonlyMap<number, readonly number[]> {
  const result = new Map<number, readonly number[]>();
  if (!fields.has(name)) return result;
  const object = fields.object(name);
  for (const key of object.names()) {
    const partition = Number(key);
    if (String(partition) !== key || !Number.isInteger(partition) || partition < 0 || partition >= partitionCount) {
      fields.fail(`${name} contains partition ${key}, which does not exist`);
    }
    result.set(partition, object.integers(key));
  }
  return result;
}

/**
 * `/config/topics/T` and `/config/brokers/N`: overrides by name, with values in Kafka's format. Earlier releases
 * support numbers only up to 2^53 − 1, and would replace a larger number with their default, which may be a shorter
 * retention. `config` therefore holds the largest number that they support, and `as_written` holds the original value.
 */
export function encodeConfig(config: ReadonlyMap<string, string>): Uint8Array {
  const texts = [...config].filter(([, value]) => value.length <= textLengthMax);
  const long = [...config].filter(([, value]) => value.length > textLengthMax);
  const beyond = texts.filter(([, value]) => isBeyondSafe(value));
  return encodeJson({
    version: 1,
    config: { ...Object.fromEntries(texts), ...Object.fromEntries(beyond.map(([name]) => [name, safeText])) },
    ...(beyond.length > 0 && { as_written: Object.fromEntries(beyond) }),
    ...(long.length > 0 && { long: Object.fromEntries(long.map(([name, value]) => [name, piecesOf(value)])) }),
  });
}

/**
 * The maximum length of a config value. It allows for the throttled replicas of a large topic during a reassignment.
 */
export const configValueLengthMax = 64 * textLengthMax;

/** Strings in a znode have a maximum length, so a longer value is split. Earlier releases ignore split values. */
function piecesOf(value: string): readonly string[] {
  const count = Math.ceil(value.length / textLengthMax);
  return Array.from({ length: count }, (_, i) => value.slice(i * textLengthMax, (i + 1) * textLengthMax));
}

const safeText = String(Number.MAX_SAFE_INTEGER);

function isBeyondSafe(value: string): boolean {
  return /^\s*\+?\d{16,}\s*$/.test(value) && BigInt(value.trim().replace('+', '')) > Number.MAX_SAFE_INTEGER;
}

export function decodeConfig(path: string, data: Uint8Array): ReadonlyMap<string, string> {
  const fields = ZnodeFields.parse(path, data);
  fields.version(1);
  const config = fields.object('config');
  const written = fields.has('as_written') ? fields.object('as_written') : undefined;
  const long = fields.has('long') ? fields.object('long') : undefined;
  return new Map([
    ...config.names().map((name): [string, string] => {
      const value = config.text(name);
      return [name, value === safeText && written?.has(name) ? written.text(name) : value];
    }),
    ...(long?.names() ?? []).map((name): [string, string] => [name, long?.texts(name).join('') ?? '']),
  ]);
}

/** `/controller`: the broker that is the controller. */
export function encodeController(brokerId: number, sinceMs: number): Uint8Array {
  return encodeJson({ version: 2, brokerid: brokerId, timestamp: String(Math.floor(sinceMs)) });
}

export function decodeController(path: string, data: Uint8Array): number {
  return ZnodeFields.parse(path, data).integer('brokerid');
}

export function encodeControllerEpoch(epoch: number): Uint8Array {
  return Buffer.from(String(epoch), 'utf8');
}

export function decodeControllerEpoch(path: string, data: Uint8Array): number {
  const text = Buffer.from(data).toString('latin1');
  const epoch = Number(text);
  if (!/^[0-9]{1,10}$/.test(text) || epoch > 0x7fff_ffff) throw new ZnodeDecodeError(path, 'not a decimal epoch');
  return epoch;
}

export function encodeClusterId(id: string): Uint8Array {
  return encodeJson({ version: 1, id });
}

/** Releases 0.5.0 to 0.9.1 store version 2, with the same fields, while a topic is tiered. */
export function decodeClusterId(path: string, data: Uint8Array): string {
  const fields = ZnodeFields.parse(path, data);
  if (fields.integer('version') !== 1) fields.version(2);
  const id = fields.text('id');
  return id === '' ? fields.fail('id is empty') : id;
}

/**
 * `/admin/delete_topics/T`: contains the id of the topic to delete, so that it does not apply to a new topic with the
 * same name (row 18).
 */
export function encodeDeleteTopic(topicId: string, requestId?: string): Uint8Array {
  return encodeJson({ version: 1, topic_id: topicId, request_id: requestId });
}

export function decodeDeleteTopic(path: string, data: Uint8Array): DeletionMark {
  const fields = ZnodeFields.parse(path, data);
  return { topicId: fields.text('topic_id'), requestId: fields.optionalText('request_id') };
}

export interface DeletionMark {
  readonly topicId: string;
  /** The id of the request, so that a retry is recognized. */
  readonly requestId: string | undefined;
}

/**
 * `/admin/deleted_topics/ID`: the proof of a deletion, committed together with it. No broker deletes a log without it
 * (row 58).
 */
export function encodeDeletedTopic(name: string, requestId?: string, lastEpoch?: number): Uint8Array {
  return encodeJson({ version: 1, name, request_id: requestId, last_epoch: lastEpoch });
}

export function decodeDeletedTopic(path: string, data: Uint8Array): DeletedTopic {
  const fields = ZnodeFields.parse(path, data);
  return {
    name: fields.text('name'),
    requestId: fields.optionalText('request_id'),
    ...(fields.has('last_epoch') && { lastEpoch: fields.integer('last_epoch') }),
  };
}

export interface DeletedTopic {
  readonly name: string;
  /** The highest leader epoch of its partitions. Earlier releases do not record it. */
  readonly lastEpoch?: number;
  /** See `DeletionMark`. */
  readonly requestId: string | undefined;
}
