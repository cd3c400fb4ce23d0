import type { Stat, WatchChange, WriteOperation } from '@naru/coordinator-client';
import { applyChanges } from '../../metadata/metadata-builder.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { subjectOf, type ZnodeSubject } from '../../metadata/znode-paths.ts';

type Multi = readonly WriteOperation[];

/** Each broker applies a multi in one turn of its event loop. A single change may exceed these limits. */
const operationsMax = 500;
const bytesMax = 1_000_000;

/** The znodes on whose zxids and versions only the decisions about the same topic, user or other entity depend. */
const independentKinds: ReadonlySet<ZnodeSubject['kind']> = new Set([
  'topic',
  'topic-config',
  'delete-topic',
  'deleted-topic',
  'partition-state',
  'user',
  'user-secret',
  'client-quota',
  'resource-config',
  'other',
]);

/**
 * Changes of different entities that share one multi. Each is decided on an image that includes the earlier ones, so it
 * has the result that it would have if they had been written first.
 */
export class ChangeGroup {
  #image: MetadataImage;
  /** The operations that the image does not include yet. */
  #unapplied: Multi = [];
  #multis: readonly Multi[] = [];
  #bytes = 0;
  #isOpen = true;
  readonly #entities = new Set<string>();

  constructor(image: MetadataImage) {
    this.#image = image;
  }

  /** The metadata after the changes so far. The zxids and versions of the changed znodes are not the real ones. */
  get image(): MetadataImage {
    if (this.#unapplied.length === 0) return this.#image;
    const zxid = this.#image.zxid + 1;
    const changes = this.#unapplied.flatMap((operation) => changeOf(operation, zxid));
    this.#unapplied = [];
    this.#image = applyChanges(this.#image, changes, zxid, (error) => {
      throw error;
    });
    return this.#image;
  }

  get multis(): readonly Multi[] {
    return this.#multis;
  }

  /** Whether a further change may be decided on the image. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /**
   * Returns false if the change must be decided again after the group has been written. The first one is always
   * accepted. Each multi begins with the check of the controller epoch.
   */
  add(multis: readonly Multi[]): boolean {
    const [[operations], [earlier]] = [multis, this.#multis];
    if (operations === undefined) return true;
    const subjects = operations.flatMap(({ kind, path }) => (kind === 'check' ? [] : { path, ...subjectOf(path) }));
    const entities = subjects.map((subject) => ('topic' in subject ? subject.topic : subject.path));
    const bytes = operations.reduce((sum, one) => sum + one.path.length + ('data' in one ? one.data.length : 0), 0);
    this.#isOpen =
      multis.length === 1 &&
      (earlier?.length ?? 0) + operations.length <= operationsMax &&
      this.#bytes + bytes <= bytesMax &&
      subjects.every(({ kind }) => independentKinds.has(kind)) &&
      !entities.some((entity) => this.#entities.has(entity));
    if (earlier !== undefined && !this.#isOpen) return false;
    this.#multis = earlier === undefined ? multis : [[...earlier, ...operations.slice(1)]];
    this.#unapplied = [...this.#unapplied, ...operations];
    this.#bytes += bytes;
    for (const entity of entities) this.#entities.add(entity);
    return true;
  }
}

function changeOf(operation: WriteOperation, zxid: number): WatchChange[] {
  const { kind, path } = operation;
  if (kind === 'check') return [];
  if (kind === 'delete') return [{ kind: 'deleted', path }];
  const { data } = operation;
  const version = kind === 'create' ? 0 : (operation.version ?? 0) + 1;
  const stat: Stat = { ...unknownStat, czxid: zxid, mzxid: zxid, pzxid: zxid, version, dataLength: data.length };
  return [{ kind: kind === 'create' ? 'created' : 'changed', node: { path, data, stat } }];
}

const unknownStat = { cversion: 0, ephemeralOwner: '', numChildren: 0, ctimeMs: 0, mtimeMs: 0 };
