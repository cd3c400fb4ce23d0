import type { Stat, WatchChange, Znode, Zxid } from '@naru/coordinator-client';
import { unreachable } from '@naru/runtime';
import { patternKey, type ResourceAcls, type ResourcePattern } from './acl.ts';
import { decodeAcls } from './acl-codec.ts';
import { decodeBackupState } from './backup-state.ts';
import { decodeClientQuota } from './client-quota.ts';
import { type ConfigOverrides, emptyImage, type MetadataImage, noConfig, type TopicImage } from './metadata-image.ts';
import type { PartitionState } from './partition-state.ts';
import { decodePartitionState } from './partition-state-codec.ts';
import { decodeRebalance } from './rebalance.ts';
import { assignmentOf, newDraft, stateEntry, type TopicDraft, topicOf, unplacedOf } from './topic-draft.ts';
import { decodeUser, decodeUserSecret, type UserImage } from './user-image.ts';
import {
  decodeAbsence,
  decodeBroker,
  decodeClaimSession,
  decodeClusterId,
  decodeConfig,
  decodeController,
  decodeControllerEpoch,
  decodeDeletedTopic,
  decodeDeleteTopic,
  decodeDirectory,
  decodeLocation,
  decodeTopic,
} from './znode-codecs.ts';
import { ZnodeDecodeError } from './znode-fields.ts';
import { subjectOf, type ZnodeSubject } from './znode-paths.ts';

/** Called for every znode that cannot be decoded. */
export type UndecodableListener = (error: ZnodeDecodeError) => void;

/** Returns the image after all changes of one zxid. */
export function applyChanges(
  image: MetadataImage,
  changes: readonly WatchChange[],
  zxid: Zxid,
  onUndecodable: UndecodableListener,
): MetadataImage {
  const builder = new ImageBuilder(image, image, onUndecodable);
  for (const change of changes) {
    if (change.kind === 'deleted') builder.remove(change.path);
    else builder.put(change.node);
  }
  return builder.build(zxid);
}

/**
 * Returns the image of a snapshot. Values that can no longer be decoded, and objects that did not change, come from
 * `previous`.
 */
export function applySnapshot(
  previous: MetadataImage,
  nodes: readonly Znode[],
  zxid: Zxid,
  onUndecodable: UndecodableListener,
): MetadataImage {
  const builder = new ImageBuilder(emptyImage, previous, onUndecodable);
  for (const node of nodes) builder.put(node);
  return builder.build(zxid);
}

/**
 * Collects changes in drafts and copies each changed map once, at the end, so that a change to a thousand partitions in
 * one zxid creates one new object per topic. A znode that cannot be decoded keeps its value from `previous`, and only a
 * deletion removes the value (row 58).
 */
class ImageBuilder {
  readonly #base: MetadataImage;
  readonly #previous: MetadataImage;
  readonly #onUndecodable: UndecodableListener;
  readonly #drafts = new Map<string, TopicDraft>();
  readonly #users = new Map<string, UserImage | undefined>();
  readonly #acls = new Map<string, ResourceAcls | undefined>();
  readonly #fields: { -readonly [Key in keyof MetadataImage]?: MetadataImage[Key] } = {};

  constructor(base: MetadataImage, previous: MetadataImage, onUndecodable: UndecodableListener) {
    this.#base = base;
    this.#previous = previous;
    this.#onUndecodable = onUndecodable;
  }

  put(node: Znode): void {
    const subject = subjectOf(node.path);
    if (subject.kind === 'other') return;
    try {
      this.#put(subject, node);
    } catch (error) {
      if (!(error instanceof ZnodeDecodeError)) throw error;
      this.#onUndecodable(error);
      this.#keepPrevious(subject);
    }
  }

