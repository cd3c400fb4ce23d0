import type { ConsumerConfig } from '../config.ts';
import type { OpenRecords } from './open-records.ts';

/** Identifies one loop over records or batches. */
export interface Loop {
  readonly repeatUnfinished: boolean | undefined;
  readonly isByRecord: boolean;
}

/** The records of the last poll or of the current loop. The application's next read decides what becomes of them. */
export class HeldRecords<K, V> {
  readonly open: OpenRecords<K, V>[] = [];
  /** Undefined after `poll` and `run`. */
  loop: Loop | undefined;
  readonly #mayRead: () => boolean;
  readonly #mayCommitInTransactions: boolean;

  constructor(config: ConsumerConfig, mayRead: () => boolean) {
    this.#mayRead = mayRead;
    this.#mayCommitInTransactions = config['group.id'] !== '' && !config['enable.auto.commit'];
  }

  /** Returns false if the read is going to fail, in which case it must not displace the loop that is running. */
  beginRead(loop?: Loop): boolean {
    if (!this.#mayRead()) return false;
    const left = this.loop === loop ? undefined : this.loop;
    this.loop = loop;
    for (const open of this.open.splice(0)) {
      const { state } = open;
      state.putBack();
      if (left !== undefined && open.stage === 'returned') {
        if (left.repeatUnfinished || loop?.repeatUnfinished) state.repeatFrom(open, this.#mayCommitInTransactions);
        else state.progress.passed ??= open.offset;
      }
      open.finish();
    }
    return true;
  }
}
