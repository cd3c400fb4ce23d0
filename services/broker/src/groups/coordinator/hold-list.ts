import type { shareState } from '@naru/rpc';
import { logStartOf } from '../../metadata/log-start.ts';
import type { TopicImage } from '../../metadata/metadata-image.ts';
import type { ShareGroupState } from '../share/group-state.ts';
import { firstJobsOf } from '../share/progress.ts';

/** The first hold decides what retention deletes. The others only name further groups. */
const holdsPerKindMax = 10;

/** Collects the first records that share groups still need in the partitions of one topic. */
export class HoldList {
  readonly #topic: TopicImage;
  /** By partition and kind, the earliest first. */
  readonly #lists = new Map<string, shareState.JobHold[]>();

  constructor(topic: TopicImage) {
    this.#topic = topic;
  }

  get holds(): shareState.JobHold[] {
    return [...this.#lists.values()].flat();
  }

  add(groupId: string, { topics, members }: ShareGroupState, isAbandoned: boolean): void {
    const { id, name, partitions } = this.#topic;
    const progress = topics.get(id);
    if (progress === undefined && ![...members.values()].some((one) => one.subscribedTopicNames.includes(name))) return;
    for (const [partition, { state }] of partitions.entries()) {
      const [stored, start] = [progress?.get(partition), logStartOf(state).retained];
      // A partition that the group has not opened yet, such as a new one, may be delivered from its start.
      const { unfinished, dead } = stored ? firstJobsOf(stored, start) : { unfinished: start, dead: Infinity };
      this.#insert({ groupId, partition, offset: unfinished, isDead: false, isAbandoned });
      if (dead < unfinished) this.#insert({ groupId, partition, offset: dead, isDead: true, isAbandoned });
    }
  }

  #insert(hold: shareState.JobHold): void {
    const key = `${hold.partition}/${hold.isDead}/${hold.isAbandoned}`;
    const list = [...(this.#lists.get(key) ?? []), hold].sort((a, b) => a.offset - b.offset);
    this.#lists.set(key, list.slice(0, holdsPerKindMax));
  }
}
