import { crc32c } from '@naru/record';
import { type Disk, LazyMap } from '@naru/runtime';
import type { LeaderEpochs } from '../leader-epochs.ts';
import type { EndOffset } from '../log-types.ts';
import { baseOffsetOf, logSuffix, type Segment, segmentName } from '../segment/segment.ts';
import { readIfExists } from './checkpoint-file.ts';

const markPattern = /^(\d{20}\.[a-z]+)\.(\d+)_(-?\d+)_(\d+)\.proof$/;
/** The files that are derived from batches, and that only a scan of the log could verify. */
const derivedPattern = /^\d{20}\.(snapshot|txnindex)$/;

interface Proof {
  /** The CRC-32C of a derived file, or the CRC of the first batch of a segment. */
  readonly checksum: number;
  /** The leader epoch of the last batch that a derived file reflects, or -1. */
  readonly epoch: number;
}

export interface FileProofsOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly topicId: string;
  readonly partition: number;
  /** The last release that used the directory may not have kept proofs, so the files are accepted as they are. */
  readonly adoptsFiles?: boolean | undefined;
}

/**
 * Ties files to their log (row 98). A file of another partition, of a deleted topic or of a truncated history is
 * well-formed, and Kafka's formats have no field that would expose it. Each segment, producer snapshot and transaction
 * index therefore has an empty marker file, `<file>.<log>_<epoch>_<checksum>.proof`.
 *
 * A derived file without its proof is rebuilt. A segment that contradicts its proof is damage. The methods that use the
 * disk throw `DiskError`.
 */
export class FileProofs {
  /** Set when recovery has verified the epochs. */
  epochs: LeaderEpochs | undefined;
  readonly #options: FileProofsOptions;
  readonly #logId: number;
  /** Keyed by file name. A file has several proofs only if an outdated marker file was restored. */
  readonly #proofs = new LazyMap<string, readonly Proof[]>();
  /** The names of the marker files that do not exist yet. */
  #unwritten: string[] = [];

  private constructor(options: FileProofsOptions) {
    this.#options = options;
    this.#logId = crc32c(Buffer.from(`${options.topicId}:${options.partition}`));
  }

  /** Removes the marker files of other logs, and those whose file is gone. */
  static async load(options: FileProofsOptions, names: readonly string[]): Promise<FileProofs> {
    const proofs = new FileProofs(options);
    const present = new Set(names);
    const obsolete: string[] = [];
    for (const name of names) {
      const [, file, logId, epoch, checksum] = markPattern.exec(name) ?? [];
      if (file === undefined) continue;
      if (options.adoptsFiles || Number(logId) !== proofs.#logId || !present.has(file)) obsolete.push(name);
      else proofs.#proofs.set(file, [...proofs.#of(file), { epoch: Number(epoch), checksum: Number(checksum) }]);
    }
    await proofs.#removeDurably(obsolete);
    for (const file of options.adoptsFiles ? names.filter((name) => derivedPattern.test(name)) : []) {
      proofs.#add(file, { epoch: -1, checksum: crc32c(await options.disk.readFile(proofs.#pathOf(file))) });
    }
    return proofs;
  }

  /** The content of a derived file, unless it is missing or does not reflect this log's batches below `end`. */
  async read(file: string, end: EndOffset): Promise<Uint8Array | undefined> {
    const bytes = await readIfExists(this.#options.disk, this.#pathOf(file));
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
    await this.#removeAll(this.#withdraw(file));
    this.#add(file, { epoch: this.#epochBefore(end), checksum: crc32c(content) });
    await this.persist();
    await this.#options.disk.replaceFile(this.#pathOf(file), content);
  }

  /** Removes a derived file. Durable after a sync of the directory. */
  remove(file: string): Promise<void> {
    return this.#removeAll([file, ...this.#withdraw(file)]);
  }

  /** Records the first batch of a segment, unless it is already known. */
  noteStart({ baseOffset }: Segment, batchCrc: number): void {
    const file = segmentName(baseOffset) + logSuffix;
    if (this.#of(file).length === 0) this.#add(file, { epoch: -1, checksum: batchCrc >>> 0 });
  }

  isStartOf({ baseOffset }: Segment, batchCrc: number): boolean {
    return this.#of(segmentName(baseOffset) + logSuffix).some(({ checksum }) => checksum === batchCrc >>> 0);
  }

  /** Called after segments were removed or emptied, and before other batches take their place. */
  fitTo(segments: readonly Segment[]): Promise<void> {
    const used = new Set(segments.flatMap(({ isEmpty, baseOffset }) => (isEmpty ? [] : baseOffset)));
    const gone = [...this.#proofs].filter(([file]) => file.endsWith(logSuffix) && !used.has(baseOffsetOf(file) ?? -1));
    return this.#removeDurably(gone.flatMap(([file]) => this.#withdraw(file)));
  }

  get isDirty(): boolean {
    return this.#unwritten.length > 0;
  }

  /** Creates the missing marker files. Durable after a sync of the directory. */
  async persist(): Promise<void> {
    for (const name of this.#unwritten) {
      await (await this.#options.disk.open(this.#pathOf(name), { create: true })).close();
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

  /** Returns the names of the marker files to remove. */
  #withdraw(file: string): readonly string[] {
    const names = this.#of(file).map((proof) => this.#markOf(file, proof));
    this.#proofs.delete(file);
    this.#unwritten = this.#unwritten.filter((name) => !names.includes(name));
    return names;
  }

  async #removeAll(names: readonly string[]): Promise<void> {
    for (const name of names) await this.#options.disk.remove(this.#pathOf(name));
  }

  async #removeDurably(names: readonly string[]): Promise<void> {
    await this.#removeAll(names);
    if (names.length > 0) await this.#options.disk.syncDirectory(this.#options.directory);
  }

  #markOf(file: string, { epoch, checksum }: Proof): string {
    return `${file}.${this.#logId}_${epoch}_${checksum}.proof`;
  }

  #pathOf(name: string): string {
    return `${this.#options.directory}/${name}`;
  }
}
