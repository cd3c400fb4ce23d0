import { type BatchHeader, crc32c } from '@naru/record';
import type { Disk } from '@naru/runtime';
import { decodeCheckedJson } from '../files/checked-json.ts';
import { parseCheckpoint, readIfExists } from '../files/checkpoint-file.ts';
import type { EpochStart } from '../leader-epochs.ts';
import type { LogDamage } from '../log-types.ts';
import { isOriginal } from '../segment/batch-scan.ts';
import { baseOffsetsIn, indexSuffix, logSuffix, offsetBefore, segmentName } from '../segment/segment.ts';
import { swapSuffix } from '../segment/segment-swap.ts';
import { type Description, describeSegment, learnInto } from '../state/description.ts';
import { emptyFacts, type LogFacts, type LogIdentity, numbersIn } from '../state/facts.ts';
import { transactionIndexSuffix } from '../transactions/transaction-index-format.ts';
import type { EarlierEntry } from './earlier-manifest.ts';
import { logStartOf } from './log-start.ts';

/** A log of formats 1 to 3, with what its data directory says about it. */
export interface EarlierLog extends LogIdentity {
  readonly directory: string;
  readonly files: readonly string[];
  readonly leases: readonly string[];
  readonly lease: string;
  readonly journalEpochs: EpochStart[];
  readonly entry: EarlierEntry | undefined;
  /** The files that have a `.proof` file with their checksum. */
  readonly proofs: 'all' | 'some' | 'outdated';
  readonly recoveryPoint: number;
  readonly checkpointedStart: number;
  readonly cleanedTo: number;
  readonly wasCleanShutdown: boolean;
}

/** The content of the file `compacted`, which format 1 leaves empty. */
interface Compaction {
  readonly version: 1;
  readonly removedBelow: number;
  readonly copiedAt: number;
  readonly segments: readonly {
    readonly baseOffset: number;
    readonly nextOffset: number;
    readonly sizeBytes: number;
    readonly offsetsSum: number;
    readonly recordsCount?: number;
  }[];
}

const proofPattern = /^(\d{20}\.[a-z]+)\.(\d+)_-?\d+_(-1|\d+)\.proof(?:\.tmp)?$/;
const derivedPattern = /^\d{20}\.(snapshot|txnindex)$/;
const repairedSuffix = '.repaired.cleaned';

/**
 * Reads the whole log unless it has a verified epoch checkpoint and an entry in the manifest. Where the marker files
 * contradict a segment, the result does too, so that recovery finds the damage. Throws `DiskError`, `StorageError`.
 */
export async function factsOf(disk: Disk, log: EarlierLog): Promise<LogFacts> {
  const { directory, entry, recoveryPoint } = log;
  const files = await withoutRepairs(disk, log);
  const facts = { ...emptyFacts(log, log.lease), recoveryPoint, cleanedTo: log.cleanedTo };
  const { epochs, isVerified } = await readEpochs(disk, log);
  facts.startOffset = logStartOf(log, epochs[0]?.startOffset);
  const compaction = await readCompaction(disk, log, facts);
  const aborts = files.flatMap(
    (name) => offsetBefore('.firstabort', name) ?? offsetBefore(transactionIndexSuffix, name) ?? [],
  );
  const firstAbort = Math.min(...aborts, entry?.firstAbort ?? Number.POSITIVE_INFINITY);
  if (Number.isFinite(firstAbort)) facts.firstAbort = firstAbort;
  // The checkpoint has the epochs of the synced batches, and may lack later ones.
  const knownEnd = isVerified && entry !== undefined ? recoveryPoint : 0;
  for (const { epoch, startOffset } of epochs) if (startOffset < knownEnd) facts.epochs[epoch] = startOffset;
  const proofs = proofsIn(log);
  const endOffset = await describeSegments(disk, { ...log, files }, facts, { knownEnd, compaction, proofs });
  const marked = files.flatMap((name) => {
    const [, epoch, startOffset] = /^(\d+)_(\d+)\.epoch\.tmp$/.exec(name) ?? [];
    return epoch === undefined ? [] : { epoch: Number(epoch), startOffset: Number(startOffset) };
  });
  // A leader may have reported an epoch that has no batch yet (row 62).
  const atEnd = [...epochs, ...marked, ...log.journalEpochs].filter(({ startOffset }) => startOffset === endOffset);
  const assigned = Math.max(-1, ...atEnd.map(({ epoch }) => epoch));
  if (assigned > (numbersIn(facts.epochs).at(-1) ?? -1)) facts.epochs[assigned] = endOffset;
  for (const name of files.filter((each) => derivedPattern.test(each))) {
    const checksums =
      proofs.get(name) ?? (log.proofs === 'all' ? [] : [crc32c(await disk.readFile(`${directory}/${name}`))]);
    if (checksums.length > 0) facts.files[name] = checksums;
  }
  if (files.includes('damaged')) facts.damage = await readDamage(disk, directory);
  return facts;
}

