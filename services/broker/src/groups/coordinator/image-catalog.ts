import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { TopicCatalog } from '../server-assigned/topic-catalog.ts';

export interface ImageCatalogOptions {
  readonly publisher: MetadataPublisher;
  readonly isInternalTopic: (name: string) => boolean;
  /** Whether ACL authorization is enabled. */
  readonly hasAcls: boolean;
}

/** The topics of the metadata image, without those marked for deletion. Patterns match no internal topics. */
export class ImageCatalog implements TopicCatalog {
  version = 0;
  readonly isRestricted: boolean;
  readonly #publisher: MetadataPublisher;
  readonly #isInternal: (name: string) => boolean;
  readonly #unsubscribe: () => void;

  constructor({ publisher, isInternalTopic, hasAcls }: ImageCatalogOptions, onChange: () => void) {
    this.#publisher = publisher;
    this.#isInternal = isInternalTopic;
    this.isRestricted = hasAcls;
    this.#unsubscribe = publisher.subscribe((_, delta) => {
      const isGrown = delta.partitionsChanged.some(({ before }) => before === undefined);
      const changes = [delta.topicsCreated, delta.topicsDeleted, delta.topicsVanished, delta.topicsMarkedForDeletion];
      const hasOtherRights = hasAcls && delta.aclsChanged;
      if (!isGrown && !hasOtherRights && changes.every(({ length }) => length === 0)) return;
      this.version++;
      onChange();
    });
  }

  *names(): Iterable<string> {
    for (const [name, { markedForDeletion }] of this.#publisher.image.topics) {
      if (!markedForDeletion && !this.#isInternal(name)) yield name;
    }
  }

  find(name: string): { readonly id: string; readonly partitions: number } | undefined {
    const topic = this.#publisher.image.topics.get(name);
    if (topic === undefined || topic.markedForDeletion) return undefined;
    return { id: topic.id, partitions: topic.partitions.length };
  }

  nameOf(id: string): string | undefined {
    return this.#publisher.image.topicNames.get(id);
  }

  close(): void {
    this.#unsubscribe();
  }
}
