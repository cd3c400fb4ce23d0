import type { SourceItem } from '../../api/connector.ts';
import type { Warning } from '../../api/warnings.ts';
import type { Capture } from './capture.ts';
import { isRefusal } from './client.ts';
import { refuseExcludedPartitions, refuseLosses, refuseUntracedKeys } from './coverage.ts';
import { extendPublication, yieldToTimescale } from './publication.ts';
import { endRepairs, repairDisorder } from './repair.ts';
import type { Roster } from './roster.ts';
import { openSnapshot, type Snapshot } from './snapshot.ts';
import { Status } from './status.ts';
import type { ChangeStream } from './stream.ts';
import { type Survey, takeSurvey } from './survey.ts';

/** No changes are read while a survey or a snapshot waits for a lock or for a running transaction. */
const waitMs = { survey: 200, snapshot: 2_000, snapshotMax: 64_000 };
const tooManyConnections = '53300';
/** Changes are read for at least this many times the duration of a survey, which grows with the catalog. */
const surveyFactor = 10;

/** Repeats the work of a task: it compares the catalog, writes the snapshots that are due, and reads changes. */
export class Rounds {
  readonly #capture: Capture;
  readonly #roster: Roster;
  readonly #stream: ChangeStream;
  readonly #status: Status;
  readonly #hasSlot: boolean;
  #unpublished: readonly Warning[] = [];
  #snapshotWaitMs = waitMs.snapshot;
  #nextSnapshotMs = 0;

  constructor(capture: Capture, roster: Roster, stream: ChangeStream) {
    this.#capture = capture;
    this.#roster = roster;
    this.#stream = stream;
    this.#status = new Status(capture, roster);
    this.#hasSlot = capture.config['snapshot.mode'] !== 'initial_only';
  }

  /** `unpublished` explains the selected tables that the first survey lacks. */
  async *run(first: Survey, unpublished: readonly Warning[]): AsyncGenerator<SourceItem[]> {
    const capture = this.#capture;
    const { clock, heartbeatMs, repairs } = capture;
    this.#unpublished = unpublished;
    yield* this.#store();
    await this.#status.update(first, unpublished);
    await repairs.accept(repairs.requests);
    for (let survey: Survey | undefined = first, surveyMs = 0; ; ) {
      const hasProgress = survey !== undefined && (yield* this.#apply(survey));
      const isPending = this.#roster.states.some((state) => state.isPending);
      if (!this.#hasSlot && !isPending) return;
      const pauseMsMin = surveyMs * surveyFactor;
      const pauseMs = hasProgress && isPending ? 0 : Math.max(heartbeatMs, pauseMsMin);
      const pausedAtMs = clock.monotonicMs();
      const isDone = (): boolean =>
        clock.monotonicMs() - pausedAtMs >= (capture.isSurveyDue ? Math.min(pauseMs, pauseMsMin) : pauseMs);
      if (this.#hasSlot) yield* this.#stream.read(Number.POSITIVE_INFINITY, isDone);
      else await clock.sleep(pauseMs);
      capture.isSurveyDue = false;
      const startMs = clock.monotonicMs();
      survey = await this.#survey();
      surveyMs = clock.monotonicMs() - startMs;
      if (survey === undefined || !this.#hasSlot) continue;
      const { hasChanged, warnings } = await extendPublication(capture, survey.all);
      this.#unpublished = warnings;
      if (hasChanged) survey = await this.#survey();
    }
  }

  /** Returns whether a snapshot has made progress. */
  async *#apply(survey: Survey): AsyncGenerator<SourceItem[], boolean> {
    const { names } = this.#capture;
    refuseExcludedPartitions(this.#capture, survey);
    if (names.hasRenamedSchema) await this.#stream.disconnect();
    names.hasRenamedSchema = false;
    if (this.#hasSlot) yield* this.#stream.read(survey.lsn);
    if (survey.publication?.catchAll === 'used') await this.#stream.useCatchAll();
    // The backlog comes first, because it can have the first inserts of a table.
    const warnings = [...this.#unpublished, ...(await yieldToTimescale(this.#capture, survey.publication))];
    this.#roster.reconcile(survey);
    yield* repairDisorder(this.#capture, this.#roster);
    await this.#status.update(survey, warnings);
    yield* this.#store();
    refuseLosses(this.#capture, survey);
    refuseUntracedKeys(this.#roster.states, survey);
    const hasProgress = yield* this.#writeSnapshot();
    await endRepairs(this.#capture, this.#roster);
    yield* this.#store();
    await this.#status.update(survey, warnings);
    return hasProgress;
  }

  *#store(): Generator<SourceItem[]> {
    yield this.#stream.checkpoint();
    this.#capture.requestCommit();
  }

  #survey(): Promise<Survey | undefined> {
    return takeSurvey(this.#capture, waitMs.survey).catch((error) => this.#postpone('reading the catalog', error));
  }

  /** Returns whether it has made progress. A table that is added later must not stop the changes of the others. */
  async *#writeSnapshot(): AsyncGenerator<SourceItem[], boolean> {
    const { clock, log } = this.#capture;
    const pending = this.#roster.states.filter((state) => state.isPending && state.surveyed !== undefined);
    const isInitial = pending.some(({ snapshot }) => snapshot === 'initial');
    const states = pending.filter((state) => state.snapshot === 'initial' || state.isReadable);
    if (states.length === 0 || clock.monotonicMs() < this.#nextSnapshotMs) return false;
    const opening = isInitial ? this.#openInitial() : openSnapshot(this.#capture, this.#roster, this.#snapshotWaitMs);
    const what = `the snapshot of ${states.map(({ name }) => name).join(', ')}`;
    const snapshot = await (isInitial ? opening : opening.catch((error) => this.#postpone(what, error)));
    this.#snapshotWaitMs = snapshot ? waitMs.snapshot : Math.min(2 * this.#snapshotWaitMs, waitMs.snapshotMax);
    if (snapshot === undefined) {
      this.#nextSnapshotMs = clock.monotonicMs() + 2 * this.#snapshotWaitMs;
      return false;
    }
    // The changes from before the snapshot come first, which keeps the order of each key.
    if (this.#hasSlot) yield* this.#stream.read(snapshot.lsn);
    // All transactions that spanned the ALTER PUBLICATION have ended, so a new session has the right catalog.
    if (this.#capture.overlooksNewTables && states.some(({ after }) => after === null)) await this.#stream.disconnect();
    const hasProgress = yield* snapshot.read(states, isInitial);
    yield* this.#store();
    if (!states.some(({ isPending }) => isPending)) log.info({ tables: states.length }, 'the snapshot is complete');
    return hasProgress;
  }

  /** Opening a snapshot needs a WAL sender for a moment. If the server has no other, the stream gives up its own. */
  async #openInitial(): Promise<Snapshot> {
    try {
      return await openSnapshot(this.#capture, this.#roster, 0);
    } catch (error) {
      const { cause = error } = error as Error;
      if (!isRefusal(cause) || cause.code !== tooManyConnections) throw error;
      await this.#stream.disconnect();
      return openSnapshot(this.#capture, this.#roster, 0);
    }
  }

  #postpone(what: string, error: Error): undefined {
    if (!isRefusal(error.cause ?? error)) throw error;
    const isLocked = isRefusal(error) && error.code === '55P03';
    this.#capture.warnOnce(`${what} is postponed: ${isLocked ? 'it waits for a long transaction' : error.message}`);
    return undefined;
  }
}
