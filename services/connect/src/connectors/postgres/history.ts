// A position has a meaning only in one history. After a failover or a restore, the server uses positions again.
import { isDeepStrictEqual } from 'node:util';
import { ConnectError } from '../../api/errors.ts';
import type { SourceFields } from '../../api/record.ts';
import type { Capture } from './capture.ts';
import { isRefusal } from './client.ts';
import { epochUs, formatLsn } from './pgoutput.ts';
import { publicationNames, readPublication } from './publication.ts';
import type { History } from './server.ts';
import type { Slot } from './slot.ts';

/** The last transaction that was read. Without a time, no transaction was read from that position on. */
export interface LastCommit {
  readonly lsn: number;
  readonly timeUs: number | null;
  /** Whether it was read with the catch-all publication, without which the server may leave it out. */
  readonly hasCatchAll?: boolean;
}

/** Returns the field `__history` of an offset. Two restores can give the same number to different timelines. */
export function historyText({ system, timelines, started }: History): string {
  return JSON.stringify({ system, timeline: timelines.at(-1), started });
}

/** An earlier version may not find a commit of the catch-all, so its fields say only that no other has followed. */
export function commitFields({ lsn, timeUs, hasCatchAll }: LastCommit): SourceFields {
  return hasCatchAll
    ? { __commit_lsn: lsn + 1, __commit_us: null, __all_commit_us: timeUs }
    : { __commit_lsn: lsn, __commit_us: timeUs };
}

export function lastCommitOf(offset: SourceFields | undefined): LastCommit | undefined {
  if (typeof offset?.__commit_lsn !== 'number') return undefined;
  if (typeof offset.__all_commit_us === 'number')
    return { lsn: offset.__commit_lsn - 1, timeUs: offset.__all_commit_us, hasCatchAll: true };
  return { lsn: offset.__commit_lsn, timeUs: typeof offset.__commit_us === 'number' ? offset.__commit_us : null };
}

/**
 * Returns why the stored position is not part of the server's history. The offsets of earlier releases and of
 * operators name no history, and are trusted.
 */
export async function whyDiverged(
  capture: Capture,
  { system, timelines, started }: History,
  slot: Slot,
  offset: SourceFields,
): Promise<string | undefined> {
  if (typeof offset.__history !== 'string') return undefined;
  const stored = parseHistory(offset.__history);
  const lsn = Number(offset.lsn);
  if (stored.system !== system) return `the server has the system identifier ${system} instead of ${stored.system}`;
  const { id, startLsn } = stored.timeline;
  // The start is 0 if the history file was missing.
  const index = timelines.findIndex(
    (one) => one.id === id && (one.startLsn === startLsn || !one.startLsn || !startLsn),
  );
  if (index < 0) return `the timeline ${id} that was read is not in the server's history, as after a restore`;
  const forkLsn = timelines[index + 1]?.startLsn ?? Number.POSITIVE_INFINITY;
  // Within a transaction, the position is the start of a commit record that must have survived too.
  if (lsn > forkLsn || (lsn === forkLsn && Number(offset.__all_changes ?? offset.changes) > 0))
    return `the server left the timeline ${id} at ${formatLsn(forkLsn)} in a failover or a restore`;
  const last = lastCommitOf(offset);
  if (stored.started === started || last === undefined || (await hasSameCommits(capture, slot, last, lsn)))
    return undefined;
  return "the server's log has other transactions than those that were read, as after a restore of its files";
}

function parseHistory(text: string): Omit<History, 'timelines'> & { timeline: History['timelines'][number] } {
  try {
    const { system, started, timeline } = JSON.parse(text);
    return { system, started, timeline: { id: timeline.id, startLsn: timeline.startLsn } };
  } catch (cause) {
    throw new ConnectError('the stored offset has an invalid field __history: remove the field', { cause });
  }
}

/** The last commit whose search in the catch-all has ended its session, as an unselected row can do every time. */
let fatalSearch: LastCommit | undefined;

/**
 * A copy of the server's files keeps both the timeline and the slot. That slot is then behind the stored position, so
 * the transactions in between can be decoded and compared with the last one that was read.
 */
async function hasSameCommits(capture: Capture, slot: Slot, last: LastCommit, lsn: number): Promise<boolean> {
  const endLsn = last.timeUs === null ? lsn : Math.max(lsn, last.lsn + 1);
  if (slot.confirmedLsn >= endLsn) return true;
  const int64 = (at: number): string => `('x' || encode(substring(data FROM ${at} FOR 8), 'hex'))::bit(64)::int8`;
  // A message that begins a transaction has the letter B, the position of the commit, and its time.
  const sql = `
    SELECT * FROM (
      SELECT ${int64(2)}::float8 AS lsn, ${int64(10)}::float8 + ${epochUs} AS "timeUs"
      FROM pg_logical_slot_peek_binary_changes($1, $2, NULL, 'proto_version', '1', 'publication_names', $3)
      WHERE get_byte(data, 0) = ascii('B')) commits
    WHERE lsn >= $4 AND lsn < $5 LIMIT 2`;
  const hasCompanion = (await readPublication(capture))?.hasCompanion === true;
  const client = await capture.connect();
  const commits = async (hasCatchAll: boolean): Promise<LastCommit[]> => {
    const names = publicationNames(capture, hasCompanion, hasCatchAll);
    return (await client.query(sql, [capture.slot, formatLsn(endLsn), names, last.lsn, endLsn])).rows;
  };
  const trust = (reason: string): true => {
    capture.log.warn({}, `cannot check whether the restarted server was restored from older files: ${reason}`);
    return true;
  };
  try {
    const expected =
      last.timeUs !== null && slot.confirmedLsn <= last.lsn ? [{ lsn: last.lsn, timeUs: last.timeUs }] : [];
    const found = await commits(false);
    if (!last.hasCatchAll || found.length >= expected.length) return isDeepStrictEqual(found, expected);
    if (isDeepStrictEqual(last, fatalSearch)) return trust('the last attempt has ended its session');
    const hidden = await commits(true).catch((error) => {
      if (!isRefusal(error) && !capture.signal.aborted) fatalSearch = last;
      throw error;
    });
    return isDeepStrictEqual(hidden.slice(0, 1), expected);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return trust(error.message);
  } finally {
    await client.end();
  }
}
