import { type SourceConnector, type SourceItem, source } from '../../api/connector.ts';
import { ConnectError, RetriableError } from '../../api/errors.ts';
import type { SourceFields } from '../../api/record.ts';
import type { Warning } from '../../api/warnings.ts';
import { isOffsetOfEarlierRelease, type Predecessor } from '../../earlier/capture-offsets.ts';
import { type Capture, openCapture } from './capture.ts';
import { refuseLosses } from './coverage.ts';
import { GapError } from './gap.ts';
import { historyText, lastCommitOf, whyDiverged } from './history.ts';
import { formatLsn } from './pgoutput.ts';
import { createPublication, ensureCatchAll, extendPublication } from './publication.ts';
import { obeyRequests } from './repair.ts';
import { Roster } from './roster.ts';
import { Rounds } from './rounds.ts';
import { settings, unsupported } from './settings.ts';
import { claimSlot, ensureSlot, gapAfter, idleSlot, refuseForeignSlot, watchSlot } from './slot.ts';
import { slotStem } from './slot-name.ts';
import { ChangeStream, type Position, partitionOf } from './stream.ts';
import { type Survey, takeSurvey } from './survey.ts';
import { requestWaitMs, watchRequests } from './table-requests.ts';

/** Captures the rows and then the changes of PostgreSQL tables, as Debezium's connector does. */
export const PostgresSource: SourceConnector<typeof settings> = source({
  config: settings,
  unsupported,
  repairsTables: true,
  supportsExactlyOnce: (config) => config['snapshot.mode'] !== 'always',
  leftBehind: ({ 'slot.name': slot, 'snapshot.mode': mode, 'topic.prefix': prefix }) => {
    if (mode === 'initial_only') return undefined;
    const name = slot ?? `${slotStem(prefix)}… (or debezium, if the connector is older than 0.10.0)`;
    return `the replication slot ${name} retains PostgreSQL's log until you run SELECT pg_drop_replication_slot('${slot ?? 'NAME'}')`;
  },
  async *read(context) {
    const end = new AbortController();
    const signal = AbortSignal.any([context.signal, end.signal]);
    try {
      const capture = await openCapture({ ...context, signal }, (error) => end.abort(error));
      Promise.all([watchSlot(capture), watchRequests(capture)]).catch((cause: Error) =>
        end.abort(new RetriableError(`PostgreSQL does not answer: ${cause.message}`, { cause })),
      );
      yield* readAll(capture);
    } catch (error) {
      if (error instanceof GapError) await context.warnings?.raise(error.warning);
      throw signal.aborted ? signal.reason : error;
    } finally {
      end.abort();
    }
  },
});

async function* readAll(capture: Capture): AsyncGenerator<SourceItem[]> {
  const { config, clock, repairs } = capture;
  const mode = config['snapshot.mode'];
  const offset = capture.offsets.get(partitionOf(capture));
  const stored = positionOf(offset);
  const isInSnapshot = offset?.__epoch !== undefined && offset.snapshot === true;
  if (mode === 'initial_only' && stored && !isInSnapshot && !(await hasRepairs(capture))) return;
  const predecessor = await predecessorOf(capture, offset);
  const found = await takeSurvey(capture);
  const { position, history, gap, unpublished }: Prepared =
    mode === 'initial_only'
      ? { position: stored ?? { lsn: found.lsn, changes: 0 }, history: null, unpublished: [] }
      : await prepare(capture, stored, found);
  const survey = await takeSurvey(capture);
  const continues = position === stored && mode !== 'always';
  const epoch = continues && offset?.__epoch;
  const roster = new Roster(capture, Number(epoch || clock.wallMs()), predecessor);
  if (!continues || isInSnapshot) roster.load(survey, 'all');
  else if (epoch && predecessor !== '0.3.0') roster.load(survey, 'new');
  // The offset of Debezium, an earlier version or an operator stands for the tables that were already published.
  else roster.load(found, 'none');
  if (stored) roster.notePublished(found, survey);
  const stream = new ChangeStream(capture, roster, {
    position,
    history,
    lastCommit: (position === stored && lastCommitOf(offset)) || { lsn: position.lsn, timeUs: null },
    repeatsUntilLsn: repairs.isExactlyOnce ? 0 : survey.lsn,
  });
  await obeyRequests(capture, roster);
  if (gap !== undefined) {
    for (const state of roster.states) {
      state.remember({ lsn: survey.lsn });
      state.invalidate('changes were lost in a gap of the log');
    }
    // The new position hides the gap, so its consequences are stored first.
    yield roster.drain([]);
    await repairs.accept([]);
  } else if (offset === undefined) await noteEarlierRecords(capture, roster);
  yield* new Rounds(capture, roster, stream).run(survey, unpublished);
}

