import type { CoordinatorSession } from '@naru/coordinator-client';
import { assert } from '@naru/runtime';
import { isCoordinatorError } from './coordinator-errors.ts';
import { decodeClusterId, encodeClusterId } from './znode-codecs.ts';
import { paths } from './znode-paths.ts';

/**
 * Keeps releases without tiered storage from starting, because they would report remote records as deleted. Feature
 * levels cannot do that, but every release rejects a later format version of `/cluster/id`.
 */
export class ReleaseBarrier {
  /** What this broker has last read or written, and in which session. */
  #known: { readonly session: CoordinatorSession; readonly isRaised: boolean } | undefined;
  #wanted: boolean | undefined;
  #isWriting = false;

  get isRaised(): boolean {
    return this.#known?.isRaised === true;
  }

  /** With `undefined`, another broker decides. */
  async set(session: CoordinatorSession | undefined, wanted: boolean | undefined): Promise<void> {
    this.#wanted = wanted;
    if (this.#known?.session !== session || this.#known?.isRaised !== wanted) this.#known = undefined;
    if (session === undefined || this.#isWriting) return;
    this.#isWriting = true;
    while (this.#wanted !== undefined && this.#wanted !== this.#known?.isRaised) {
      try {
        await this.#write(session, this.#wanted);
      } catch (error) {
        if (!isCoordinatorError(error)) throw error;
        if (error.code !== 'bad-version' && error.code !== 'connection-loss') break;
      }
    }
    this.#isWriting = false;
  }

  async #write(session: CoordinatorSession, isRaised: boolean): Promise<void> {
    const path = paths.clusterId;
    const node = await session.getData(path);
    assert(node !== undefined, 'a cluster with brokers has an id');
    const data = encodeClusterId(decodeClusterId(path, node.data), isRaised);
    if (Buffer.compare(data, node.data) !== 0)
      await session.write([{ kind: 'set-data', path, data, version: node.stat.version }]);
    this.#known = { session, isRaised };
  }
}
