import { crc32c } from '@naru/record';
import { type Disk, isDiskError, isDiskShortage, LazyMap } from '@naru/runtime';
import type { LeaderEpochs } from '../leader-epochs.ts';
import type { EndOffset } from '../log-types.ts';
import { logSuffix, type Segment, segmentName } from '../segment/segment.ts';
import type { SegmentList } from '../segment/segment-list.ts';
import { swapSuffix } from '../segment/segment-swap.ts';
import { readIfExists } from './checkpoint-file.ts';
import type { EpochStart } from './epoch-marks.ts';
import { MarkerFiles, offsetBefore } from './marker-files.ts';

const markPattern = /^(\d{20}\.[a-z]+)\.(\d+)_(-?\d+)_(-1|\d+)\.proof(?:\.tmp)?$/;
/** The files that are derived from batches, and that only a scan of the log could verify. */
const derivedPattern = /^\d{20}\.(snapshot|txnindex)$/;

interface Proof {
  /** The CRC-32C of a derived file, or the CRC of the first batch of a segment. */
  readonly checksum: number;
  /** The leader epoch of the last batch that a derived file reflects, -1, or `provisionalEpoch`. */
  readonly epoch: number;
}

/** The proof of a segment that has no durable batch. No batch has this checksum. */
const emptyProof: Proof = { epoch: -1, checksum: -1 };
/** Earlier releases remove `.tmp` files when they open a log, so their appends cannot contradict this proof. */
export const emptyProofSuffix = '.proof.tmp';

/** Marks the proof that recovery has written for a segment without one. Earlier releases take it for a normal proof. */
const provisionalEpoch = -2;

/**
 * With the offset of a batch, this suffix stands for the batch's leader epoch in the name of a proof. No such file
 * exists.
 */
const epochSuffix = '.epoch';

function isEmptyProof({ checksum }: Proof): boolean {
  return checksum === emptyProof.checksum;
}

function isProvisional({ epoch }: Proof): boolean {
  return epoch === provisionalEpoch;
}

/** Such a proof gives way to the final proof of the segment's first batch. */
function isTemporary(proof: Proof): boolean {
  return isEmptyProof(proof) || isProvisional(proof);
}

export function isProofFile(name: string): boolean {
  return markPattern.test(name);
}

/** The name of the file to which a proof belongs; undefined for other names. */
export function provenFileOf(name: string): string | undefined {
  return markPattern.exec(name)?.[1];
}

function fileOf({ baseOffset }: Segment): string {
  return segmentName(baseOffset) + logSuffix;
}

/** Durably removes the proof that a segment is empty, after a repair has replaced the segment of a closed log. */
export async function removeEmptyProof(disk: Disk, directory: string, file: string): Promise<void> {
  for (const name of await disk.list(directory)) {
    if (!name.startsWith(file) || !name.endsWith(emptyProofSuffix)) continue;
    await disk.remove(`${directory}/${name}`);
    await disk.syncDirectory(directory);
  }
}

export interface FileProofsOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly topicId: string;
  readonly partition: number;
  /**
   * The files that are accepted as they are: `all` if the last release that used the directory kept no proofs, because
   * the proofs may then be outdated, and those without a proof if that release is unknown.
   */
  readonly adoptsFiles?: 'all' | 'unproven' | undefined;
}

/**
 * Ties files to their log (row 98). A file of another partition, of a deleted topic or of a truncated history is
 * well-formed, and Kafka's formats have no field that would expose it. Each segment, producer snapshot and transaction
 * index therefore has an empty marker file, `<file>.<log>_<epoch>_<checksum>.proof`.
 *
 * A derived file without its proof is rebuilt. A segment that contradicts its proof is damage, but one without a proof
 * is accepted, so that the loss of a marker file costs no record. An empty segment therefore has a proof too. Its first
 * append adds the proof of the batch, and the sync that makes the batch durable leaves only that proof. A segment that
 * recovery finds without a proof gets a provisional one, until the log has led or has matched that of a leader. So does
 * the leader epoch of the last batch, if no other file confirms it (row 66).
 *
 * The methods that use the disk throw `DiskError`.
 */
