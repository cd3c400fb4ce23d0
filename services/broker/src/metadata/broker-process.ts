import type { EpochRange } from './partition-state.ts';
import type { BrokerRegistration } from './znode-codecs.ts';

/** The memberships of older ranges are forgotten, and are then treated like those of a restarted broker. */
const formerRangesMax = 16;

/**
 * The broker epochs of one process. A process that has lost its session still has every record that it had as a member
 * of an ISR. But another process may have registered with the same broker id in the meantime, and the memberships of
 * that process rely on another disk, even if it is a copy with the same directory id (row 122).
 *
 * A process has no id, because a virtual machine that is resumed from a snapshot would have the same one, and would
 * even draw the same random numbers. Only the coordinators tell the two apart, by the sessions and zxids they assign.
 */
export class BrokerProcess {
  /** No other process has registered within a range. */
  #current: EpochRange | undefined;
  #former: readonly EpochRange[] = [];
  /** The sessions that may have written a claim since the last registration that is known to have succeeded. */
  readonly #claimSessions = new Set<string>();

  get hasRegistered(): boolean {
    return this.#current !== undefined || this.#former.length > 0;
  }

  /** The fields of the next registration that name the memberships of this process. */
  get epochs(): Pick<BrokerRegistration, 'firstEpoch' | 'formerEpochs'> {
    return {
      ...(this.#current && { firstEpoch: this.#current[0] }),
      ...(this.#former.length > 0 && { formerEpochs: this.#former }),
    };
  }

  /** Called before a claim is sent, because its response may be lost. */
  claimsThrough(sessionId: string): void {
    this.#claimSessions.add(sessionId);
  }

  /** Whether this process has made the latest claim of its broker id, which that session wrote at `zxid`. */
  hasClaimed(zxid: number, sessionId: string | undefined): boolean {
    return zxid === this.#current?.[1] || (sessionId !== undefined && this.#claimSessions.has(sessionId));
  }

  registered(brokerEpoch: number): void {
    this.#claimSessions.clear();
    this.#current = [this.#current?.[0] ?? brokerEpoch, brokerEpoch];
  }

  /** An earlier epoch is that of a predecessor, which restored coordinators report as the last one. */
  otherRegistered(brokerEpoch: number): void {
    if (this.#current === undefined || brokerEpoch < this.#current[1]) return;
    this.#former = [...this.#former, this.#current].slice(-formerRangesMax);
    this.#current = undefined;
  }
}
