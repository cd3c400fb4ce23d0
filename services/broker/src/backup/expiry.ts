import type { BackupStore } from '../backup-core/backup-store.ts';
import { unlessUnusable } from '../backup-core/document.ts';
import {
  entryKey,
  type ListedPoint,
  objectKey,
  parseObjectKey,
  parsePointName,
  partitionsFolder,
  pointsFolder,
  roundPrefix,
} from '../backup-core/keys.ts';
import { foreignPointOf, orphanOf, planExpiry } from '../backup-core/lineage.ts';
import { type Entry, isPage, levelOf, type PartitionId, partitionKey } from '../backup-core/manifest.ts';
import { NamedObjects } from '../backup-core/named-objects.ts';
import { holding, walk } from '../backup-core/pages.ts';
import type { SavedPartition } from '../backup-core/point.ts';
import { asLoss, loadPartitions, type Partitions, type PointPartitions } from '../backup-core/point-partitions.ts';
import { forEachConcurrently } from '../log/concurrently.ts';
import type { BackupState } from '../metadata/backup-state.ts';

const deletionsPerStep = 256;
/** A round adds about two objects to a partition, so a sweep takes a quarter of the time for which they are kept. */
const sweptKeysPerPartition = 8;
const sweptKeysMin = 32;
/** Each step of the sweep must find its place in the pages again, so it does the work of several runs. */
const runsPerSweepStep = 8;
/** All points are listed again when that costs this many names for each run since the last time. */
const relistedPerRun = 8;
/** The pause after a sweep that has found nothing doubles up to this many runs. */
const restRunsMax = 256;

/**
 * Deletes expired points and the objects that only they name. It can run beside later rounds and on two brokers at
 * once, because no later point can name what it deletes. What a crash leaves behind is found by the sweep.
 */
export class Expiry {
  /** Where the sweep continues. */
  sweptKey: string | undefined;
  /** Why the latest run has kept expired objects. */
  problem: string | undefined;
  readonly #store: BackupStore;
  readonly #ownState: () => Promise<BackupState>;
  readonly #unneeded: string[] = [];
  #points: ListedPoint[] = [];
  #runsSinceListing = 0;
  #sweep: AsyncGenerator<string> | undefined;
  /** The keys that the sweep has examined in advance. */
  #sweptAhead = 0;
  #restRuns = 0;
  readonly #restRunsMax: number;
  /** The points that the latest step has used, by name. */
  #loaded = new Map<string, PointPartitions>();
  /** A held point that is lost may name any object up to its round. */
  #sparedRound = -1;
  #deletedCount = 0;

  /** `ownState` throws if the backup is no longer this cluster's to change. */
  constructor(store: BackupStore, ownState: () => Promise<BackupState>, hasTinyLimits = false) {
    this.#restRunsMax = hasTinyLimits ? 1 : restRunsMax;
    this.#store = store;
    this.#ownState = ownState;
  }

