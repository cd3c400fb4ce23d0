import { AssertionError } from '@naru/runtime';

/**
 * The first three wait for a snapshot: that of all tables, that of an added table, or a repeated one. An `outdated`
 * table needs one, but the settings do not ask for it.
 */
export const snapshotStates = ['initial', 'new', 'requested', 'outdated', 'done'] as const;
export type SnapshotState = (typeof snapshotStates)[number];

/**
 * Copies can have stale rows, which no snapshot removes. A repair is then `needed`, until the settings or an operator
 * make it `due`. It is `running` between the announcements of its start and its end.
 *
 * ```text
 * none ──► needed ──► due ◄──► running ──► none
 *   └──────────────────▲
 * ```
 */
export type RepairState = 'none' | 'needed' | 'due' | 'running';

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
const settled = ['outdated', 'done'] as const;
const withoutRepair = ['none', 'needed'] as const;

/** Sinks delete the rows that a repair has not written, so it can end only after a snapshot that began within it. */
const transitions = {
  joinInitial: { snapshot: { to: ['initial'] } },
  /** The table is captured from now on. */
  admit: { snapshot: { to: ['new', 'done'] }, repair: { from: withoutRepair } },
  requestSnapshot: { snapshot: { to: ['initial', 'requested'] } },
  cancelSnapshot: { snapshot: { from: pending, to: ['done'] }, repair: { from: withoutRepair } },
  completeSnapshot: { snapshot: { from: pending, to: ['done'] }, repair: { from: [...withoutRepair, 'running'] } },
  outdate: { snapshot: { from: settled, to: ['outdated'] }, repair: { from: withoutRepair } },
  invalidate: { repair: { from: withoutRepair, to: ['needed'] } },
  requestRepair: { snapshot: { to: ['initial', 'requested'] }, repair: { to: ['due'] } },
  /** A repair that cannot be announced becomes a plain snapshot. */
  beginRepair: { snapshot: { from: pending }, repair: { from: ['due'], to: ['running', 'none'] } },
  endRepair: { snapshot: { from: settled }, repair: { from: ['running'], to: ['none'] } },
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
