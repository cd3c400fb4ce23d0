import { durationText } from '@naru/runtime/units';
import { counted, type EntrySource, type IsVisible, Tally, type TimelineEntry } from './timeline-entry.ts';

type StepKind =
  | 'stopping'
  | 'gone'
  | 'back'
  | 'controller'
  | 'leaders-lost'
  | 'no-leader'
  | 'left-isr'
  | 'joined-isr'
  | 'leaders-back';

/** An outage that resumes within this time is the same outage, so that a flapping broker has a single entry. */
const pauseMsMax = 60_000;

/** The events of one broker, from the moment it leaves the cluster or an ISR until it has rejoined all ISRs. */
export class BrokerOutage implements EntrySource {
  readonly brokerId: number;
  readonly startedMs: number;
  /** Ordered by start time. */
  readonly #steps = new Map<StepKind, { readonly timeMs: number; readonly partitions: Tally; note: string }>();
  /** The partitions whose ISR the broker has left and not rejoined. */
  readonly #behind = new Set<string>();
  #awaySinceMs: number | undefined;
  #awayMs = 0;
  #restarts = 0;
  #isStart = false;
  #lapses = 0;
  #endedMs: number | undefined;

  constructor(brokerId: number, nowMs: number) {
    this.brokerId = brokerId;
    this.startedMs = nowMs;
  }

  get isOpen(): boolean {
    return this.#endedMs === undefined;
  }

  /** Whether an event at this time belongs to this outage. */
  continuesAt(nowMs: number): boolean {
    return this.#endedMs === undefined || nowMs - this.#endedMs < pauseMsMax;
  }

  /** The broker that maintains the timeline has started, and has no record of earlier events. */
  started(behind: readonly string[], nowMs: number): void {
    this.#isStart = true;
    for (const partition of behind) this.#behind.add(partition);
    this.#endIfOver(nowMs);
  }

  stopping(nowMs: number): void {
    this.#step('stopping', nowMs);
  }

  gone(nowMs: number): void {
    this.#step('gone', nowMs);
    this.#awaySinceMs ??= nowMs;
  }

  back(nowMs: number): void {
    this.#restarts++;
    this.#awayMs += nowMs - (this.#awaySinceMs ?? nowMs);
    this.#awaySinceMs = undefined;
    this.#step('back', nowMs);
    this.#endIfOver(nowMs);
  }

  controllerMoved(to: number, nowMs: number): void {
    this.#step('controller', nowMs).note = `broker ${to} became the controller`;
  }

  lostLeadership(partition: string, to: number, nowMs: number): void {
    this.#step(to < 0 ? 'no-leader' : 'leaders-lost', nowMs).partitions.add(partition);
  }

  gotLeadership(partition: string, nowMs: number): void {
    this.#step('leaders-back', nowMs).partitions.add(partition);
    this.#endIfOver(nowMs);
  }

  leftIsr(partition: string, nowMs: number): void {
    if (this.#behind.size === 0) this.#lapses++;
    this.#step('left-isr', nowMs).partitions.add(partition);
    this.#behind.add(partition);
  }

  joinedIsr(partition: string, nowMs: number): void {
    if (!this.#behind.delete(partition)) return;
    this.#step('joined-isr', nowMs).partitions.add(partition);
    this.#endIfOver(nowMs);
  }

  /** The partition was deleted, or the broker has no replica of it any more. */
  forget(isForgotten: (partition: string) => boolean, nowMs: number): void {
    for (const partition of this.#behind) if (isForgotten(partition)) this.#behind.delete(partition);
    this.#endIfOver(nowMs);
  }

  entry(id: number, nowMs: number, isVisible: IsVisible): TimelineEntry {
    return {
      id,
      startedMs: this.startedMs,
      endedMs: this.#endedMs ?? null,
      severity: this.#steps.has('no-leader') ? 'error' : this.isOpen ? 'warning' : 'info',
      title: this.#title(nowMs),
      steps: [...this.#steps].map(([kind, { timeMs, partitions, note }]) => ({
        timeMs,
        text: note === '' ? this.#textOf(kind, partitions.count, partitions.partitions(isVisible)) : note,
      })),
    };
  }

  #title(nowMs: number): string {
    const name = `Broker ${this.brokerId}`;
    if (this.#awaySinceMs !== undefined)
      return `${name} has been offline for ${durationText(nowMs - this.#awaySinceMs, true)}`;
    if (this.#restarts > 1) return `${name} restarted ${this.#restarts} times`;
    if (this.#restarts === 1) {
      const away = this.#awayMs === 0 ? '' : `, offline for ${durationText(this.#awayMs, true)}`;
      return `${name} restarted${away}`;
    }
    if (this.#isStart && this.#lapses === 0) return `${name} started`;
    if (this.#behind.size === 0 && this.#lapses === 0) return `${name} is stopping`;
    const lasted = durationText((this.#endedMs ?? nowMs) - this.startedMs, true);
    const often = this.#lapses > 1 ? ` ${this.#lapses} times` : '';
    return this.isOpen ? `${name} has been out of sync for ${lasted}` : `${name} fell behind${often}, for ${lasted}`;
  }

  #textOf(kind: StepKind, count: number, what: string): string {
    switch (kind) {
      case 'stopping':
        return 'it began to stop';
      case 'gone':
        return this.#steps.has('stopping') ? 'it left the cluster' : 'it left the cluster without being stopped';
      case 'back':
        return 'it registered again';
      case 'leaders-lost':
        return `other brokers lead ${what}`;
      case 'no-leader':
        return `no broker could lead ${what}`;
      case 'left-isr':
        return `it left the ISR of ${what}`;
      case 'joined-isr':
        return this.#behind.size === 0
          ? 'it is in sync with all partitions again'
          : `it is in sync again with ${counted(count, 'partition')}, ${this.#behind.size} to go`;
      case 'leaders-back':
        return `it leads ${what}`;
      case 'controller':
        return 'the controller moved';
    }
  }

  #step(kind: StepKind, nowMs: number): { readonly partitions: Tally; note: string } {
    this.#endedMs = undefined;
    const known = this.#steps.get(kind);
    if (known !== undefined) return known;
    const step = { timeMs: nowMs, partitions: new Tally(), note: '' };
    this.#steps.set(kind, step);
    return step;
  }

  #endIfOver(nowMs: number): void {
    const isHere = this.#awaySinceMs === undefined && (this.#restarts > 0 || !this.#steps.has('stopping'));
    if (isHere && this.#behind.size === 0) this.#endedMs ??= nowMs;
  }
}