  /** Follows a round, whose point has nothing new of the `unsaved` partitions. Returns the number of deletions. */
  async run(ended: BackupState, unsaved: readonly PartitionId[] = []): Promise<number> {
    [this.#deletedCount, this.#sparedRound, this.problem] = [0, -1, undefined];
    await this.#listPoints(ended);
    // The state is read after the listing, so it accounts for every listed point of this cluster.
    const state = { ...(await this.#ownState()), point: ended.point, round: ended.round };
    if (foreignPointOf(this.#points, state) !== undefined) return 0;
    await forEachConcurrently(unsaved, async (partition) => {
      for await (const key of this.#store.list(roundPrefix(partition, ended.round))) await this.#discard(key);
    });
    await this.#flush();
    const spared = [...(state.held ?? []), ...(await this.#lastRestorable(state))];
    const { horizon, strays, expired } = planExpiry(this.#points, { ...state, held: spared });
    const orphan = horizon === undefined && orphanOf(this.#points, { ...state, held: spared });
    if (orphan) {
      const remedy = "put it back, or accept the loss with 'naru backup resume'";
      this.problem = `the point before point ${orphan.round} is missing, which postpones expiry; ${remedy}`;
    }
    const held = await this.#readable(spared);
    // No point is given up for one that cannot be read.
    const checked = horizon && (await this.#check(horizon.name));
    if (checked instanceof Error) {
      const remedy = "put it back, or let it expire with the next points or a lower 'naru backup enable --keep'";
      this.problem = `expiry waits for the oldest retained point, because ${checked.message}; ${remedy}`;
      return 0;
    }
    const kept = await this.#load(horizon === undefined ? held : [horizon, ...held], expired[0]?.point);
    await this.#deletePoints(strays);
    for (const { point, neighbours } of expired) {
      const [own, ...others] =
        (await this.#load([point, ...neighbours, ...held]).catch((error) => void asLoss(error))) ?? [];
      // The point goes first, so that every listed point can be restored.
      await this.#deletePoints([point]);
      await forEachConcurrently(own?.keys() ?? [], (key) =>
        this.#discardOwn(own?.get(key), others).catch(unlessUnusable),
      );
    }
    await this.#flush();
    if (horizon !== undefined) await this.#sweepOn(horizon.round, kept, state);
    await this.#flush();
    return this.#deletedCount;
  }

  /** While the newer points name an unusable object, the last complete one from before that object stays. */
  async #lastRestorable({ damagedRound = 0, held = [] }: BackupState): Promise<string[]> {
    const point = this.#points.findLast(
      ({ round, kind, name }) => round < damagedRound && kind !== 'partial' && !held.includes(name),
    );
    return point && !((await this.#check(point.name)) instanceof Error) ? [point.name] : [];
  }

  async #listPoints({ listedRound }: BackupState): Promise<void> {
    if (++this.#runsSinceListing * relistedPerRun >= this.#points.length)
      [this.#points, this.#runsSinceListing] = [[], 0];
    const known = this.#points.filter(({ round }) => round <= listedRound);
    this.#points = [...known, ...(await this.#store.listPoints(known.at(-1)?.round))];
  }

  async #readable(held: readonly string[]): Promise<ListedPoint[]> {
    const readable: ListedPoint[] = [];
    for (const point of held.flatMap((name) => parsePointName(name) ?? [])) {
      const loss = await this.#check(point.name);
      if (loss instanceof Error) {
        this.#sparedRound = Math.max(this.#sparedRound, point.round);
        const remedy = `put it back, or run 'naru backup give-up --point ${point.round}'`;
        this.problem = `a held point cannot be restored, because ${loss.message}; ${remedy}`;
      } else readable.push(point);
    }
    return readable;
  }

  /** Asks the store even if the point is loaded. */
  async #check(name: string): Promise<PointPartitions | Error> {
    const loaded = await loadPartitions(this.#store, name, [...this.#loaded.values()]).catch(asLoss);
    if (!(loaded instanceof Error)) this.#loaded.set(name, loaded);
    return loaded;
  }

  /** Forgets all other points, except the one that is needed `next`. */
  async #load(points: readonly ListedPoint[], next?: ListedPoint): Promise<Partitions[]> {
    const used = new Set([...points, next].map((point) => point?.name));
    for (const name of this.#loaded.keys()) if (!used.has(name)) this.#loaded.delete(name);
    const all: Partitions[] = [];
    for (const { name } of points) {
      const loaded = this.#loaded.get(name) ?? (await this.#check(name));
      if (loaded instanceof Error) throw loaded;
      all.push(loaded.partitions);
    }
    return all;
  }

  async #deletePoints(points: readonly ListedPoint[]): Promise<void> {
    for (const { name } of points) await this.#discard(pointsFolder + name);
    await this.#flush();
    const deleted = new Set(points);
    this.#points = this.#points.filter((point) => !deleted.has(point));
  }

  /** Discards what only this version of a partition names. The pages that it shares with others are not read. */
  async #discardOwn(saved: SavedPartition | undefined, others: readonly Partitions[]): Promise<void> {
    if (saved?.manifest === undefined) return;
    const named = this.#namedBy(others, partitionKey(saved));
    const documents = [objectKey(saved, saved.manifest, 'manifest')];
    if (await named.has(documents[0] as string, () => false)) return;
    const isOwn = async (entry: Entry): Promise<boolean> =>
      !(await named.has(
        entryKey(saved, entry),
        (page) => page.level > levelOf(entry) && holding(entry.baseOffset)(page),
      ));
    for await (const entry of walk(this.#store, await this.#store.loadManifest(saved, saved.manifest), isOwn)) {
      if (isPage(entry)) documents.push(entryKey(saved, entry));
      else await this.#discard(entryKey(saved, entry));
    }
    for (const key of documents) await this.#discard(key);
  }

  /** Examines the next few keys of the store. An object from before the horizon is needed only if `kept` names it. */
  async #sweepOn(horizonRound: number, kept: readonly Partitions[], { sweptKey }: BackupState): Promise<void> {
    const share = Math.max(sweptKeysMin, sweptKeysPerPartition * (kept[0]?.size ?? 0));
    this.#sweptAhead = Math.max(0, this.#sweptAhead - share);
    if (this.#sweptAhead > 0) return;
    let current: { readonly partition: string; readonly named: NamedObjects } | undefined;
    this.#sweep ??= this.#store.list(partitionsFolder, this.sweptKey ?? sweptKey);
    // Keys that are deleted do not count, so that a lot of garbage goes quickly.
    while (this.#sweptAhead < runsPerSweepStep * share) {
      const { done, value: key } = await this.#sweep.next();
      this.sweptKey = done ? '' : key;
      if (done) {
        this.#sweep = undefined;
        this.#sweptAhead += this.#restRuns * share;
        this.#restRuns = Math.min(this.#restRunsMax, Math.max(1, 2 * this.#restRuns));
        return;
      }
      const { partition = '', round = horizonRound } = parseObjectKey(key) ?? {};
      if (current?.partition !== partition) current = { partition, named: this.#namedBy(kept, partition) };
      const isNeeded =
        round >= horizonRound ||
        round <= this.#sparedRound ||
        (await current.named.has(key, (page) => page.firstRound <= round && round <= page.round));
      if (isNeeded) this.#sweptAhead++;
      else {
        this.#restRuns = 0;
        await this.#discard(key);
      }
    }
  }

  #namedBy(points: readonly Partitions[], partition: string): NamedObjects {
    const versions = points.flatMap((partitions) => partitions.get(partition) ?? []);
    return new NamedObjects(this.#store, versions);
  }

  async #discard(key: string): Promise<void> {
    if ((parseObjectKey(key)?.round ?? Number.POSITIVE_INFINITY) <= this.#sparedRound) return;
    if (this.#unneeded.push(key) >= deletionsPerStep) await this.#flush();
  }

  async #flush(): Promise<void> {
    const keys = this.#unneeded.splice(0);
    if (keys.length > 0) await this.#ownState();
    await forEachConcurrently(keys, (key) => this.#store.delete(key));
    this.#deletedCount += keys.length;
  }
}
