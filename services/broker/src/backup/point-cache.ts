import type { Runtime } from '@naru/runtime';
import type { BackupStore } from '../backup-core/backup-store.ts';
import { loadPartitions, type Partitions, type PointPartitions } from '../backup-core/point-partitions.ts';
import { type Evidence, type Parent, rebuildPoint } from './rebuilt-point.ts';

/** A rebuild makes many requests, so its result serves this long. */
const rebuiltValidMs = 30_000;

/** The partitions of the latest point, once for all parts of a broker. */
export class PointCache {
  readonly #clock: Runtime['clock'];
  #known: readonly PointPartitions[] = [];
  #rebuilt: { readonly key: string; readonly parent: Parent; readonly untilMs: number } | undefined;

  constructor(clock: Runtime['clock']) {
    this.#clock = clock;
  }

  /** Always asks the store. Returns the same map for as long as the partitions do not change. */
  async load(store: BackupStore, name: string): Promise<Partitions> {
    const loaded = await loadPartitions(store, name, this.#known);
    const kept = this.#known.find(({ digest }) => digest === loaded.digest) ?? loaded;
    [this.#known, this.#rebuilt] = [[kept], undefined];
    return kept.partitions;
  }

  /** See `rebuildPoint`. Each round gets a new result. */
  async rebuild(evidence: Evidence): Promise<Parent> {
    const key = `${evidence.state.point} ${evidence.state.round}`;
    if (this.#rebuilt?.key === key && this.#clock.monotonicMs() < this.#rebuilt.untilMs) return this.#rebuilt.parent;
    const parent = await rebuildPoint(evidence);
    this.#rebuilt = { key, parent, untilMs: this.#clock.monotonicMs() + rebuiltValidMs };
    return parent;
  }
}
