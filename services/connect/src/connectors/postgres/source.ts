import { type SourceConnector, type SourceItem, source } from '../../api/connector.ts';
import { ConnectError, RetriableError } from '../../api/errors.ts';
import type { SourceFields } from '../../api/record.ts';
import { type Capture, openCapture } from './capture.ts';
import { formatLsn } from './pgoutput.ts';
import { createPublication, extendPublication, readPublication } from './publication.ts';
import { Roster } from './roster.ts';
import { Rounds } from './rounds.ts';
import { isOffsetOfEarlierRelease, type Predecessor } from './schema-format.ts';
import { settings, unsupported } from './settings.ts';
import { checkServer, ensureSlot, gapAfter, idleSlot, watchSlot } from './slot.ts';
import { ChangeStream, type Position, partitionOf } from './stream.ts';
import { type Survey, takeSurvey } from './survey.ts';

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
      watchSlot(capture).catch((cause: Error) =>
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

async function* readAll(capture: Capture): AsyncGenerator<SourceItem[]> {
  const { config, clock } = capture;
  const mode = config['snapshot.mode'];
  const offset = capture.offsets.get(partitionOf(capture));
  const stored = positionOf(offset);
  const isInSnapshot = offset?.__epoch !== undefined && offset.snapshot === true;
  if (mode === 'initial_only' && stored && !isInSnapshot) return;
  const predecessor = await predecessorOf(capture, offset);
  const found = await takeSurvey(capture);
  const start =
    mode === 'initial_only' ? (stored ?? { lsn: found.lsn, changes: 0 }) : await prepare(capture, stored, found);
  const survey = await takeSurvey(capture);
  const continues = start === stored && mode !== 'always';
  const epoch = continues && offset?.__epoch;
  const roster = new Roster(capture, Number(epoch || clock.wallMs()), predecessor);
  if (!continues || isInSnapshot) roster.load(survey, 'all');
  else if (epoch && predecessor !== '0.3.0') roster.load(survey, 'new');
  // The offset of Debezium, an earlier version or an operator stands for the tables that were already published.
  else roster.load(found, 'none');
  yield* new Rounds(capture, roster, new ChangeStream(capture, roster, start)).run(survey);
}

async function predecessorOf(capture: Capture, offset: SourceFields | undefined): Promise<Predecessor> {
  if (isOffsetOfEarlierRelease(offset)) return '0.3.0';
  if (offset !== undefined || capture.config['snapshot.mode'] === 'initial_only') return 'none';
  // A slot without an offset remains after a reset, and after a snapshot that 0.3.0 did not complete.
  return (await idleSlot(capture)) === undefined ? 'none' : 'unknown';
}

/** Also reads Debezium's offsets, in which `lsn` is the last change and `lsn_commit` is the last commit. */
function positionOf(offset: SourceFields | undefined): Position | undefined {
  if (offset === undefined) return undefined;
  if (offset.snapshot && !offset.__epoch && !offset.snapshot_completed && !offset.last_snapshot_record)
    return undefined;
  const lsn = Math.max(Number(offset.lsn), Number(offset.lsn_commit ?? 0));
  const changes = Number(offset.changes ?? 0);
  if (Number.isSafeInteger(lsn) && Number.isSafeInteger(changes)) return { lsn, changes };
  throw new ConnectError('the stored offset needs an integer in the field "lsn": change or reset the offsets');
}

/** Returns the stored position itself if the slot continues from it, and otherwise the position of the slot. */
async function prepare(capture: Capture, stored: Position | undefined, found: Survey): Promise<Position> {
  const { 'slot.name': name, 'snapshot.mode': mode } = capture.config;
  const slot = await idleSlot(capture);
  const gap = stored && (await gapAfter(capture, slot, stored.lsn));
  if (stored && gap) {
    const problem = `the changes after ${formatLsn(stored.lsn)} cannot be read, because ${gap}`;
    const fix = "to take a new snapshot, reset the connector's offsets or set snapshot.mode=when_needed";
    if (mode !== 'when_needed' && mode !== 'always') throw new ConnectError(`${problem}: ${fix}`);
    capture.log.warn({}, `${problem}; a new snapshot is taken, which cannot report the rows deleted in between`);
  }
  if (capture.config['slot.failover'] && capture.version < 17)
    capture.log.warn({}, 'slot.failover needs PostgreSQL 17 or later, so a failover loses the slot');
  const hasPublication = (await readPublication(capture)) !== undefined;
  // The server cannot decode changes that are older than the publication.
  if (slot && !slot.isLost && !hasPublication)
    throw new ConnectError(
      `the replication slot ${name} exists without the publication ${capture.config['publication.name']}: ` +
        'correct publication.name, drop the slot, or set another slot.name',
    );
  if (!hasPublication) await createPublication(capture, found.all);
  const refuse = (problem: string): never => {
    throw new ConnectError(problem);
  };
  // A table that is added later must not stop the changes of the others.
  const report = stored === undefined ? refuse : capture.warnOnce;
  let tables = hasPublication ? found.all : (await takeSurvey(capture)).all;
  while (await extendPublication(capture, tables, report)) tables = (await takeSurvey(capture)).all;
  const lsn = await ensureSlot(capture, slot);
  return stored && !gap ? stored : { lsn, changes: 0 };
}
