import type { MetadataDelta, PartitionChange } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { BrokerOutage } from './broker-outage.ts';
import { type EventKind, GroupedEvents, SingleEvent } from './grouped-events.ts';
import type { EntrySource, IsVisible, TimelineEntry } from './timeline-entry.ts';
import { effects, type UserChange } from './user-changes.ts';

const entriesMax = 200;
/** How far the time of a request on another broker may be from that of its effect on this one. */
const skewMs = 5_000;

/**
 * The history of the cluster, as this broker observed it in the metadata. Related events are grouped, so the restart of
 * a broker with a thousand partitions is one entry.
 */
export class Timeline {
  readonly sinceMs: number;
  readonly #wallMs: () => number;
  /** The oldest first. */
  readonly #sources: { readonly id: number; readonly source: EntrySource }[] = [];
  readonly #outages = new Map<number, BrokerOutage>();
  readonly #gathered = new Map<EventKind, GroupedEvents>();
  /** The most recent controller, even while the cluster has none. */
  #controllerId: number;
  #stopping: ReadonlySet<number>;
  #nextId = 1;

  /** `brokerId` is the broker that maintains the timeline. */
  constructor(brokerId: number, image: MetadataImage, wallMs: () => number) {
    this.#wallMs = wallMs;
    this.sinceMs = wallMs();
    this.#controllerId = image.controllerId;
    this.#stopping = stoppingIn(image);
    this.#outageOf(brokerId, this.sinceMs).started(partitionsBehind(brokerId, image), this.sinceMs);
  }

  /** The newest first. A change becomes a step of the event that it has caused, or else an entry of its own. */
  entries(nowMs: number, isVisible: IsVisible = () => true, changes: readonly UserChange[] = []): TimelineEntry[] {
    const entries = this.#sources.map(({ id, source }) => source.entry(id, nowMs, isVisible));
    for (const { timeMs, principal, action, topic, ...change } of changes.toSorted((a, b) => a.timeMs - b.timeMs)) {
      const text = `${principal} ${change.text}`;
      const index = this.#sources.findLastIndex(({ source }) => {
        const isEffect = topic !== '' && source instanceof GroupedEvents && source.kind === effects[action];
        return isEffect && timeMs > source.startedMs - skewMs && source.continuesAt(timeMs);
      });
      const event = entries[index];
      if (event !== undefined) entries[index] = { ...event, steps: [...event.steps, { timeMs, text }] };
      else entries.push(new SingleEvent(text, timeMs).entry(-entries.length));
    }
    return entries.sort((a, b) => a.startedMs - b.startedMs).reverse();
  }

  readonly observe = (image: MetadataImage, delta: MetadataDelta): void => {
    const nowMs = this.#wallMs();
    this.#observeBrokers(image, delta, nowMs);
    for (const { name } of delta.topicsCreated) this.#gather('topics-created', name, nowMs);
    for (const { name } of delta.topicsDeleted) this.#gather('topics-deleted', name, nowMs);
    for (const { name } of delta.topicConfigsChanged) this.#gather('topics-configured', name, nowMs);
    for (const name of grownTopics(delta)) this.#gather('partitions-added', name, nowMs);
    for (const change of delta.partitionsChanged) this.#observePartition(change, nowMs);
    if (delta.topicsDeleted.length > 0) this.#forgetDeleted(delta, nowMs);
    if (delta.controllerChanged) this.#observeController(image, nowMs);
  };

  #observeBrokers(image: MetadataImage, delta: MetadataDelta, nowMs: number): void {
    const stopping = stoppingIn(image);
    for (const id of stopping) if (!this.#stopping.has(id)) this.#outageOf(id, nowMs).stopping(nowMs);
    this.#stopping = stopping;
    for (const { id } of delta.brokersGone) this.#outageOf(id, nowMs).gone(nowMs);
    for (const { after } of delta.brokersBounced) this.#outageOf(after.id, nowMs).back(nowMs);
    for (const { id } of delta.brokersAppeared) {
      const outage = this.#outages.get(id);
      if (outage?.isOpen) outage.back(nowMs);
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
      if (after.replicas.includes(id)) this.#outageOf(id, nowMs).leftIsr(name, nowMs);
      else this.#outages.get(id)?.forget((other) => other === name, nowMs);
    }
    for (const id of nextIsr) {
      if (oldIsr.includes(id)) continue;
      const outage = this.#outages.get(id);
      if (outage?.isOpen) outage.joinedIsr(name, nowMs);
      else this.#gather('isr-grown', name, nowMs);
    }
    if (old.leader !== next.leader) this.#leaderMoved(name, old.leader, next.leader, nowMs);
  }

  #leaderMoved(name: string, from: number, to: number, nowMs: number): void {
    const [loser, winner] = [this.#outages.get(from), this.#outages.get(to)];
    if (loser?.isOpen || to < 0) this.#outageOf(from, nowMs).lostLeadership(name, to, nowMs);
    else if (winner?.continuesAt(nowMs)) winner.gotLeadership(name, nowMs);
    else this.#gather('leaders-moved', name, nowMs);
  }

  #observeController({ controllerId, controllerEpoch }: MetadataImage, nowMs: number): void {
    if (controllerId < 0 || controllerId === this.#controllerId) return;
    const former = this.#outages.get(this.#controllerId);
    if (former?.isOpen) former.controllerMoved(controllerId, nowMs);
    else this.#add(new SingleEvent(`Broker ${controllerId} became the controller (epoch ${controllerEpoch})`, nowMs));
    this.#controllerId = controllerId;
  }

  #forgetDeleted({ topicsDeleted }: MetadataDelta, nowMs: number): void {
    const deleted = new Set(topicsDeleted.map(({ name }) => name));
    const isDeleted = (partition: string): boolean => deleted.has(partition.slice(0, partition.lastIndexOf('-')));
    for (const outage of this.#outages.values()) if (outage.isOpen) outage.forget(isDeleted, nowMs);
  }

  #outageOf(brokerId: number, nowMs: number): BrokerOutage {
    const last = this.#outages.get(brokerId);
    if (last?.continuesAt(nowMs)) return last;
    const outage = new BrokerOutage(brokerId, nowMs);
    this.#outages.set(brokerId, outage);
    this.#add(outage);
    return outage;
  }

  #gather(kind: EventKind, name: string, nowMs: number): void {
    let events = this.#gathered.get(kind);
    if (!events?.continuesAt(nowMs)) {
      events = new GroupedEvents(kind, nowMs);
      this.#gathered.set(kind, events);
      this.#add(events);
    }
    events.add(name, nowMs);
  }

  #add(source: EntrySource): void {
    this.#sources.push({ id: this.#nextId++, source });
    if (this.#sources.length > entriesMax) this.#sources.shift();
  }
}

function grownTopics({ partitionsChanged, topicsCreated }: MetadataDelta): ReadonlySet<string> {
  const names = new Set(partitionsChanged.filter(({ before }) => before === undefined).map(({ topic }) => topic.name));
  for (const { name } of topicsCreated) names.delete(name);
  return names;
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