async function hasRepairs({ repairs, warnings }: Capture): Promise<boolean> {
  return repairs.requests.length > 0 || (await warnings.list()).some(({ id }) => id.startsWith('repairing:'));
}

/** After a reset of the offsets, only the topics show that copies exist. Other connectors may write a routed topic. */
async function noteEarlierRecords({ repairs }: Capture, roster: Roster): Promise<void> {
  for (const state of roster.states)
    if (state.isPending && state.route === state.memory.topic && (await repairs.hasRecords(state.route)))
      state.adoptCopies('its topic has records from before the first offset of the connector');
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
  const hasCatchAll = Boolean(offset.__all_changes);
  const changes = Number(offset.__all_changes || (offset.changes ?? 0));
  if (Number.isSafeInteger(lsn) && Number.isSafeInteger(changes)) return { lsn, changes, hasCatchAll };
  throw new ConnectError('the stored offset needs an integer in the field "lsn": change or reset the offsets');
}

interface Prepared {
  /** The stored position itself if the slot continues from it, and otherwise the position of the slot. */
  readonly position: Position;
  readonly history: string | null;
  readonly gap?: string | undefined;
  readonly unpublished: readonly Warning[];
}

async function prepare(capture: Capture, stored: Position | undefined, found: Survey): Promise<Prepared> {
  const { slot: name, history } = capture;
  const mode = capture.config['snapshot.mode'];
  const slot = await idleSlot(capture);
  if (slot && capture.offsets.get(partitionOf(capture)) === undefined) await refuseForeignSlot(capture);
  const offset = capture.offsets.get(partitionOf(capture)) ?? {};
  const gap =
    stored &&
    ((await gapAfter(capture, slot, stored.lsn)) ?? (slot && (await whyDiverged(capture, history, slot, offset))));
  const hasPublication = found.publication !== undefined;
  // The server cannot decode changes that are older than the publication.
  const mustDropSlot = slot !== undefined && !slot.isLost && !hasPublication;
  if (stored && gap) {
    const problem = `the changes after ${formatLsn(stored.lsn)} cannot be read, because ${gap}`;
    const isRequested = capture.repairs.requests.some(({ isOfAll }) => isOfAll);
    if (mode !== 'when_needed' && mode !== 'always' && !isRequested)
      throw new GapError(capture, problem, { mustDropSlot });
    capture.log.warn({}, `${problem}; a new snapshot is taken`);
    // The snapshot repairs the copies, but other consumers never receive these changes.
    if (mode === 'when_needed' && !isRequested) {
      const message = `a new snapshot replaces changes that cannot be read, because ${gap}`;
      capture.warnings.reportGap({ id: 'unread-changes', message, place: `after ${formatLsn(stored.lsn)}` });
    }
  }
  if (capture.config['slot.failover'] && capture.version < 17)
    capture.log.warn({}, 'slot.failover needs PostgreSQL 17 or later, so a failover loses the slot');
  if (mustDropSlot)
    throw new ConnectError(
      `the replication slot ${name} exists without the publication ${capture.config['publication.name']}: ` +
        'correct publication.name, drop the slot, or set another slot.name',
    );
  if (!hasPublication) await createPublication(capture, found.all);
  await ensureCatchAll(capture);
  const unpublished = await publishTables(capture, stored === undefined);
  await claimSlot(capture);
  const lsn = await ensureSlot(capture, slot);
  return { position: stored && !gap ? stored : { lsn, changes: 0 }, history: historyText(history), gap, unpublished };
}

/** Returns the warnings about the selected tables that remain unpublished. */
async function publishTables(capture: Capture, isFirstRun: boolean): Promise<Warning[]> {
  const { clock } = capture;
  for (const deadlineMs = clock.monotonicMs() + requestWaitMs; ; ) {
    const survey = await takeSurvey(capture);
    const { hasChanged, hasRequests, warnings } = await extendPublication(capture, survey.all);
    if (hasChanged) continue;
    // A connector that cannot work must not leave a slot that retains the log.
    if (isFirstRun) refuseLosses(capture, survey);
    // A table that is added later must not stop the changes of the others.
    if (isFirstRun && !hasRequests && warnings[0]) throw new ConnectError(warnings[0].message);
    if (!hasRequests || clock.monotonicMs() >= deadlineMs) return warnings;
    await clock.sleep(requestWaitMs / 20);
  }
}
