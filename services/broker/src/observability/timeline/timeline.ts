import type { MetadataDelta, PartitionChange } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { BrokerEpisode } from './broker-episode.ts';
import { type EventKind, GatheredEvents, SingleEvent } from './gathered-events.ts';
import type { Chapter, Story } from './story.ts';

const storiesMax = 200;

/**
 * What happened to the cluster, as this broker saw it in the metadata. Events are gathered into stories: the restart of
 * a broker with a thousand partitions is one.
 */
export class Timeline {
  readonly sinceMs: number;
  readonly #wallMs: () => number;
  /** The oldest first. */
  readonly #chapters: { readonly id: number; readonly chapter: Chapter }[] = [];
  readonly #episodes = new Map<number, BrokerEpisode>();
  readonly #gathered = new Map<EventKind, GatheredEvents>();
  /** The last broker that was the controller, also while there is none. */
  #controllerId: number;
  #stopping: ReadonlySet<number>;
  #nextId = 1;

  /** `brokerId`: the broker that keeps the timeline. */
  constructor(brokerId: number, image: MetadataImage, wallMs: () => number) {
    this.#wallMs = wallMs;
    this.sinceMs = wallMs();
    this.#controllerId = image.controllerId;
    this.#stopping = stoppingIn(image);
    this.#episodeOf(brokerId, this.sinceMs).started(partitionsBehind(brokerId, image), this.sinceMs);
  }

  /** The newest first. */
  stories(nowMs: number): Story[] {
    return this.#chapters.map(({ id, chapter }) => chapter.story(id, nowMs)).reverse();
  }

  readonly observe = (image: MetadataImage, delta: MetadataDelta): void => {
    const nowMs = this.#wallMs();
    this.#observeBrokers(image, delta, nowMs);
    for (const { name } of delta.topicsCreated) this.#gather('topics-created', name, nowMs);
    for (const { name } of delta.topicsDeleted) this.#gather('topics-deleted', name, nowMs);
    for (const change of delta.partitionsChanged) this.#observePartition(change, nowMs);
    if (delta.topicsDeleted.length > 0) this.#forgetDeleted(delta, nowMs);
    if (delta.controllerChanged) this.#observeController(image, nowMs);
  };

  #observeBrokers(image: MetadataImage, delta: MetadataDelta, nowMs: number): void {
    const stopping = stoppingIn(image);
    for (const id of stopping) if (!this.#stopping.has(id)) this.#episodeOf(id, nowMs).stopping(nowMs);
    this.#stopping = stopping;
    for (const { id } of delta.brokersGone) this.#episodeOf(id, nowMs).gone(nowMs);
    for (const { after } of delta.brokersBounced) this.#episodeOf(after.id, nowMs).back(nowMs);
    for (const { id } of delta.brokersAppeared) {
      const episode = this.#episodes.get(id);
      if (episode?.isOpen) episode.back(nowMs);
      else this.#add(new SingleEvent(`Broker ${id} joined the cluster`, nowMs));
    }
  }

  #observePartition({ topic, partition, before, after }: PartitionChange, nowMs: number): void {
    if (before?.state === undefined || after.state === undefined) return;
    const name = `${topic.name}-${partition}`;
    const [old, next] = [before.state, after.state];
    const [oldIsr, nextIsr] = [old.isr.map((m) => m.brokerId), next.isr.map((m) => m.brokerId)];
    for (const id of oldIsr) {
      if (nextIsr.includes(id)) continue;
      // A replica that was moved away has not fallen behind.
      if (after.replicas.includes(id)) this.#episodeOf(id, nowMs).leftIsr(name, nowMs);
      else this.#episodes.get(id)?.forget((other) => other === name, nowMs);
    }
    for (const id of nextIsr) {
      if (oldIsr.includes(id)) continue;
      const episode = this.#episodes.get(id);
      if (episode?.isOpen) episode.joinedIsr(name, nowMs);
      else this.#gather('isr-grown', name, nowMs);
    }
    if (old.leader !== next.leader) this.#leaderMoved(name, old.leader, next.leader, nowMs);
  }

  #leaderMoved(name: string, from: number, to: number, nowMs: number): void {
    const [loser, winner] = [this.#episodes.get(from), this.#episodes.get(to)];
    if (loser?.isOpen || to < 0) this.#episodeOf(from, nowMs).lostLeadership(name, to, nowMs);
    else if (winner?.continuesAt(nowMs)) winner.gotLeadership(name, nowMs);
    else this.#gather('leaders-moved', name, nowMs);
  }

  #observeController({ controllerId, controllerEpoch }: MetadataImage, nowMs: number): void {
    if (controllerId < 0 || controllerId === this.#controllerId) return;
    const former = this.#episodes.get(this.#controllerId);
    if (former?.isOpen) former.controllerMoved(controllerId, nowMs);
    else this.#add(new SingleEvent(`Broker ${controllerId} became the controller (epoch ${controllerEpoch})`, nowMs));
    this.#controllerId = controllerId;
  }

  #forgetDeleted({ topicsDeleted }: MetadataDelta, nowMs: number): void {
    const deleted = new Set(topicsDeleted.map(({ name }) => name));
    const isDeleted = (partition: string): boolean => deleted.has(partition.slice(0, partition.lastIndexOf('-')));
    for (const episode of this.#episodes.values()) if (episode.isOpen) episode.forget(isDeleted, nowMs);
  }

  #episodeOf(brokerId: number, nowMs: number): BrokerEpisode {
    const last = this.#episodes.get(brokerId);
    if (last?.continuesAt(nowMs)) return last;
    const episode = new BrokerEpisode(brokerId, nowMs);
    this.#episodes.set(brokerId, episode);
    this.#add(episode);
    return episode;
  }

  #gather(kind: EventKind, name: string, nowMs: number): void {
    let events = this.#gathered.get(kind);
    if (!events?.continuesAt(nowMs)) {
      events = new GatheredEvents(kind, nowMs);
      this.#gathered.set(kind, events);
      this.#add(events);
    }
    events.add(name, nowMs);
  }

  #add(chapter: Chapter): void {
    this.#chapters.push({ id: this.#nextId++, chapter });
    if (this.#chapters.length > storiesMax) this.#chapters.shift();
  }
}

function partitionsBehind(brokerId: number, { topics }: MetadataImage): string[] {
  return [...topics].flatMap(([name, { partitions }]) =>
    partitions.flatMap(({ replicas, state }, index) => {
      const isBehind = replicas.includes(brokerId) && state?.isr.every((member) => member.brokerId !== brokerId);
      return isBehind ? [`${name}-${index}`] : [];
    }),
  );
}

function stoppingIn({ brokers }: MetadataImage): ReadonlySet<number> {
  return new Set([...brokers.values()].filter(({ stopping }) => stopping).map(({ id }) => id));
}
