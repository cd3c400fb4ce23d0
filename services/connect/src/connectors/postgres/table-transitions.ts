import { AssertionError } from '@naru/runtime';

/** The first three wait for a snapshot: that of all tables, that of an added table, or a repeated one. */
export const snapshotStates = ['initial', 'new', 'requested', 'done'] as const;
export type SnapshotState = (typeof snapshotStates)[number];

/** A repair is `running` between the announcements of its start and its end, and `due` before. */
export type RepairState = 'none' | 'due' | 'running';

export interface Phase {
  readonly snapshot: SnapshotState;
  readonly repair: RepairState;
}

/** Without `from`, the event is possible in every state. Without `to`, it must keep the state. */
interface Rule<State> {
  readonly from?: readonly State[];
  readonly to?: readonly State[];
}

type Transition = { readonly [Part in keyof Phase]?: Rule<Phase[Part]> };

const pending = ['initial', 'new', 'requested'] as const;

/** Sinks delete the rows that a repair has not written, so it can end only after a snapshot that began within it. */
const transitions = {
  joinInitial: { snapshot: { to: ['initial'] } },
  /** The table is captured from now on. */
  admit: { snapshot: { to: ['new', 'done'] }, repair: { from: ['none'] } },
  requestSnapshot: { snapshot: { to: ['initial', 'requested'] } },
  cancelSnapshot: { snapshot: { from: pending, to: ['done'] }, repair: { from: ['none'] } },
  completeSnapshot: { snapshot: { from: pending, to: ['done'] }, repair: { from: ['none', 'running'] } },
  requestRepair: { snapshot: { to: ['initial', 'requested'] }, repair: { to: ['due'] } },
  /** A repair that cannot be announced becomes a plain snapshot. */
  beginRepair: { snapshot: { from: pending }, repair: { from: ['due'], to: ['running', 'none'] } },
  endRepair: { snapshot: { from: ['done'] }, repair: { from: ['running'], to: ['none'] } },
} as const satisfies Record<string, Transition>;

export type TableEvent = keyof typeof transitions;

const allows = <State>(rule: Rule<State> | undefined, from: State, to: State): boolean =>
  (rule?.from ?? [from]).includes(from) && (rule?.to ?? [from]).includes(to);

export function assertTransition(table: string, event: TableEvent, from: Phase, to: Phase): void {
  const { snapshot, repair }: Transition = transitions[event];
  if (allows(snapshot, from.snapshot, to.snapshot) && allows(repair, from.repair, to.repair)) return;
  const [before, after] = [from, to].map((phase) => `(snapshot ${phase.snapshot}, repair ${phase.repair})`);
  throw new AssertionError(`the event ${event} cannot change the table ${table} from ${before} to ${after}`);
}
