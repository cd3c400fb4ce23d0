import type { Timer } from '@naru/runtime';
import type { Gap } from '../api/warnings.ts';
import { coalesced } from '../offsets/store.ts';
import type { TaskScope } from '../tasks/task.ts';
import { type GapChanges, knownMax, namedMax } from './gap-list.ts';

/** Gaps are collected for this time, unless a commit needs them earlier. */
const collectMs = 1_000;
const recentMax = 20_000;
const idsMax = 100;
const textLengthMax = 500;
const logLinesPerMinute = 1_000;

export type GapScope = Pick<TaskScope, 'host' | 'secrets' | 'log' | 'spec' | 'control' | 'environment'>;

/** Collects the gaps that one run of a task reports, and stores them in its connector's warnings. */
export class TaskGaps {
  /** Resolves when all gaps that were reported before the call are stored. After a failure, it always rejects. */
  readonly stored = coalesced(() => this.#store());
  readonly #scope: GapScope;
  readonly #isOfSink: boolean;
  /** Whether a place was last reported or cleared, which makes repeated calls cheap. */
  readonly #recent = new Map<string, Map<string | undefined, boolean>>();
  #pending = new Map<string, GapChanges>();
  #failure: { readonly error: unknown } | undefined;
  #timer: Timer | undefined;
  #logLinesLeft = 0;
  #nextMinuteAtMs = 0;

  constructor(scope: GapScope, isOfSink: boolean) {
    this.#isOfSink = isOfSink;
    this.#scope = scope;
  }

  report(gap: Gap): void {
    if (![gap?.id, gap?.message, gap?.place].every((text) => typeof text === 'string' && text !== ''))
      throw new TypeError('a gap needs the texts id, message and place');
    const changes = this.#changesOf(gap.id, gap.place, true);
    if (changes === undefined) return;
    const [message, place] = [this.#text(gap.message), this.#text(gap.place)];
    this.#log(gap.id, message, place);
    if (gap.steps) changes.steps = gap.steps.map(({ kind, text }) => ({ kind, text: this.#text(text) }));
    if (changes.added.push({ message, place }) > 2 * knownMax)
      changes.unnamed += changes.added.splice(namedMax, knownMax - namedMax).length;
  }

  clear(id: string, place: string | undefined): void {
    const changes = this.#changesOf(id, place, false);
    if (changes === undefined) return;
    if (place === undefined) return void Object.assign(changes, { isCleared: true, added: [], unnamed: 0 });
    const text = this.#text(place);
    const index = changes.added.findIndex((gap) => gap.place === text);
    if (index >= 0) changes.added.splice(index, 1);
    if (changes.ended.size < recentMax) changes.ended.add(text);
  }

  /** Returns undefined if the call repeats the last one for its place. */
  #changesOf(given: string, place: string | undefined, isGap: boolean): GapChanges | undefined {
    const id = this.#recent.has(given) || this.#recent.size < idsMax ? given : 'other';
    if (id !== given && !isGap) return undefined;
    const recent = this.#recent.get(id) ?? new Map<string | undefined, boolean>();
    if (recent.get(place) === isGap) return undefined;
    if (place === undefined || recent.size >= recentMax) recent.clear();
    if (isGap) recent.delete(undefined);
    this.#recent.set(id, recent.set(place, isGap));
    const changes = this.#pending.get(id) ?? { isCleared: false, ended: new Set(), added: [], unnamed: 0 };
    this.#pending.set(id, changes);
    this.#timer ??= this.#scope.environment.runtime.timers.after(collectMs, () => void this.stored().catch(() => {}));
    return changes;
  }

  /** The end of a long path says more than its middle. */
  #text(text: string): string {
    const clean = this.#scope.secrets.redact(text);
    if (clean.length <= textLengthMax) return clean;
    return `${clean.slice(0, textLengthMax / 2)}...${clean.slice(-textLengthMax / 2)}`;
  }

  #log(id: string, message: string, place: string): void {
    const { log, environment } = this.#scope;
    const nowMs = environment.runtime.clock.monotonicMs();
    if (nowMs >= this.#nextMinuteAtMs) [this.#logLinesLeft, this.#nextMinuteAtMs] = [logLinesPerMinute, nowMs + 60_000];
    if (this.#logLinesLeft > 0) log.warn({ gap: id, place }, message);
    if (--this.#logLinesLeft === 0) log.warn({}, 'further gaps of this minute are counted, but not logged');
  }

  async #store(): Promise<void> {
    const { host, spec, control } = this.#scope;
    if (this.#failure !== undefined) throw this.#failure.error;
    const pending = this.#pending;
    this.#pending = new Map();
    this.#timer?.cancel();
    this.#timer = undefined;
    try {
      // Each task has its own entries, because tasks on different workers would overwrite a shared one.
      for (const [id, changes] of pending)
        await host.changeGaps(`gap:${id}${spec.task ? `:${spec.task}` : ''}`, changes, this.#isOfSink);
    } catch (error) {
      this.#failure = { error };
      control.fail(error);
      throw error;
    }
  }
}