/** Installs a replacement whose damaged segment is already quarantined. */
async function withoutRepairs(disk: Disk, { directory, files }: EarlierLog): Promise<readonly string[]> {
  const name = files.find((each) => each.endsWith(repairedSuffix))?.slice(0, -repairedSuffix.length);
  if (name === undefined || files.includes(name)) return files;
  await disk.rename(`${directory}/${name}${repairedSuffix}`, `${directory}/${name}`);
  return disk.list(directory);
}

async function readEpochs(disk: Disk, log: EarlierLog): Promise<{ epochs: EpochStart[]; isVerified: boolean }> {
  const bytes = (await readIfExists(disk, `${log.directory}/leader-epoch-checkpoint`)) ?? new Uint8Array(0);
  const lines = parseCheckpoint(bytes, 2)?.filter((fields) => fields.every((text) => /^\d{1,15}$/.test(text)));
  const epochs = (lines ?? []).map(([epoch, start]) => ({ epoch: Number(epoch), startOffset: Number(start) }));
  const marks = log.files.filter((name) => name.endsWith('.epochcrc'));
  const isVerified = marks.length === 1 && Number.parseInt(marks[0] as string, 16) === crc32c(bytes);
  return { epochs, isVerified: isVerified && !log.files.includes('leader-epoch-checkpoint.tmp') };
}

async function readCompaction(disk: Disk, log: EarlierLog, facts: LogFacts): Promise<Compaction | undefined> {
  const bytes = await readIfExists(disk, `${log.directory}/compacted`);
  const stored = bytes && decodeCheckedJson<Compaction>(bytes, 1);
  const listed = log.entry?.removedBelow;
  if (bytes === undefined && listed === undefined) return undefined;
  // Without a record, the worst case is assumed.
  facts.removedBelow = Math.max(
    stored?.removedBelow ?? listed ?? Math.max(log.cleanedTo, log.recoveryPoint),
    listed ?? 0,
  );
  facts.copiedAt = stored?.copiedAt ?? 0;
  return stored;
}

/** The valid checksums by file name. That of a segment is the CRC of its first batch, or -1 if it is empty. */
function proofsIn({ files, topicId, partition, proofs }: EarlierLog): Map<string, number[]> {
  const logId = crc32c(Buffer.from(`${topicId}:${partition}`));
  const found = new Map<string, number[]>();
  for (const name of proofs === 'outdated' ? [] : files) {
    const [, file, id, checksum] = proofPattern.exec(name) ?? [];
    if (file !== undefined && Number(id) === logId) found.set(file, [...(found.get(file) ?? []), Number(checksum)]);
  }
  return found;
}

interface Evidence {
  /** The facts have the epochs and the first ABORT marker below this offset. */
  readonly knownEnd: number;
  readonly compaction: Compaction | undefined;
  readonly proofs: ReadonlyMap<string, readonly number[]>;
}