export class FileProofs extends MarkerFiles {
  /** Set when recovery has verified the epochs. */
  epochs: LeaderEpochs | undefined;
  readonly #logId: number;
  /** Keyed by file name. A file has several proofs while one replaces another, or if an outdated one was restored. */
  readonly #proofs = new LazyMap<string, readonly Proof[]>();
  /** The names of the marker files that do not exist yet. */
  #unwritten: string[] = [];
  #needsSettling = false;
  readonly #adoptsAll: boolean;
  #mayHaveProvisional = false;

  private constructor(options: FileProofsOptions) {
    super(options.disk, options.directory);
    this.#logId = crc32c(Buffer.from(`${options.topicId}:${options.partition}`));
    this.#adoptsAll = options.adoptsFiles === 'all';
  }

  /** Removes the marker files of other logs, and those whose file is gone. */
  static async load(options: FileProofsOptions, names: readonly string[]): Promise<FileProofs> {
    const proofs = new FileProofs(options);
    // Recovery finishes an interrupted swap later, and the cleaned segment keeps the proof of the one that it replaces.
    const present = new Set(
      names.map((name) => (name.endsWith(swapSuffix) ? name.slice(0, -swapSuffix.length) : name)),
    );
    const obsolete: string[] = [];
    for (const name of names) {
      const [, file, logId, epoch, checksum] = markPattern.exec(name) ?? [];
      if (file === undefined) continue;
      proofs.#mayHaveProvisional ||= Number(epoch) === provisionalEpoch;
      const isNeeded = file.endsWith(epochSuffix) ? Number(epoch) === provisionalEpoch : present.has(file);
      if (options.adoptsFiles === 'all' || Number(logId) !== proofs.#logId || !isNeeded) obsolete.push(name);
      else proofs.#proofs.set(file, [...proofs.#of(file), { epoch: Number(epoch), checksum: Number(checksum) }]);
    }
    proofs.#needsSettling = [...proofs.#proofs].some(([, ofFile]) => ofFile.length > 1);
    await proofs.removeDurably(obsolete);
    for (const file of options.adoptsFiles ? names.filter((name) => derivedPattern.test(name)) : []) {
      if (proofs.#of(file).length > 0) continue;
      proofs.#add(file, { epoch: -1, checksum: crc32c(await options.disk.readFile(proofs.pathOf(file))) });
      proofs.#needsSettling = true;
    }
    return proofs;
  }

  /** The content of a derived file, unless it is missing or does not reflect this log's batches below `end`. */
  async read(file: string, end: EndOffset): Promise<Uint8Array | undefined> {
    const bytes = await readIfExists(this.disk, this.pathOf(file));
    const actual = bytes && crc32c(bytes);
    return this.#of(file).some(({ checksum }) => checksum === actual) && this.fitsEpochs(file, end) ? bytes : undefined;
  }

  /** Two histories of a log that have the same epoch at an offset are identical up to that offset (L5). */
  fitsEpochs(file: string, end: EndOffset): boolean {
    const actual = this.#epochBefore(end);
    return actual < 0 || this.#of(file).every(({ epoch }) => epoch < 0 || epoch === actual);
  }

  /** Durably writes a derived file that reflects the batches below `end`. Its proof needs no sync of its own. */
  async write(file: string, end: EndOffset, content: Uint8Array): Promise<void> {
    await this.removeAll(this.#withdraw(file));
    this.#add(file, { epoch: this.#epochBefore(end), checksum: crc32c(content) });
    await this.#persist();
    await this.disk.replaceFile(this.pathOf(file), content);
  }

  /** Like `write`, for a file whose old content is also correct. A crash leaves one of the two with its proof. */
  async rewrite(file: string, end: EndOffset, content: Uint8Array): Promise<void> {
    const { disk, directory } = this;
    const proof = { epoch: this.#epochBefore(end), checksum: crc32c(content) };
    this.#proofs.set(file, [...this.#of(file), proof]);
    this.#unwritten.push(this.#markOf(file, proof));
    await this.#persist();
    await disk.syncDirectory(directory);
    await disk.replaceFile(this.pathOf(file), content);
    await this.removeAll(this.#withdraw(file, ({ checksum }) => checksum !== proof.checksum));
  }

  /** Removes a derived file. Durable after a sync of the directory. */
  remove(file: string): Promise<void> {
    return this.removeAll([file, ...this.#withdraw(file)]);
  }

  /** Records the first batch of a segment, unless it is already known. */
  noteStart(segment: Segment, batchCrc: number): void {
    const file = fileOf(segment);
    const proof = { epoch: -1, checksum: batchCrc >>> 0 };
    // The batch may be acknowledged before any sync, and must then survive a crash of the process.
    if (this.#of(file).every(isEmptyProof) && !this.#addNow(file, proof))
      this.#unwritten.push(this.#markOf(file, proof));
  }

  /** Records the first batch that recovery has found in a segment, if the segment has no proof. */
  adoptStart(segment: Segment, batchCrc: number): void {
    if (this.#of(fileOf(segment)).length > 0) return;
    this.#add(fileOf(segment), { epoch: this.#adoptsAll ? -1 : provisionalEpoch, checksum: batchCrc >>> 0 });
    this.#mayHaveProvisional ||= !this.#adoptsAll;
    this.#needsSettling = true;
  }

  /** Records the epoch that recovery has taken from the last batch. The rebuilt checkpoint would seem to confirm it. */
  adoptEpoch({ epoch, startOffset }: EpochStart): void {
    if (this.#adoptsAll) return;
    this.#add(segmentName(startOffset) + epochSuffix, { epoch: provisionalEpoch, checksum: epoch });
    this.#mayHaveProvisional = true;
    this.#needsSettling = true;
  }

  /** The offset from which the log has only provisional proofs, of its segments or of its last epoch. */
  unprovenFrom(segments: SegmentList): number | undefined {
    if (!this.#mayHaveProvisional) return undefined;
    const [file = ''] =
      [...this.#proofs].find(([file, proofs]) => file.endsWith(epochSuffix) && proofs.every(isProvisional)) ?? [];
    return this.firstUnproven(segments)?.baseOffset ?? offsetBefore(epochSuffix, file);
  }

  /** The first segment that has only a provisional proof, and may therefore belong to another log. */
  firstUnproven(segments: SegmentList): Segment | undefined {
    if (!this.#mayHaveProvisional) return undefined;
    return segments.snapshot().find((segment) => this.#proofs.get(fileOf(segment))?.every(isProvisional));
  }

  /** Makes the provisional proofs final. Durable after `settle` and a sync of the directory. */
  acceptSegments(): void {
    if (!this.#mayHaveProvisional) return;
    this.#mayHaveProvisional = false;
    for (const [file, ofFile] of [...this.#proofs]) {
      if (!ofFile.every(isProvisional)) continue;
      const final = ofFile.map((proof) => ({ ...proof, epoch: -1 }));
      this.#proofs.set(file, [...ofFile, ...final]);
      this.#unwritten.push(...final.map((proof) => this.#markOf(file, proof)));
      this.#needsSettling = true;
    }
  }

  /** Records that a segment is empty, if it is. In a damaged log, a segment may only appear to be empty. */
  noteIfEmpty(segment: Segment): void {
    if (segment.isEmpty && !this.#of(fileOf(segment)).some(isEmptyProof)) this.#addNow(fileOf(segment), emptyProof);
  }

  isStartOf(segment: Segment, batchCrc: number): boolean {
    return this.#of(fileOf(segment)).some(({ checksum }) => checksum === batchCrc >>> 0);
  }

  isProvenEmpty(segment: Segment): boolean {
    const proofs = this.#of(fileOf(segment));
    return proofs.length > 0 && proofs.every(isEmptyProof);
  }

  /** Called after segments were removed or emptied, and before other batches take their place. */
  fitTo(segments: readonly Segment[]): Promise<void> {
    const byFile = new Map(segments.map((segment) => [fileOf(segment), segment]));
    const outdated = [...this.#proofs].flatMap(([file]) => {
      const offset = offsetBefore(epochSuffix, file);
      const isRemoved =
        offset !== undefined && !segments.some((each) => each.baseOffset <= offset && offset < each.nextOffset);
      if (!file.endsWith(logSuffix)) return isRemoved ? this.#withdraw(file) : [];
      const segment = byFile.get(file);
      if (segment === undefined) return this.#withdraw(file);
      return segment.isEmpty ? this.#withdraw(file, (proof) => !isEmptyProof(proof)) : [];
    });
    return this.removeDurably(outdated);
  }

  /** Whether `settle` and a sync of the directory are due before the latest batches count as durable. */
  get needsSettling(): boolean {
    return this.#needsSettling;
  }

  /**
   * Withdraws the temporary proofs of each segment that has a final one, and creates the missing marker files. Resolves
   * with the shortage that has prevented one, because the caller must still sync its segments.
   */
  async settle(): Promise<unknown> {
    const { disk } = this;
    this.#needsSettling = false;
    for (const [file, proofs] of [...this.#proofs]) {
      const start = proofs.find((proof) => !isTemporary(proof));
      if (start === undefined) continue;
      for (const name of this.#withdraw(file, isTemporary)) {
        try {
          // A rename is atomic, so a power failure leaves at least one of the two proofs.
          await disk.rename(this.pathOf(name), this.pathOf(this.#markOf(file, start)));
        } catch (error) {
          if (!isDiskShortage(error) && !isDiskError(error, 'not-found')) throw error;
          await disk.remove(this.pathOf(name));
        }
      }
    }
    return this.#persist().catch((error: unknown) => {
      if (!isDiskShortage(error)) throw error;
      this.#needsSettling = true;
      return error;
    });
  }

  get isDirty(): boolean {
    return this.#unwritten.length > 0;
  }

  /** Creates the missing marker files. Durable after a sync of the directory. */
  async #persist(): Promise<void> {
    for (const name of this.#unwritten) {
      await this.create(name);
      this.#unwritten = this.#unwritten.filter((each) => each !== name);
    }
  }

  #of(file: string): readonly Proof[] {
    return this.#proofs.get(file) ?? [];
  }

  #epochBefore(end: EndOffset): number {
    return this.epochs?.epochOf(end - 1) ?? -1;
  }

  #add(file: string, proof: Proof): void {
    this.#proofs.set(file, [proof]);
    this.#unwritten.push(this.#markOf(file, proof));
  }

  /** Adds a proof to those of the file. Returns false if a shortage has prevented the creation of its marker file. */
  #addNow(file: string, proof: Proof): boolean {
    this.#proofs.set(file, [...this.#of(file), proof]);
    this.#needsSettling = true;
    try {
      const mark = this.disk.openNow(this.pathOf(this.#markOf(file, proof)), { create: true });
      mark.close().catch(() => {});
      return true;
    } catch (error) {
      if (isDiskShortage(error)) return false;
      throw error;
    }
  }

  /** Returns the names of the marker files to remove. */
  #withdraw(file: string, isOutdated: (proof: Proof) => boolean = () => true): readonly string[] {
    const names = this.#of(file).flatMap((proof) => (isOutdated(proof) ? this.#markOf(file, proof) : []));
    const kept = this.#of(file).filter((proof) => !isOutdated(proof));
    if (kept.length > 0) this.#proofs.set(file, kept);
    else this.#proofs.delete(file);
    this.#unwritten = this.#unwritten.filter((name) => !names.includes(name));
    return names;
  }

  #markOf(file: string, proof: Proof): string {
    return `${file}.${this.#logId}_${proof.epoch}_${proof.checksum}${isEmptyProof(proof) ? emptyProofSuffix : '.proof'}`;
  }
}
