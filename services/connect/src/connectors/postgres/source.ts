import { type SourceConnector, type SourceItem, source } from '../../api/connector.ts';
import { ConnectError, RetriableError } from '../../api/errors.ts';
import type { SourceFields } from '../../api/record.ts';
import { type Capture, openCapture } from './capture.ts';
import { formatLsn, parseLsn } from './pgoutput.ts';
import { hasPublication, preparePublication } from './publication.ts';
import { settings, unsupported } from './settings.ts';
import { checkServer, gapAfter, idleSlot, watchSlot } from './slot.ts';
import { openSnapshot, readSnapshot } from './snapshot.ts';
import { type Position, partitionOf, readChanges } from './stream.ts';

/** Captures the rows and then the changes of PostgreSQL tables, as Debezium's connector does. */
export const PostgresSource: SourceConnector<typeof settings> = source({
  config: settings,
  unsupported,
  supportsExactlyOnce: (config) => config['snapshot.mode'] !== 'always',
  leftBehind: ({ 'slot.name': slot, 'snapshot.mode': mode }) =>
    mode === 'initial_only'
      ? undefined
      : `the replication slot ${slot} retains PostgreSQL's log until you run SELECT pg_drop_replication_slot('${slot}')`,
  async *read(context) {
    const end = new AbortController();
    const signal = AbortSignal.any([context.signal, end.signal]);
    try {
      const capture = await openCapture({ ...context, signal });
      await checkServer(capture);
      const intervalMs = context.config['heartbeat.interval.ms'] || settings['heartbeat.interval.ms'].default;
      watchSlot(capture, intervalMs).catch((cause: Error) =>
        end.abort(new RetriableError(`PostgreSQL does not answer: ${cause.message}`, { cause })),
      );
      yield* readAll(capture);
    } catch (error) {
      throw signal.aborted ? signal.reason : error;
    } finally {
      end.abort();
    }
  },
});

/** No offset is stored before a snapshot is complete, so an interrupted snapshot is repeated. */
async function* readAll(capture: Capture): AsyncGenerator<SourceItem[]> {
  const mode = capture.config['snapshot.mode'];
  const partition = partitionOf(capture);
  const stored = positionOf(capture.offsets.get(partition));
  let start = mode === 'initial_only' ? stored : await prepareSlot(capture, stored);
  if (start === undefined || mode === 'always' || (start !== stored && mode !== 'no_data' && mode !== 'never')) {
    const snapshot = await openSnapshot(capture);
    // The changes that the slot holds from before the snapshot come first, which keeps the order of each key. They
    // include the deletes of rows that an interrupted snapshot has written.
    if (start !== undefined) yield* readChanges(capture, start, snapshot.lsn);
    yield* readSnapshot(capture, snapshot);
    start = { lsn: snapshot.lsn, changes: 0 };
  }
  yield [{ partition, offset: start }];
  capture.requestCommit();
  if (mode !== 'initial_only') yield* readChanges(capture, start);
}

/** Also reads Debezium's offsets, in which `lsn` is the last change and `lsn_commit` is the last commit. */
function positionOf(offset: SourceFields | undefined): Position | undefined {
  if (offset === undefined || (offset.snapshot && !offset.snapshot_completed && !offset.last_snapshot_record))
    return undefined;
  const lsn = Math.max(Number(offset.lsn), Number(offset.lsn_commit ?? 0));
  const changes = Number(offset.changes ?? 0);
  if (Number.isSafeInteger(lsn) && Number.isSafeInteger(changes)) return { lsn, changes };
  throw new ConnectError('the stored offset needs an integer in the field "lsn": change or reset the offsets');
}

/** Returns the stored position itself if the slot continues from it, and otherwise the position of the slot. */
async function prepareSlot(capture: Capture, stored: Position | undefined): Promise<Position> {
  const { 'slot.name': name, 'snapshot.mode': mode } = capture.config;
  const slot = await idleSlot(capture);
  const gap = stored && (await gapAfter(capture, slot, stored.lsn));
  if (stored && gap) {
    const problem = `the changes after ${formatLsn(stored.lsn)} cannot be read, because ${gap}`;
    const fix = "to take a new snapshot, reset the connector's offsets or set snapshot.mode=when_needed";
    if (mode !== 'when_needed' && mode !== 'always') throw new ConnectError(`${problem}: ${fix}`);
    capture.log.warn({}, `${problem}; a new snapshot is taken, which cannot report the rows deleted in between`);
  }
  // The server cannot decode changes that are older than the publication.
  if (slot && !slot.isLost && !(await hasPublication(capture)))
    throw new ConnectError(
      `the replication slot ${name} exists without the publication ${capture.config['publication.name']}: ` +
        'correct publication.name, drop the slot, or set another slot.name',
    );
  await preparePublication(capture);
  if (slot && !slot.isLost) return stored && !gap ? stored : { lsn: slot.confirmedLsn, changes: 0 };
  capture.log.info({ slot: name }, 'creating the replication slot, which waits for all running transactions');
  const client = await capture.connect();
  if (slot) await client.query('SELECT pg_drop_replication_slot($1)', [name]);
  const { rows } = await client.query("SELECT lsn FROM pg_create_logical_replication_slot($1, 'pgoutput')", [name]);
  await client.end();
  return { lsn: parseLsn(rows[0].lsn), changes: 0 };
}
