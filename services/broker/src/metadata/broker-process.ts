import type { EpochRange } from './partition-state.ts';
import type { BrokerRegistration } from './znode-codecs.ts';

/** The memberships of older ranges are forgotten, and are then treated like those of a restarted broker. */
const formerRangesMax = 16;

/**
 * The broker epochs of one process. A process that has lost its session still has every record that it had as a member
 * of an ISR. But another process may have registered with the same broker id in the meantime, and the memberships of
 * that process rely on another disk, even if it is a copy with the same directory id (row 122).
 */
export class BrokerProcess {
  readonly id: string;
  /** No other process has registered within a range. */
  #current: EpochRange | undefined;
  #former: readonly EpochRange[] = [];

  constructor(id: string) {
    this.id = id;
  }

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

  registered(brokerEpoch: number): void {
    this.#current = [this.#current?.[0] ?? brokerEpoch, brokerEpoch];
  }

  /** An earlier epoch is that of a predecessor, which restored coordinators report as the last one. */
  otherRegistered(brokerEpoch: number): void {
    if (this.#current === undefined || brokerEpoch < this.#current[1]) return;
    this.#former = [...this.#former, this.#current].slice(-formerRangesMax);
    this.#current = undefined;
  }
}
