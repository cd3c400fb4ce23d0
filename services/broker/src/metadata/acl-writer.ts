import type { CoordinatorSession, WriteOperation, Zxid } from '@naru/coordinator-client';
import { type Clock, longWorkOf, type Timers, within } from '@naru/runtime';
import { type AclEntry, patternKey, type ResourceAcls, type ResourcePattern } from './acl.ts';
import { encodeAcls } from './acl-codec.ts';
import { isCoordinatorError } from './coordinator-errors.ts';
import { type MetadataPublisher, MetadataTimeoutError } from './metadata-publisher.ts';
import type { SharedMap } from './shared-map.ts';
import { paths } from './znode-paths.ts';

/** The maximum number of patterns in one write, which keeps the write within the limits of the coordinators. */
const patternsPerWriteMax = 1_000;
/** Counts the ACLs before and after a write, because each broker handles them in one turn of its event loop. */
const bytesPerWriteMax = 1_000_000;
const entryOverheadBytes = 100;
const conflictWaitMs = 200;

/** The new ACLs of one pattern. An empty list deletes the pattern's znode. */
export interface AclChange {
  readonly pattern: ResourcePattern;
  readonly before: ResourceAcls | undefined;
  readonly entries: readonly AclEntry[];
}

export interface AclPlan {
  /** The keys of the patterns that may need a change, in the order in which they are written. */
  keysIn(acls: SharedMap<ResourceAcls>): Iterable<string>;
  /** Undefined if the pattern needs no change. */
  changeOf(key: string, before: ResourceAcls | undefined): AclChange | undefined;
}

export interface WrittenAcls {
  /** The zxid of the last change that the request depends on, even if the request changed nothing. */
  readonly zxid: Zxid;
  readonly changes: readonly AclChange[];
}

export interface AclWriterOptions {
  readonly publisher: MetadataPublisher;
  /** The current session; undefined while there is none. */
  readonly session: () => CoordinatorSession | undefined;
  readonly timers: Timers;
  readonly clock: Clock;
}

/** Changes ACLs in the coordinator's tree. Each write checks that the same ACLs were not changed concurrently. */
export class AclWriter {
  readonly #options: AclWriterOptions;

  constructor(options: AclWriterOptions) {
    this.#options = options;
  }

  /**
   * Writes until the plan for the current metadata is empty. Fails with `MetadataTimeoutError` at the deadline, and
   * with `CoordinatorError` `limit-exceeded`.
   */
  async write(plan: AclPlan, deadlineMs: number): Promise<WrittenAcls> {
    const { publisher, session } = this.#options;
    const changes: AclChange[] = [];
    let isCurrent = false;
    const pending: string[] = [];
    for (;;) {
      if (pending.length === 0) {
        const { acls, zxid } = publisher.image;
        await longWorkOf(this.#options).each(plan.keysIn(acls), (key) => {
          if (plan.changeOf(key, acls.get(key)) !== undefined) pending.push(key);
        });
        if (pending.length === 0 && isCurrent) return { zxid, changes };
      }
      // The ACLs may have changed since the search.
      const { acls } = publisher.image;
      const batch = takeBatch(pending, plan, acls);
      try {
        const operations = batch.length === 0 ? [touch] : batch.flatMap(operationsOf);
        const written = await this.#within(deadlineMs, async () => session()?.write(operations));
        if (written !== undefined) {
          isCurrent = true;
          changes.push(...batch);
          await this.#within(deadlineMs, () => publisher.waitFor(written.zxid));
          continue;
        }
      } catch (error) {
        if (!isCoordinatorError(error, 'bad-version', 'no-node', 'node-exists', 'connection-loss', 'session-expired'))
          throw error;
        // After a lost connection, the change may have been applied. The next plan reflects the outcome.
        if (isCoordinatorError(error, 'connection-loss')) changes.push(...batch);
      }
      pending.unshift(...batch.map(({ pattern }) => patternKey(pattern)));
      await this.#awaitOther(acls, deadlineMs);
    }
  }

  /** After a conflict, the other change arrives through the watch. */
  async #awaitOther(acls: SharedMap<ResourceAcls>, deadlineMs: number): Promise<void> {
    const { publisher, clock } = this.#options;
    const remainingMs = deadlineMs - clock.monotonicMs();
    if (remainingMs <= 0) throw lateError();
    try {
      await publisher.waitUntil((image) => image.acls !== acls, Math.min(conflictWaitMs, remainingMs));
    } catch (error) {
      if (!(error instanceof MetadataTimeoutError)) throw error;
    }
  }

  /** Without a connection to the coordinators, a write would wait beyond the client's deadline. */
  async #within<Result>(deadlineMs: number, start: () => Promise<Result>): Promise<Result> {
    const remainingMs = Math.max(0, deadlineMs - this.#options.clock.monotonicMs());
    const work = start().then((result) => ({ result }));
    const done = await within({ runtime: this.#options }, remainingMs, work);
    if (done === undefined) throw lateError();
    return done.result;
  }
}

function lateError(): MetadataTimeoutError {
  return new MetadataTimeoutError('the coordinators did not respond in time');
}

/**
 * Used for a plan without changes. This broker may be disconnected from the coordinators and unaware of the ACLs to
 * delete. A change to the parent znode is delivered after all earlier changes.
 */
const touch: WriteOperation = { kind: 'set-data', path: paths.acls, version: -1, data: new Uint8Array() };

/** Removes the keys for one write from `pending`, and returns their changes. */
function takeBatch(pending: string[], plan: AclPlan, acls: SharedMap<ResourceAcls>): readonly AclChange[] {
  const batch: AclChange[] = [];
  let [taken, bytes] = [0, 0];
  for (const key of pending.slice(0, patternsPerWriteMax)) {
    const before = acls.get(key);
    const change = plan.changeOf(key, before);
    for (const entries of [before?.entries, change?.entries])
      for (const { principal } of entries ?? []) bytes += entryOverheadBytes + 3 * principal.length;
    if (taken > 0 && bytes > bytesPerWriteMax) break;
    taken++;
    if (change !== undefined) batch.push(change);
  }
  pending.splice(0, taken);
  return batch;
}

function operationsOf({ pattern, before, entries }: AclChange): readonly WriteOperation[] {
  const path = paths.resourceAcls(patternKey(pattern));
  if (before === undefined) return [{ kind: 'create', path, data: encodeAcls(entries) }];
  const { czxid, version } = before;
  const change: WriteOperation =
    entries.length === 0
      ? { kind: 'delete', path, version }
      : { kind: 'set-data', path, version, data: encodeAcls(entries) };
  // A znode that was deleted and created again can have the same version.
  return [{ kind: 'check', path, czxid }, change];
}
