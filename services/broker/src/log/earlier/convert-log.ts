import type { Disk } from '@naru/runtime';
import { decodeCheckedJson } from '../files/checked-json.ts';
import { readIfExists } from '../files/checkpoint-file.ts';
import type { LogDamage } from '../log-types.ts';
import { baseOffsetsIn, logSuffix, offsetBefore, segmentName } from '../segment/segment.ts';
import { swapSuffix } from '../segment/segment-swap.ts';
import { emptyFacts, type LogFacts } from '../state/facts.ts';
import { transactionIndexSuffix } from '../transactions/transaction-index-format.ts';
import { EarlierEpochs } from './earlier-epochs.ts';
import type { Compaction, EarlierLog } from './earlier-log.ts';
import { EarlierProofs } from './earlier-proofs.ts';
import { EarlierSegments } from './earlier-segments.ts';
import { logStartOf } from './log-start.ts';

const repairedSuffix = '.repaired.cleaned';

/**
 * Where the earlier files contradict a segment, the result does too, so that recovery finds the damage. Throws
 * `DiskError`, `StorageError`.
 */
export async function factsOf(disk: Disk, found: EarlierLog, lease: string): Promise<LogFacts> {
  const log = { ...found, files: await withoutRepairs(disk, found) };
  const { directory, files, entry, recoveryPoint = 0 } = log;
  const facts: LogFacts = { ...emptyFacts(log, lease), recoveryPoint, cleanedTo: log.cleanedTo };
  const marked = files.includes('damaged') ? await readDamage(disk, directory) : undefined;
  const epochs = await EarlierEpochs.read(disk, log, facts, marked);
  facts.startOffset = await logStartOf(disk, log, epochs.firstStart);
  const compaction = await readCompaction(disk, log);
  if (compaction !== undefined) [facts.removedBelow, facts.copiedAt] = [compaction.removedBelow, compaction.copiedAt];
  const aborts = files.flatMap(
    (name) => offsetBefore('.firstabort', name) ?? offsetBefore(transactionIndexSuffix, name) ?? [],
  );
  // Only the manifest can show that the batches which are not read have no ABORT marker.
  const listedAbort = entry === undefined && aborts.length === 0 && epochs.knownEnd > 0 ? 0 : entry?.firstAbort;
  const firstAbort = aborts.reduce((a, b) => Math.min(a, b), listedAbort ?? Number.POSITIVE_INFINITY);
  if (Number.isFinite(firstAbort)) facts.firstAbort = firstAbort;

  const proofs = new EarlierProofs(disk, log);
  const { endOffset, flaw } = await new EarlierSegments(disk, log, { epochs, proofs, compaction }).describe(facts);
  epochs.finish(endOffset);
  // A clean shutdown has synced all batches, so a flaw that only recovery finds is a loss too.
  if (log.wasCleanShutdown && log.recoveryPoint === undefined && flaw === undefined) facts.recoveryPoint = endOffset;
  await proofs.describeDerivedFiles(facts);
  // Only the recovery point of a crash leaves room for unsynced writes.
  const isLoss = log.wasCleanShutdown || log.recoveryPoint === undefined;
  const damage = log.otherHistory ?? lostStart(log, facts) ?? marked ?? (isLoss ? flaw : undefined);
  return damage === undefined ? facts : { ...facts, damage };
}

/** Installs a replacement whose damaged segment is already quarantined. */
async function withoutRepairs(disk: Disk, { directory, files }: EarlierLog): Promise<readonly string[]> {
  const name = files.find((each) => each.endsWith(repairedSuffix))?.slice(0, -repairedSuffix.length);
  if (name === undefined || files.includes(name)) return files;
  await disk.rename(`${directory}/${name}${repairedSuffix}`, `${directory}/${name}`);
  return disk.list(directory);
}

async function readCompaction(disk: Disk, log: EarlierLog): Promise<Compaction | undefined> {
  const bytes = log.files.includes('compacted') ? await readIfExists(disk, `${log.directory}/compacted`) : undefined;
  const [stored, listed] = [bytes && decodeCheckedJson<Compaction>(bytes, 1), log.entry?.removedBelow];
  if (stored !== undefined) return { ...stored, removedBelow: Math.max(stored.removedBelow, listed ?? 0) };
  if (bytes === undefined && listed === undefined) return undefined;
  // No cleaner has passed the committed records, but an early release did not record the gaps that a leader sent.
  const committed = Math.max(log.cleanedTo, log.highWatermark);
  const isEarly = bytes?.length === 0 && (log.proofs === 'outdated' || log.entry === undefined);
  const gapsBelow = isEarly ? Number.POSITIVE_INFINITY : committed;
  return { version: 1, removedBelow: listed ?? committed, copiedAt: 0, gapsBelow, segments: [] };
}

/** These formats have a segment from the creation of a log on, and record each deletion first. */
function lostStart({ directory, files, entry }: EarlierLog, { startOffset }: LogFacts): LogDamage | undefined {
  const [first] = baseOffsetsIn(files.map((name) => name.replace(swapSuffix, '')));
  const isNew = entry === undefined && !files.includes('leader-epoch-checkpoint');
  if (first === undefined ? isNew : first <= startOffset) return undefined;
  const reason =
    first === undefined
      ? 'all segments of the log are missing'
      : `offsets ${startOffset} to ${first} are missing; if they were deleted on purpose, run naru log rebuild`;
  return { offset: startOffset, file: `${directory}/${segmentName(startOffset)}${logSuffix}`, position: 0, reason };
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