  #put(subject: ZnodeSubject, { path, data, stat }: Znode): void {
    switch (subject.kind) {
      case 'other':
        return;
      case 'cluster-id':
        this.#fields.clusterId = decodeClusterId(path, data);
        return;
      case 'controller':
        this.#fields.controllerId = decodeController(path, data);
        return;
      case 'user-secret':
        this.#fields.userSecret = decodeUserSecret(path, data);
        return;
      case 'rebalance':
        this.#fields.rebalance = decodeRebalance(path, data);
        return;
      case 'backup':
        this.#fields.backup = decodeBackupState(path, data);
        return;
      case 'controller-epoch':
        this.#fields.controllerEpoch = decodeControllerEpoch(path, data);
        this.#fields.controllerEpochVersion = stat.version;
        return;
      case 'broker':
      case 'broker-directory':
      case 'broker-away':
      case 'broker-location':
        this.#putOfBroker(subject, { path, data, stat });
        return;
      case 'broker-config':
        this.#map('brokerConfigs').set(subject.name, decodeConfig(path, data));
        return;
      case 'resource-config':
        this.#map('resourceConfigs').set(subject.key, decodeConfig(path, data));
        return;
      case 'acls':
        this.#putAcls(subject.pattern, path, data, stat);
        return;
      case 'client-quota':
        this.#map('clientQuotas').set(subject.key, decodeClientQuota(path, data));
        return;
      case 'user':
        this.#users.set(subject.name, decodeUser(path, data));
        return;
      case 'deleted-topic':
        this.#map('deletedTopicIds').set(subject.topicId, { ...decodeDeletedTopic(path, data), zxid: stat.czxid });
        return;
      case 'topic':
        this.#draft(subject.topic).assignment = {
          ...decodeTopic(path, data),
          version: stat.version,
          czxid: stat.czxid,
        };
        return;
      case 'topic-config':
        this.#putTopicConfig(subject.topic, decodeConfig(path, data), stat);
        return;
      case 'delete-topic':
        this.#draft(subject.topic).deletionMark = decodeDeleteTopic(path, data);
        return;
      case 'partition-state':
        this.#putState(subject.topic, subject.partition, decodePartitionState(path, data), stat);
        return;
      default:
        unreachable(subject);
    }
  }

  #putState(topic: string, partition: number, state: PartitionState, { version, mzxid }: Stat): void {
    this.#draft(topic).states.set(partition, { state, version, zxid: mzxid });
  }

  #putTopicConfig(topic: string, config: ConfigOverrides, stat: Stat): void {
    const draft = this.#draft(topic);
    draft.config = config;
    draft.configVersion = stat.version;
  }

  #putOfBroker({ kind, brokerId }: Extract<ZnodeSubject, { brokerId: number }>, { path, data, stat }: Znode): void {
    if (kind === 'broker') this.#putBroker(brokerId, path, data, stat);
    else if (kind === 'broker-away') this.#map('absences').set(brokerId, decodeAbsence(path, data));
    else if (kind === 'broker-location') {
      const claimZxid = decodeClaimSession(path, data) === undefined ? undefined : stat.mzxid;
      this.#map('locations').set(brokerId, { ...decodeLocation(path, data), claimZxid });
    } else this.#map('directories').set(brokerId, { ...decodeDirectory(path, data), since: stat.mzxid });
  }

  #putBroker(brokerId: number, path: string, data: Uint8Array, stat: Stat): void {
    const broker = { id: brokerId, epoch: stat.czxid, version: stat.version, ...decodeBroker(path, data) };
    const old = this.#previous.brokers.get(brokerId);
    const same = old !== undefined && old.epoch === broker.epoch && old.version === broker.version;
    this.#map('brokers').set(brokerId, same ? old : broker);
  }

  #putAcls(pattern: ResourcePattern, path: string, data: Uint8Array, { czxid, version }: Stat): void {
    const key = patternKey(pattern);
    const old = this.#previous.acls.get(key);
    const same = old?.entries !== undefined && old.czxid === czxid && old.version === version;
    this.#acls.set(key, same ? old : { pattern, entries: decodeAcls(path, data), czxid, version });
  }

  remove(path: string): void {
    const subject = subjectOf(path);
    switch (subject.kind) {
      case 'other':
        return;
      case 'cluster-id':
        this.#fields.clusterId = undefined;
        return;
      case 'controller':
        this.#fields.controllerId = emptyImage.controllerId;
        return;
      case 'controller-epoch':
        // The epoch itself is kept, because it must never appear to decrease.
        this.#fields.controllerEpochVersion = -1;
        return;
      case 'broker':
      case 'broker-directory':
      case 'broker-away':
      case 'broker-location':
        this.#map(brokerMaps[subject.kind]).delete(subject.brokerId);
        return;
      case 'broker-config':
        this.#map('brokerConfigs').delete(subject.name);
        return;
      case 'resource-config':
        this.#map('resourceConfigs').delete(subject.key);
        return;
      case 'acls':
        this.#acls.set(patternKey(subject.pattern), undefined);
        return;
      case 'client-quota':
        this.#map('clientQuotas').delete(subject.key);
        return;
      case 'user':
        this.#users.set(subject.name, undefined);
        return;
      case 'user-secret':
        this.#fields.userSecret = undefined;
        return;
      case 'rebalance':
        this.#fields.rebalance = undefined;
        return;
      case 'backup':
        this.#fields.backup = undefined;
        return;
      case 'deleted-topic':
        this.#map('deletedTopicIds').delete(subject.topicId);
        return;
      case 'topic':
        this.#draft(subject.topic).assignment = undefined;
        return;
      case 'topic-config': {
        const draft = this.#draft(subject.topic);
        draft.config = noConfig;
        draft.configVersion = -1;
        return;
      }
      case 'delete-topic':
        this.#draft(subject.topic).deletionMark = undefined;
        return;
      case 'partition-state':
        this.#draft(subject.topic).states.set(subject.partition, undefined);
        return;
      default:
        unreachable(subject);
    }
  }

  /**
   * Changes are applied to an image that still has the old value. A snapshot starts from an empty image, so the value
   * must be copied.
   */
  #keepPrevious(subject: ZnodeSubject): void {
    const previous = this.#previous;
    if (subject.kind === 'acls') {
      const key = patternKey(subject.pattern);
      const unreadable = { pattern: subject.pattern, entries: undefined, czxid: 0, version: 0 };
      this.#acls.set(key, previous.acls.get(key) ?? unreadable);
      return;
    }
    if (this.#base === previous) return;
    switch (subject.kind) {
      case 'other':
        return;
      case 'cluster-id':
        this.#fields.clusterId = previous.clusterId;
        return;
      case 'controller':
        this.#fields.controllerId = previous.controllerId;
        return;
      case 'controller-epoch':
        this.#fields.controllerEpoch = previous.controllerEpoch;
        this.#fields.controllerEpochVersion = previous.controllerEpochVersion;
        return;
      case 'broker':
      case 'broker-directory':
      case 'broker-away':
      case 'broker-location':
        keep<number, unknown>(
          this.#map(brokerMaps[subject.kind]),
          previous[brokerMaps[subject.kind]],
          subject.brokerId,
        );
        return;
      case 'broker-config':
        keep(this.#map('brokerConfigs'), previous.brokerConfigs, subject.name);
        return;
      case 'resource-config':
        keep(this.#map('resourceConfigs'), previous.resourceConfigs, subject.key);
        return;
      case 'client-quota':
        keep(this.#map('clientQuotas'), previous.clientQuotas, subject.key);
        return;
      case 'user':
        keep(this.#users, previous.users, subject.name);
        return;
      case 'user-secret':
        this.#fields.userSecret = previous.userSecret;
        return;
      case 'rebalance':
        this.#fields.rebalance = previous.rebalance;
        return;
      case 'backup':
        this.#fields.backup = previous.backup;
        return;
      case 'deleted-topic':
        // The existence of the znode proves the deletion. Its content is only a name.
        this.#map('deletedTopicIds').set(
          subject.topicId,
          previous.deletedTopicIds.get(subject.topicId) ?? { name: '', requestId: undefined, zxid: 0 },
        );
        return;
      case 'topic':
      case 'topic-config':
      case 'delete-topic':
      case 'partition-state':
        this.#keepPreviousTopic(subject);
        return;
      default:
        unreachable(subject);
    }
  }

  #keepPreviousTopic(subject: Extract<ZnodeSubject, { topic: string }>): void {
    const old = this.#previous.topics.get(subject.topic);
    const unplaced = this.#previous.unplaced.get(subject.topic);
    const draft = this.#draft(subject.topic);
    switch (subject.kind) {
      case 'topic':
        draft.assignment = old === undefined ? undefined : assignmentOf(old);
        return;
      case 'delete-topic':
        draft.deletionMark = (old ?? unplaced)?.deletionMark;
        return;
      case 'partition-state':
        draft.states.set(
          subject.partition,
          stateEntry(old, subject.partition) ?? unplaced?.states.get(subject.partition),
        );
        return;
      case 'topic-config':
        draft.config = (old ?? unplaced)?.config ?? noConfig;
        draft.configVersion = (old ?? unplaced)?.configVersion ?? -1;
        return;
    }
  }

  build(zxid: Zxid): MetadataImage {
    const topics = new Map<string, TopicImage | undefined>();
    for (const [name, draft] of this.#drafts) topics.set(name, this.#place(name, draft));
    const [acls, users] = [this.#base.acls.with(this.#acls), this.#base.users.with(this.#users)];
    return { ...this.#base, ...this.#fields, topics: this.#base.topics.with(topics), acls, users, zxid };
  }

  #place(name: string, draft: TopicDraft): TopicImage | undefined {
    const { base } = draft;
    const next = topicOf(name, draft, this.#previous.topics.get(name));
    if (base?.id !== next?.id) {
      if (base !== undefined) this.#map('topicNames').delete(base.id);
      if (next !== undefined) this.#map('topicNames').set(next.id, name);
    }
    const rest = unplacedOf(draft, next);
    if (rest !== undefined) this.#map('unplaced').set(name, rest);
    else if (draft.unplaced !== undefined) this.#map('unplaced').delete(name);
    return next;
  }

  #draft(topic: string): TopicDraft {
    let draft = this.#drafts.get(topic);
    if (draft === undefined) {
      draft = newDraft(this.#base.topics.get(topic), this.#base.unplaced.get(topic));
      this.#drafts.set(topic, draft);
    }
    return draft;
  }

  /** The map of the new image, which is copied on the first change. */
  #map<Name extends MapField>(name: Name): Map<KeyOf<Name>, ValueOf<Name>> {
    const existing = this.#fields[name];
    if (existing !== undefined) return existing as unknown as Map<KeyOf<Name>, ValueOf<Name>>;
    const copy = new Map<unknown, unknown>(this.#base[name] as ReadonlyMap<unknown, unknown>);
    (this.#fields as Record<string, unknown>)[name] = copy;
    return copy as Map<KeyOf<Name>, ValueOf<Name>>;
  }
}

const brokerMaps = {
  broker: 'brokers',
  'broker-directory': 'directories',
  'broker-away': 'absences',
  'broker-location': 'locations',
} as const;

type MapField =
  | 'brokers'
  | 'directories'
  | 'absences'
  | 'locations'
  | 'topicNames'
  | 'deletedTopicIds'
  | 'brokerConfigs'
  | 'resourceConfigs'
  | 'clientQuotas'
  | 'unplaced';
type KeyOf<Name extends MapField> = MetadataImage[Name] extends ReadonlyMap<infer Key, unknown> ? Key : never;
type ValueOf<Name extends MapField> = MetadataImage[Name] extends ReadonlyMap<infer _Key, infer Value> ? Value : never;

function keep<Key, Value>(map: Map<Key, Value>, previous: ReadonlyMap<Key, Value>, key: Key): void {
  const old = previous.get(key);
  if (old !== undefined) map.set(key, old);
}
