/** The topics that a member is currently authorized to describe. */
export interface TopicView {
  /** Equal for all members with the same permissions. */
  readonly name: string;
  shows(topic: string): boolean;
}

export const wholeView: TopicView = { name: '', shows: () => true };

/** The topics of the cluster in this broker's metadata. */
export interface TopicCatalog {
  /** Changes whenever topics, partition counts or topic permissions change. */
  readonly version: number;
  /** Whether authorization may hide topics from members (`TopicView`). */
  readonly isRestricted: boolean;
  /** The topics that a pattern may match. */
  names(): Iterable<string>;
  find(name: string): { readonly id: string; readonly partitions: number } | undefined;
  nameOf(id: string): string | undefined;
}