/** Returns the end of the valid batches. A complete `.swap` file takes the place of the segments that it covers. */
async function describeSegments(disk: Disk, log: EarlierLog, facts: LogFacts, evidence: Evidence): Promise<number> {
  const { directory, files } = log;
  const baseOffsets = [...new Set(baseOffsetsIn(files.map((name) => name.replace(swapSuffix, ''))))];
  const learn = learnInto(facts);
  let [endOffset, swappedEnd] = [facts.startOffset, 0];
  for (const [i, baseOffset] of baseOffsets.entries()) {
    if (baseOffset < swappedEnd) continue;
    const name = segmentName(baseOffset) + logSuffix;
    const source = { path: `${directory}/${name}`, baseOffset, mayHaveGaps: facts.removedBelow !== undefined };
    const swap = { ...source, path: source.path + swapSuffix, mayHaveGaps: true };
    const isSwapped =
      files.includes(name + swapSuffix) && (!files.includes(name) || !(await describeSegment(disk, swap)).bad);
    const cleaned = evidence.compaction?.segments.find((each) => each.baseOffset === baseOffset);
    const next = baseOffsets[i + 1];
    const isKnown = next === undefined ? log.wasCleanShutdown && evidence.knownEnd > 0 : next <= evidence.knownEnd;
    let recordsCount = 0;
    const visit = (header: BatchHeader, batch: Uint8Array): string | undefined => {
      recordsCount += header.recordsCount;
      return header.lastOffset < evidence.knownEnd ? undefined : learn(header, batch);
    };
    const size = isSwapped ? undefined : (await disk.stat(source.path))?.size;
    let found: Description | undefined;
    if (isKnown && size !== undefined && size === (cleaned?.sizeBytes ?? size)) {
      found = await describeSegment(disk, { ...source, position: await lastIndexedPosition(disk, source.path, size) });
      if (found.bad || found.extent.endOffset !== (next ?? evidence.knownEnd)) found = undefined;
    }
    found ??= await describeSegment(disk, isSwapped ? swap : source, visit);
    let { extent } = found;
    const isCleaned = !isSwapped && cleaned?.nextOffset === extent.endOffset;
    if (isCleaned && cleaned.sizeBytes === extent.bytes) extent = { ...extent, offsetsSum: cleaned.offsetsSum };
    // A version from before the cleaning may have records whose tombstone is gone.
    const isOlder = isCleaned && recordsCount > (cleaned.recordsCount ?? recordsCount);
    const isForeign = !isSwapped && (await contradicts(disk, source.path, baseOffset, evidence.proofs.get(name)));
    facts.segments[baseOffset] = isOlder || isForeign ? {} : { firstCrc: found.firstCrc, extent };
    endOffset = Math.max(endOffset, extent.endOffset);
    if (isSwapped) swappedEnd = extent.endOffset;
  }
  return endOffset;
}

/** Compaction and salvage replace batches without changing the proof. */
async function contradicts(
  disk: Disk,
  path: string,
  baseOffset: number,
  proof: readonly number[] = [],
): Promise<boolean> {
  let isForeign = false;
  if (proof.length === 0) return false;
  await describeSegment(disk, { path, baseOffset, mayHaveGaps: false }, (first) => {
    isForeign = isOriginal(first) && !proof.includes(first.crc);
    return 'only the first batch is needed';
  });
  return isForeign;
}

async function lastIndexedPosition(disk: Disk, path: string, sizeBytes: number): Promise<number> {
  const bytes = Buffer.from((await readIfExists(disk, path.replace(/\.log$/, indexSuffix))) ?? []);
  const position = bytes.length < 4 ? 0 : bytes.readInt32BE(bytes.length - 4);
  return position > 0 && position < sizeBytes ? position : 0;
}

/** An unreadable file makes recovery read the whole log. */
async function readDamage(disk: Disk, directory: string): Promise<LogDamage> {
  const bytes = await disk.readFile(`${directory}/damaged`);
  try {
    const damage = JSON.parse(Buffer.from(bytes).toString()) as LogDamage;
    if (Number.isSafeInteger(damage.offset) && typeof damage.reason === 'string') return damage;
  } catch {
    // Like an incomplete description.
  }
  return { offset: -1, file: directory, position: 0, reason: 'an earlier release has found damage' };
}
