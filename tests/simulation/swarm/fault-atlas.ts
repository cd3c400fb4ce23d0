import type { DiskImage, SeededRandom } from '@naru/runtime/simulated';
import { segmentPaths } from '../checkers/stored-log.ts';
import { batchesIn } from '../checkers/truth.ts';
import type { Backups } from '../damage/file-damage.ts';
import { pick } from './parameters.ts';
import type { World } from './world.ts';

/** A committed batch in a segment file. */
export interface StoredRange {
  readonly path: string;
  readonly position: number;
  readonly length: number;
}

/**
 * Determines what the fault model allows a run to damage: anything on one broker, unless it holds the only copy of an
 * acknowledged record (`min.insync.replicas` is 1).
 */
export class FaultAtlas {
  readonly victim: number;
  /** Paths of the files that were damaged so far. */
  readonly damaged = new Set<string>();
  /** A data directory of the victim is unmounted, so its files are not at their paths. */
  isUnmounted = false;
  readonly #backups = new Map<string, Backups>();

  constructor(victim: number) {
    this.victim = victim;
  }

  get host(): string {
    return `b${this.victim}`;
  }

  /** A path outside the partition directories affects all topics. */
  mayDamage(world: World, path: string): boolean {
    if (this.isUnmounted) return false;
    const topic = /^\/data2?\/([^/]+)-(0|[1-9]\d*)(\/|$)/.exec(path)?.[1];
    return (topic === undefined ? world.control.topics : [topic]).every(
      (name) => world.topicParameters(name).minInSync >= 2,
    );
  }

  /** Copies the disk of a node, so that a later fault can restore older files. */
  backUp(world: World, host: string): void {
    const older = world.node(host).disk.image();
    this.#backups.set(host, { older, oldest: this.#backups.get(host)?.oldest ?? older });
  }

  backupsOf(host: string): Backups {
    const empty: DiskImage = new Map();
    return this.#backups.get(host) ?? { older: empty, oldest: empty };
  }

  /**
   * A batch of the workload that the running victim has committed and synced. The checkers have read it already, so it
   * may change while the broker runs. In half of the calls it is one of the last batches of its log, where damage looks
   * like a write that a loss of power has torn (row 57).
   */
  committedBatch(world: World, random: SeededRandom): StoredRange | undefined {
    const { disk } = world.node(this.host);
    const logs: StoredRange[][] = [];
    for (const { partition: replica } of world.brokers.get(this.victim)?.replicas.hosted ?? []) {
      if (replica === undefined || !world.parameters.topics.some(({ name }) => name === replica.topic)) continue;
      if (!this.mayDamage(world, replica.log.directory)) continue;
      const committed = Math.min(replica.highWatermark, replica.log.flushedOffset);
      const paths = segmentPaths(disk, replica.log.directory);
      const batches = paths.flatMap((path) => rangesBelow(path, disk.contentOf(path), committed));
      if (batches.length > 0) logs.push(batches);
    }
    if (logs.length === 0) return undefined;
    return pick(pick(logs, random).slice(random.chance(0.5) ? -lastBatchesCount : 0), random);
  }

  /** Whether the run has damaged the log in this directory. A move to another data directory copies the damage. */
  isDamaged(directory: string): boolean {
    const name = `/${directory.split('/').at(-1)}/`;
    for (const path of this.damaged) if (path.includes(name)) return true;
    return false;
  }
}

const lastBatchesCount = 5;

function rangesBelow(path: string, bytes: Uint8Array, endOffset: number): StoredRange[] {
  const ranges: StoredRange[] = [];
  let position = 0;
  for (const batch of batchesIn(bytes)) {
    if (batch.endOffset > endOffset) break;
    ranges.push({ path, position, length: batch.bytes.length });
    position += batch.bytes.length;
  }
  return ranges;
}
