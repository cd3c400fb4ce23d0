import { decodeManifest, entryKey, objectKey } from '@naru/broker/backup';
import type { SeededRandom, SimulatedBucket } from '@naru/runtime/simulated';
import type { CheckedPoint } from '../checkers/restore-points.ts';
import { pick } from '../swarm/parameters.ts';
import { storedObjectsOf } from './stored-objects.ts';

interface Victim {
  readonly key: string;
  /** Of the byte to damage. */
  readonly position: number;
  /** A record that cannot be read without the object. */
  readonly offset: number;
}

/** The objects that the store has lost, archived or damaged, with their intact versions. */
export class LostObjects {
  readonly #bucket: SimulatedBucket;
  readonly #victims = new Map<string, Victim & { readonly intact: Buffer }>();

  constructor(bucket: SimulatedBucket) {
    this.#bucket = bucket;
  }

  /** The store as it would be without these faults. */
  get intactObjects(): ReadonlyMap<string, Buffer> {
    const versions = [...this.#victims.values()].map(({ key, intact }) => [key, intact] as const);
    return versions.length === 0 ? this.#bucket.objects : new Map([...this.#bucket.objects, ...versions]);
  }

  get unusable(): Victim[] {
    const { objects, archived } = this.#bucket;
    return [...this.#victims.values()].filter(
      ({ key, intact }) => archived.has(key) || !objects.get(key)?.equals(intact),
    );
  }

  /** Strikes only objects with new records, at the commit of their point, so that no replica has checked them. */
  strike(backupId: string, point: CheckedPoint, previous: CheckedPoint | undefined, random: SeededRandom): void {
    for (const saved of point.partitions) {
      if (saved.manifest?.round !== point.round || random.chance(0.5)) continue;
      const candidates: Victim[] = [];
      const add = (relative: string, { endOffset }: { endOffset: number }, position = 5): Buffer => {
        candidates.push({ key: `${backupId}/${relative}`, position, offset: endOffset - 1 });
        return point.objects.get(`${backupId}/${relative}`) as Buffer;
      };
      const manifest = decodeManifest(point.name, add(objectKey(saved, saved.manifest, 'manifest'), saved));
      for (const object of storedObjectsOf(manifest, add)) add(entryKey(saved, object), object, object.sizeBytes - 1);
      const before = previous?.partitions.find(
        (each) => each.topicId === saved.topicId && each.partition === saved.partition,
      );
      const fresh = candidates.filter(({ offset }) => offset >= (before?.endOffset ?? 0));
      if (fresh.length === 0) continue;
      const victim = pick(fresh, random);
      this.#victims.set(victim.key, { ...victim, intact: point.objects.get(victim.key) as Buffer });
      this.#bucket[pick(['lose', 'archive', 'damage'] as const, random)](victim.key, victim.position);
    }
  }

  /** As an operator does with the versions of a bucket. */
  putBack(): void {
    for (const [key, { intact }] of this.#victims) this.#bucket.objects.set(key, intact);
    this.#bucket.archived.clear();
    this.#victims.clear();
  }
}
