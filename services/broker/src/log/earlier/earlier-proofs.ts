import { crc32c } from '@naru/record';
import type { Disk } from '@naru/runtime';
import { isOriginal } from '../segment/batch-scan.ts';
import { logSuffix, segmentName } from '../segment/segment.ts';
import { describeSegment } from '../state/description.ts';
import { type LogFacts, numbersIn } from '../state/facts.ts';
import type { EarlierLog } from './earlier-log.ts';

const proofPattern = /^(\d{20}\.[a-z]+)\.(\d+)_(-?\d+)_(-1|\d+)\.proof(?:\.tmp)?$/;
const derivedPattern = /^(\d{20})\.(snapshot|txnindex)$/;

interface Proof {
  /** Of a derived file, or of the first batch of a segment. That of an empty segment is -1. */
  readonly checksum: number;
  /** The leader epoch of the last batch that a derived file reflects, unless it is negative. */
  readonly epoch: number;
}

/** The files `<file>.<log>_<epoch>_<checksum>.proof`, which tie a file to its log (row 98). */
export class EarlierProofs {
  readonly #disk: Disk;
  readonly #log: EarlierLog;
  readonly #proofs = new Map<string, Proof[]>();

  constructor(disk: Disk, log: EarlierLog) {
    this.#disk = disk;
    this.#log = log;
    const logId = crc32c(Buffer.from(`${log.topicId}:${log.partition}`));
    for (const name of log.proofs === 'outdated' ? [] : log.files) {
      const [, file, id, epoch, checksum] = proofPattern.exec(name) ?? [];
      if (file !== undefined && Number(id) === logId)
        this.#proofs.set(file, [...this.#of(file), { epoch: Number(epoch), checksum: Number(checksum) }]);
    }
  }

  /** Where all segments have a proof, one without it is foreign, or has no batch that this replica has confirmed. */
  async admitsSegment(baseOffset: number, firstCrc: number): Promise<boolean> {
    const name = segmentName(baseOffset) + logSuffix;
    const checksums = this.#of(name).map(({ checksum }) => checksum);
    if (checksums.length === 0 ? this.#log.proofs !== 'all' : checksums.includes(firstCrc >>> 0)) return true;
    if (checksums.length > 0 && checksums.every((checksum) => checksum === -1)) return false;
    // Compaction and salvage replace the first batch without changing the proof.
    let isReplaced = true;
    const source = { path: `${this.#log.directory}/${name}`, baseOffset, mayHaveGaps: false };
    await describeSegment(this.#disk, source, (first) => {
      isReplaced = !isOriginal(first);
      return 'only the first batch is needed';
    });
    return isReplaced;
  }

  /** The facts must have the epochs and the segments. A file that they do not describe is rebuilt. */
  async describeDerivedFiles(facts: LogFacts): Promise<void> {
    const { directory, files, proofs } = this.#log;
    const epochs = numbersIn(facts.epochs);
    for (const name of files) {
      const [, offset, kind] = derivedPattern.exec(name) ?? [];
      if (kind === undefined) continue;
      const end = kind === 'snapshot' ? Number(offset) : (facts.segments[Number(offset)]?.extent?.endOffset ?? 0);
      const actual = epochs.findLast((epoch) => (facts.epochs[epoch] as number) < end);
      const found = this.#of(name);
      if (found.some(({ epoch }) => epoch >= 0 && epoch !== (actual ?? epoch))) continue;
      if (found.length > 0) facts.files[name] = found.map(({ checksum }) => checksum);
      else if (proofs === 'some' || proofs === 'outdated')
        facts.files[name] = [crc32c(await this.#disk.readFile(`${directory}/${name}`))];
    }
  }

  #of(file: string): readonly Proof[] {
    return this.#proofs.get(file) ?? [];
  }
}
