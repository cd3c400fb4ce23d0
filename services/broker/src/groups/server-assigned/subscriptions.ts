import type { GroupMember } from './group-state.ts';
import { topicPartitions } from './partition-set.ts';
import type { TopicCatalog, TopicView } from './topic-catalog.ts';
import { topicPattern } from './topic-pattern.ts';

const noTopics: readonly string[] = [];

/**
 * Resolves subscriptions to existing topics. As in Kafka, a pattern matches only the topics that the member is
 * authorized to describe. Each pattern is evaluated once per catalog version.
 */
export class Subscriptions {
  readonly #catalog: TopicCatalog;
  /** The view of each member that has sent a heartbeat to this coordinator. */
  readonly #views = new Map<string, TopicView>();
  #version = -1;
  #matches = new Map<string, readonly string[]>();

  constructor(catalog: TopicCatalog) {
    this.#catalog = catalog;
  }

  get version(): number {
    return this.#catalog.version;
  }

  /** Returns whether the view has changed. */
  setView(memberId: string, view: TopicView): boolean {
    if (!this.#catalog.isRestricted) return false;
    const isNew = this.#views.get(memberId)?.name !== view.name;
    this.#views.set(memberId, view);
    return isNew;
  }

  forget(memberId: string): void {
    this.#views.delete(memberId);
  }

  /** After a coordinator change, a member's permissions are unknown until its next heartbeat. */
  isUnknown({ id, metadata }: GroupMember): boolean {
    return this.#catalog.isRestricted && metadata.subscribedTopicRegex !== null && !this.#views.has(id);
  }

  /** Subscribed topics, including those that do not exist. */
  topicsOf(member: GroupMember): ReadonlySet<string> {
    return new Set([...member.metadata.subscribedTopicNames, ...this.#visible(member)]);
  }

  /** The topics that match the member's pattern but that the member is not authorized to describe. */
  hiddenFrom(member: GroupMember): readonly string[] {
    const all = this.#catalog.isRestricted ? this.#matching(member.metadata.subscribedTopicRegex) : noTopics;
    if (all.length === 0) return noTopics;
    const visible = new Set(this.#visible(member));
    return all.filter((topic) => !visible.has(topic));
  }

  /** The partition counts of the existing topics, by topic id. */
  partitionsOf(topics: Iterable<string>): ReadonlyMap<string, number> {
    const partitions = new Map<string, number>();
    for (const name of topics) {
      const topic = this.#catalog.find(name);
      if (topic !== undefined) partitions.set(topic.id, topic.partitions);
    }
    return partitions;
  }

  idsOf(topics: Iterable<string>): ReadonlySet<string> {
    return new Set(this.partitionsOf(topics).keys());
  }

  #visible(member: GroupMember): readonly string[] {
    const { subscribedTopicRegex: source } = member.metadata;
    const view = this.#views.get(member.id);
    if (source === null || !this.#catalog.isRestricted) return this.#matching(source);
    if (view !== undefined) return this.#matching(source, view);
    // The member keeps its current topics and receives no others until its permissions are known.
    const assigned = new Set(topicPartitions(member.target).map(({ topicId }) => this.#catalog.nameOf(topicId)));
    return this.#matching(source).filter((topic) => assigned.has(topic));
  }

  #matching(source: string | null, view?: TopicView): readonly string[] {
    if (source === null) return noTopics;
    if (this.#version !== this.#catalog.version) {
      this.#version = this.#catalog.version;
      this.#matches = new Map();
    }
    const key = JSON.stringify([source, view?.name]);
    let found = this.#matches.get(key);
    if (found === undefined) {
      found = view === undefined ? this.#match(source) : this.#matching(source).filter((topic) => view.shows(topic));
      this.#matches.set(key, found);
    }
    return found;
  }

  #match(source: string): readonly string[] {
    // The limit applies to requests. A pattern that an earlier release has stored must keep its topics.
    const matches = topicPattern(source, Number.POSITIVE_INFINITY) ?? (() => false);
    return [...this.#catalog.names()].filter(matches);
  }
}

/** 32-bit FNV-1a over topic ids and numbers of partitions, in the order of the ids. */
export function metadataHash(partitions: ReadonlyMap<string, number>): number {
  let hash = 0x811c9dc5;
  for (const [id, count] of [...partitions].sort(([a], [b]) => (a < b ? -1 : 1))) {
    for (const byte of Buffer.from(`${id}:${count};`)) hash = Math.imul(hash ^ byte, 0x01000193);
  }
  return hash >>> 0;
}
