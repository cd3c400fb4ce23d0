import type { SourceItem } from '../../api/connector.ts';
import { type Capture, isRefusal } from './capture.ts';
import { extendPublication } from './publication.ts';
import type { Roster } from './roster.ts';
import { openSnapshot, type Snapshot } from './snapshot.ts';
import type { ChangeStream } from './stream.ts';
import { type Survey, takeSurvey } from './survey.ts';
import type { TableState } from './table-state.ts';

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
  readonly #hasSlot: boolean;
  #snapshotWaitMs = waitMs.snapshot;
  #nextSnapshotMs = 0;

  constructor(capture: Capture, roster: Roster, stream: ChangeStream) {
    this.#capture = capture;
    this.#roster = roster;
    this.#stream = stream;
    this.#hasSlot = capture.config['snapshot.mode'] !== 'initial_only';
  }

  async *run(first: Survey): AsyncGenerator<SourceItem[]> {
    const { clock, heartbeatMs } = this.#capture;
    yield* this.#store();
    for (let survey: Survey | undefined = first, surveyMs = 0; ; ) {
      let hasProgress = false;
      if (survey !== undefined) {
        if (this.#hasSlot) yield* this.#stream.read(survey.lsn);
        this.#roster.reconcile(survey);
        yield* this.#store();
        hasProgress = yield* this.#writeSnapshot();
      }
      const isPending = this.#roster.states.some((state) => state.isPending);
      if (!this.#hasSlot && !isPending) return;
      const pauseMs = hasProgress && isPending ? 0 : Math.max(heartbeatMs, surveyMs * surveyFactor);
      if (this.#hasSlot) yield* this.#stream.read(Number.POSITIVE_INFINITY, clock.monotonicMs() + pauseMs);
      else await clock.sleep(pauseMs);
      const startMs = clock.monotonicMs();
      survey = await this.#survey();
      surveyMs = clock.monotonicMs() - startMs;
      if (survey && this.#hasSlot && (await extendPublication(this.#capture, survey.all, this.#capture.warnOnce)))
        survey = await this.#survey();
    }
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
    const states = pending.filter((state) => state.snapshot === 'initial' || this.#isReadable(state));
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

  #isReadable({ name, surveyed }: TableState): boolean {
    if (surveyed?.columns.every(({ isReadable }) => isReadable)) return true;
    this.#capture.warnOnce(`the snapshot of ${name} waits until the role may read all of its rows: grant it SELECT`);
    return false;
  }

  #postpone(what: string, error: Error): undefined {
    if (!isRefusal(error.cause ?? error)) throw error;
    const isLocked = isRefusal(error) && error.code === '55P03';
    this.#capture.warnOnce(`${what} is postponed: ${isLocked ? 'it waits for a long transaction' : error.message}`);
    return undefined;
  }
}
