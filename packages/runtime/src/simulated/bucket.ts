import { assert } from '../assert.ts';
import type { ListingPage, StoreBackend } from '../object-store/guarded-store.ts';
import { ObjectStoreError, wholeBody } from '../object-store/object-store.ts';
import type { EventLoop } from './event-loop.ts';
import type { SimulatedProcess } from './process.ts';
import type { SeededRandom } from './seeded-random.ts';

export interface BucketFaults {
  /** Requests fail at once, or at their deadline. */
  outage?: 'refuse' | 'hang' | undefined;
  /** Requests fail with `no-store`, as without a mount. */
  missing?: boolean;
  readOnly?: boolean;
  /** The mean duration of a request; default 4. */
  latencyMs?: number;
  /** The share of requests that fail after they were applied. */
  lostResponseRate?: number;
  /** The share of puts and deletes that fail, and are applied up to `lateByMs` (default 5,000) afterwards. */
  lateWriteRate?: number;
  lateByMs?: number;
}

/** Small, so that ordinary listings have several pages. */
const pageSize = 50;

/** An object store that belongs to no node. A request that was sent is applied even if its process ends. */
export class SimulatedBucket {
  /** Values are never changed in place, so they can be shared with the bucket of another simulation. */
  readonly objects = new Map<string, Buffer>();
  /** The faults of all nodes. */
  faults: BucketFaults = {};
  /** Overrides `faults` for the node of that name. */
  readonly faultsOf = new Map<string, BucketFaults>();
  /** The keys of the objects that cannot be read. A write replaces such an object with a readable one. */
  readonly archived = new Set<string>();
  readonly #versions = new WeakMap<Buffer, string>();
  #versionsCount = 0;
  readonly #loop: EventLoop;
  readonly #random: SeededRandom;

  /** @internal Created by `Simulation.bucket`. */
  constructor(loop: EventLoop, random: SeededRandom) {
    this.#loop = loop;
    this.#random = random;
  }

  heal(): void {
    this.faults = {};
    this.faultsOf.clear();
  }

  lose(key: string): void {
    assert(this.objects.has(key), `${key} does not exist`);
    this.#replace(key, undefined);
  }

  archive(key: string): void {
    assert(this.objects.has(key), `${key} does not exist`);
    this.archived.add(key);
  }

  /** Flips a bit in the byte at `position`. */
  damage(key: string, position: number): void {
    const bytes = Buffer.from(this.objects.get(key) ?? []);
    assert(position < bytes.length, `${key} has no byte at ${position}`);
    bytes.writeUInt8(bytes.readUInt8(position) ^ 1, position);
    this.objects.set(key, bytes);
  }

  /** @internal */
  backendOf(process: SimulatedProcess): StoreBackend {
    return {
      put: async (key, body) => {
        const copy = 'read' in body ? await wholeBody(body) : Buffer.from(body);
        return this.#request(process, 'write', () => this.#replace(key, copy));
      },
      get: async (key, range) => {
        const bytes = await this.#request(process, 'read', () => this.objects.get(key));
        if (!bytes) throw new ObjectStoreError('not-found', 'the object does not exist');
        if (this.archived.has(key)) throw new ObjectStoreError('archived', 'the object is archived');
        return Buffer.from(range ? bytes.subarray(range.start, range.start + range.length) : bytes);
      },
      list: (prefix, token, _signal, afterKey = '') =>
        this.#request(process, 'read', () => this.#page(prefix, token ?? afterKey)),
      delete: (key) => this.#request(process, 'write', () => this.#replace(key, undefined)),
    };
  }

  #replace(key: string, bytes: Buffer | undefined): void {
    this.archived.delete(key);
    if (bytes === undefined) this.objects.delete(key);
    else this.objects.set(key, bytes);
  }

  #page(prefix: string, afterKey: string): ListingPage {
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(prefix) && key > afterKey).sort();
    const objects = keys.slice(0, pageSize).map((key) => {
      const bytes = this.objects.get(key) as Buffer;
      if (!this.#versions.has(bytes)) this.#versions.set(bytes, String(++this.#versionsCount));
      return { key, size: bytes.length, isArchived: this.archived.has(key), version: this.#versions.get(bytes) };
    });
    return { objects, next: keys[pageSize - 1] };
  }

  #request<Result>(process: SimulatedProcess, kind: 'read' | 'write', apply: () => Result): Promise<Result> {
    return new Promise((resolve, reject) => {
      const faults = { ...this.faults, ...this.faultsOf.get(process.host) };
      if (!process.alive || faults.outage === 'hang') return;
      const { latencyMs = 4, lostResponseRate = 0, lateWriteRate = 0, lateByMs = 5_000 } = faults;
      const oneWayMs = this.#random.delayMs({ minMs: latencyMs / 4, meanMs: latencyMs / 2 });
      const fail = (error: Error): void => void process.after(oneWayMs, () => reject(error));
      if (faults.outage) return fail(new Error('the connection was refused'));
      if (faults.missing) return fail(new ObjectStoreError('no-store', 'the bucket does not exist'));
      if (kind === 'write' && faults.readOnly) return fail(new ObjectStoreError('denied', 'access is read-only'));
      if (kind === 'write' && this.#random.chance(lateWriteRate)) {
        this.#loop.schedule(oneWayMs + this.#random.nextFloat() * lateByMs, undefined, apply);
        return fail(new Error('the connection was reset'));
      }
      this.#loop.schedule(oneWayMs, undefined, () => {
        const result = apply();
        if (this.#random.chance(lostResponseRate)) fail(new Error('the connection was reset'));
        else process.after(oneWayMs, () => resolve(result));
      });
    });
  }
}
