import { type BackupState, decodeBackupState, encodeBackupState } from '../metadata/backup-state.ts';
import type { ConfigOverrides, MetadataImage, TopicImage } from '../metadata/metadata-image.ts';
import { assignmentOf } from '../metadata/topic-draft.ts';
import {
  decodeConfig,
  decodeTopic,
  encodeConfig,
  encodeTopic,
  type TopicAssignment,
} from '../metadata/znode-codecs.ts';
import { encodeJson, ZnodeFields } from '../metadata/znode-fields.ts';

/** The metadata that determines which records brokers keep, at one zxid. It contains no secrets. */
export interface Catalog {
  readonly zxid: number;
  /** The brokers that are registered or have replicas. */
  readonly brokers: readonly number[];
  /** The settings of the whole cluster that topics inherit, such as their retention. */
  readonly defaults: ConfigOverrides;
  /** The same settings of single brokers, by broker id. Undefined in a catalog of release 0.3.0. */
  readonly brokerDefaults?: ReadonlyMap<string, ConfigOverrides> | undefined;
  readonly topics: ReadonlyMap<string, CatalogTopic>;
  /** Locates the remote records of tiered topics. */
  readonly backup?: BackupState | undefined;
}

export interface CatalogTopic {
  readonly assignment: TopicAssignment;
  readonly config: ConfigOverrides;
}

const ofImages = new WeakMap<TopicImage, CatalogTopic>();
const encoded = new WeakMap<CatalogTopic, string>();

export const clusterDefaults = '<default>';

export function isInherited(setting: string): boolean {
  return /^(?:log\.|min\.insync\.replicas$|unclean\.leader\.election\.enable$)/.test(setting);
}

/** Converts and encodes a topic in advance, so that a later catalog costs little for it unless it has changed. */
export function prepareTopic(topic: TopicImage): void {
  linesOf(topicOf(topic));
}

function topicOf(image: TopicImage): CatalogTopic {
  const topic = ofImages.get(image) ?? { assignment: assignmentOf(image), config: image.config };
  ofImages.set(image, topic);
  return topic;
}

function linesOf(topic: CatalogTopic): string {
  const lines =
    encoded.get(topic) ??
    [encodeTopic(topic.assignment), encodeConfig(topic.config)].map((line) => Buffer.from(line)).join('\n');
  encoded.set(topic, lines);
  return lines;
}

export function catalogOf(image: MetadataImage): Catalog {
  const brokers = new Set(
    [...image.directories.keys()].filter((id) => image.brokers.has(id) || !image.absences.has(id)),
  );
  const topics = new Map<string, CatalogTopic>();
  for (const topic of image.topics.values()) {
    topics.set(topic.name, topicOf(topic));
    for (const { replicas } of topic.partitions) for (const id of replicas) brokers.add(id);
  }
  const inheritedOf = (key: string): ConfigOverrides =>
    new Map([...(image.brokerConfigs.get(key) ?? [])].filter(([name]) => isInherited(name)));
  const configured = [...image.brokerConfigs.keys()].filter((key) => key !== clusterDefaults);
  const brokerDefaults = new Map(configured.map((id) => [id, inheritedOf(id)]));
  const { zxid, backup } = image;
  return { zxid, brokers: [...brokers], defaults: inheritedOf(clusterDefaults), brokerDefaults, topics, backup };
}

/** Lines of JSON: a header, the defaults, the two znodes of each topic, the defaults of brokers, and `/backup`. */
function encodeCatalog({ zxid, brokers, defaults, brokerDefaults, topics, backup }: Catalog): Uint8Array[] {
  return [
    encodeJson({
      version: 1,
      zxid,
      brokers,
      topics: [...topics.keys()],
      configured: brokerDefaults && [...brokerDefaults.keys()],
      has_backup: backup && true,
    }),
    encodeConfig(defaults),
    // One text for all topics would be another copy of their settings in the heap.
    ...Array.from(topics.values(), (topic) => Buffer.from(linesOf(topic))),
    ...[...(brokerDefaults?.values() ?? [])].map(encodeConfig),
    ...(backup === undefined ? [] : [encodeBackupState(backup)]),
  ];
}

/** Throws `ZnodeDecodeError`. */
function decodeCatalog(source: string, lines: readonly Uint8Array[]): Catalog {
  const line = (index: number): Uint8Array => lines[index] ?? new Uint8Array();
  const header = ZnodeFields.parse(source, line(0));
  header.version(1);
  const topicAt = (index: number): CatalogTopic => ({
    assignment: decodeTopic(source, line(2 + 2 * index)),
    config: decodeConfig(source, line(3 + 2 * index)),
  });
  const topicsEnd = 2 + 2 * header.texts('topics').length;
  return {
    zxid: header.integer('zxid', 0, Number.MAX_SAFE_INTEGER),
    brokers: header.integers('brokers'),
    defaults: decodeConfig(source, line(1)),
    brokerDefaults: header.has('configured')
      ? new Map(header.texts('configured').map((id, index) => [id, decodeConfig(source, line(topicsEnd + index))]))
      : undefined,
    topics: new Map(header.texts('topics').map((name, index) => [name, topicAt(index)])),
    backup: header.flag('has_backup')
      ? decodeBackupState(source, line(topicsEnd + header.texts('configured').length))
      : undefined,
  };
}

/** Encodes a line with `header`, followed by the catalog. */
export function withCatalog(header: object, catalog: Catalog): Buffer {
  const newline = Buffer.from('\n');
  return Buffer.concat(
    [encodeJson({ version: 1, ...header }), ...encodeCatalog(catalog)].flatMap((line) => [line, newline]),
  );
}

/** Reverses `withCatalog`. Throws `ZnodeDecodeError`. */
export function splitCatalog(source: string, bytes: Uint8Array): { header: ZnodeFields; catalog: Catalog } {
  const [first = new Uint8Array(), ...lines] = Buffer.from(bytes)
    .toString()
    .split('\n')
    .map((line) => Buffer.from(line));
  const header = ZnodeFields.parse(source, first);
  header.version(1);
  return { header, catalog: decodeCatalog(source, lines) };
}
