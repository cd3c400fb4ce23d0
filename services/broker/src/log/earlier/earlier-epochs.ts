import { type BatchHeader, crc32c } from '@naru/record';
import type { Disk } from '@naru/runtime';
import { parseCheckpoint, readIfExists } from '../files/checkpoint-file.ts';
import type { EpochStart } from '../leader-epochs.ts';
import type { LogDamage } from '../log-types.ts';
import { learnInto } from '../state/description.ts';
import { type LogFacts, numbersIn } from '../state/facts.ts';
import type { EarlierLog } from './earlier-log.ts';

const checkpointFile = 'leader-epoch-checkpoint';

/**
 * Gives the facts of a log its leader epochs. Those of the synced batches come from the checkpoint, if the name of an
 * `.epochcrc` file has its checksum. All others come from the batches.
 */
export class EarlierEpochs {
  /** The batches below this offset need not be read. */
  readonly knownEnd: number;
  readonly firstStart: number | undefined;
  readonly #facts: LogFacts;
  readonly #checkpoint: readonly EpochStart[];
  /** The epochs that the checkpoint may still lack, from `.epoch.tmp` files and the journal. */
  readonly #marked: readonly EpochStart[];
  readonly #verifiedEnd: number;
  readonly #learn: ReturnType<typeof learnInto>;
  /** The last batches, as long as they differ from a verified checkpoint. */
  #differing: { readonly batch: BatchHeader; readonly known: number }[] = [];

  private constructor(log: EarlierLog, facts: LogFacts, checkpoint: readonly EpochStart[], verifiedEnd: number) {
    this.knownEnd = Math.min(verifiedEnd, facts.recoveryPoint);
    this.firstStart = checkpoint[0]?.startOffset;
    this.#facts = facts;
    this.#checkpoint = checkpoint;
    this.#verifiedEnd = verifiedEnd;
    this.#marked = log.journalEpochs.concat(
      log.files.flatMap((name) => {
        const [, epoch, startOffset] = /^(\d+)_(\d+)\.epoch\.tmp$/.exec(name) ?? [];
        return epoch === undefined ? [] : { epoch: Number(epoch), startOffset: Number(startOffset) };
      }),
    );
    for (const { epoch, startOffset } of checkpoint) if (startOffset < this.knownEnd) facts.epochs[epoch] = startOffset;
    this.#learn = learnInto(facts);
  }

  /** The checkpoint of a damaged log was cut after the damage. */
  static async read(disk: Disk, log: EarlierLog, facts: LogFacts, damage?: LogDamage): Promise<EarlierEpochs> {
    const bytes = (await readIfExists(disk, `${log.directory}/${checkpointFile}`)) ?? new Uint8Array(0);
    const lines = parseCheckpoint(bytes, 2)?.filter((fields) => fields.every((text) => /^\d{1,15}$/.test(text)));
    const epochs = (lines ?? []).map(([epoch, start]) => ({ epoch: Number(epoch), startOffset: Number(start) }));
    const [mark = '', ...others] = log.files.filter((name) => name.endsWith('.epochcrc'));
    const isCurrent = epochs.length > 0 && others.length === 0 && !log.files.includes(`${checkpointFile}.tmp`);
    const isVerified = isCurrent && Number.parseInt(mark, 16) === crc32c(bytes);
    return new EarlierEpochs(log, facts, epochs, isVerified ? (damage?.offset ?? Number.POSITIVE_INFINITY) + 1 : 0);
  }

  /** Called for consecutive batches. Also notes the first ABORT marker. Returns the reason for a rejection. */
  visit(header: BatchHeader, batch: Uint8Array): string | undefined {
    const { baseOffset, partitionLeaderEpoch: epoch } = header;
    const objection = baseOffset < this.knownEnd ? undefined : this.#learn(header, batch);
    if (objection !== undefined || baseOffset < this.knownEnd) return objection;
    const known = this.#checkpoint.findLast(({ startOffset }) => startOffset <= baseOffset)?.epoch ?? epoch;
    const isMarked = this.#marked.some(
      (each) => each.epoch === epoch && each.startOffset === this.#facts.epochs[epoch],
    );
    if (known === epoch || isMarked || baseOffset >= this.#verifiedEnd) this.#differing = [];
    else if (this.#differing.length < 2) this.#differing.push({ batch: header, known });
    return undefined;
  }

  /** Called after the last valid batch. */
  finish(endOffset: number): void {
    const { epochs } = this.#facts;
    const [single, second] = this.#differing;
    if (single !== undefined && second === undefined) {
      // No CRC covers the epoch. Without a second witness, the batch is corrupt or was never confirmed (row 62).
      const { baseOffset, partitionLeaderEpoch: epoch } = single.batch;
      if (epochs[epoch] === baseOffset) delete epochs[epoch];
      if (single.known > (numbersIn(epochs).at(-1) ?? -1)) epochs[single.known] = baseOffset;
      return;
    }
    // A leader may have reported an epoch that has no batch yet (row 62). A log without batches keeps its last epoch.
    const from = endOffset > this.#facts.startOffset ? endOffset : 0;
    const all = [...this.#checkpoint, ...this.#marked];
    const atEnd = all.filter(({ startOffset }) => startOffset >= from && startOffset <= endOffset);
    const assigned = Math.max(-1, ...atEnd.map(({ epoch }) => epoch));
    if (assigned > (numbersIn(epochs).at(-1) ?? -1)) epochs[assigned] = endOffset;
  }
}
