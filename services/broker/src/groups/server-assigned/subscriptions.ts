import type { Steps } from '@naru/runtime';
import type { GroupMember } from './group-state.ts';
import { topicPartitions } from './partition-set.ts';
import { PatternMatches } from './pattern-matches.ts';
import type { TopicCatalog, TopicView } from './topic-catalog.ts';

interface Subscription {
  /** Includes the topics that do not exist. */
  readonly topics: readonly string[];
  /** The topics that match the member's pattern but that the member is not authorized to describe. */
  readonly hidden: readonly string[];
}

/**
 * Resolves subscriptions to existing topics. As in Kafka, a pattern matches only the topics that the member is
 * authorized to describe.
 */
export class Subscriptions {
  readonly #catalog: TopicCatalog;
  /** The view of each member that has sent a heartbeat to this coordinator. */
  readonly #views = new Map<string, TopicView>();
  readonly #patterns = new Map<string, PatternMatches>();

  constructor(catalog: TopicCatalog) {
    this.#catalog = catalog;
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

  patternOf({ metadata: { subscribedTopicRegex: source } }: GroupMember): PatternMatches | undefined {
    if (source === null) return undefined;
    if (!this.#patterns.has(source)) this.#patterns.set(source, new PatternMatches(source, this.#catalog));
    return this.#patterns.get(source);
  }

  /** Forgets the patterns that none of these members has. */
  keepPatternsOf(members: readonly GroupMember[]): void {
    const used = new Set(members.map(({ metadata }) => metadata.subscribedTopicRegex));
    for (const source of this.#patterns.keys()) if (!used.has(source)) this.#patterns.delete(source);
  }

  /** Members with the same key have the same subscription. */
  keyOf(member: GroupMember): string {
    const pattern = this.patternOf(member);
    const isOwn = this.isUnknown(member) || (pattern !== undefined && pattern.topics === undefined);
    const view = pattern && this.#views.get(member.id)?.name;
    return JSON.stringify(isOwn ? member.id : [member.metadata.subscribedTopicNames, pattern?.source, view]);
  }

  *of(member: GroupMember): Steps<Subscription> {
    const [topics, hidden] = [[...member.metadata.subscribedTopicNames], [] as string[]];
    const pattern = this.patternOf(member);
    if (pattern === undefined) return { topics, hidden };
    yield* pattern.update();
    // The member keeps its current topics and receives no others until its permissions and its matches are known.
    const assigned = new Set(
      topicPartitions(member.target).flatMap(({ topicId }) => this.#catalog.nameOf(topicId) ?? []),
    );
    const view = this.#views.get(member.id);
    for (const topic of pattern.topics ?? assigned) {
      const isVisible = !this.#catalog.isRestricted || (view?.shows(topic) ?? assigned.has(topic));
      (isVisible ? topics : hidden).push(topic);
      yield;
    }
    return { topics, hidden };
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
