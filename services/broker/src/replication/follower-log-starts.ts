import { LazyMap } from '@naru/runtime';
import { Watchers } from './watchers.ts';

/**
 * The log start offsets that followers have reported to the leader in their fetches. A deletion of records waits for
 * all live replicas (KIP-107), because a follower that missed the deletion would serve the records again if it became
 * leader.
 */
export class FollowerLogStarts {
  readonly watchers = new Watchers();
  /** Keyed by broker id. Each entry names the incarnation that reported the offset. */
  readonly #starts = new LazyMap<number, { readonly brokerEpoch: number; readonly logStartOffset: number }>();

  fetched(brokerId: number, brokerEpoch: number, logStartOffset: number): void {
    const known = this.#starts.get(brokerId);
    if (known?.brokerEpoch === brokerEpoch && known.logStartOffset === logStartOffset) return;
    this.#starts.set(brokerId, { brokerEpoch, logStartOffset });
    this.watchers.wakeAll();
  }

  /** Undefined while this incarnation has not fetched. */
  of(brokerId: number, brokerEpoch: number): number | undefined {
    const known = this.#starts.get(brokerId);
    return known?.brokerEpoch === brokerEpoch ? known.logStartOffset : undefined;
  }

  /** Called on a role change, because the offsets were reported in an earlier leader epoch. */
  forget(): void {
    this.#starts.clear();
    this.watchers.wakeAll();
  }
}
