import type { StateKind } from './sizes.ts';

export interface CoordinatorMemory {
  readonly name: string;
  readonly neededBytes: number;
  readonly limitBytes: number;
}

/** What a coordinator needs for each byte that a broker charges. It holds a snapshot as well, but no logs. */
const factors = { settings: 4, partitions: 1 / 4 };

/**
 * Predicts how full the containers or hosts of the coordinators are. Their reports alone would come too late, because
 * one client can fill a small container within seconds.
 */
export class CoordinatorRoom {
  /** The metadata that the reports do not include yet. */
  unreportedBytes = 0;
  #reports: readonly CoordinatorMemory[] = [];

  add({ settings = 0, partitions = 0 }: Partial<Record<StateKind, number>>): void {
    this.unreportedBytes += Math.max(0, factors.settings * settings + factors.partitions * partitions);
  }

  /** `includedBytes` is the value of `unreportedBytes` when the coordinators were asked. */
  update(reports: readonly CoordinatorMemory[], includedBytes: number): void {
    this.#reports = reports;
    this.unreportedBytes -= includedBytes;
  }

  get fullest(): { readonly name?: string; readonly share: number } {
    const shares = this.#reports.map(({ name, neededBytes, limitBytes }) => ({
      name,
      share: (neededBytes + this.unreportedBytes) / limitBytes,
    }));
    return shares.sort((a, b) => b.share - a.share)[0] ?? { share: 0 };
  }
}
