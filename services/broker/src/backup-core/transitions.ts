// Every change of `/backup`. The callers decide whether a change applies, and `assertTransition` checks its result.
import { assert } from '@naru/runtime';
import { type BackupState, type Damage, isRoundRunning } from '../metadata/backup-state.ts';
import { isPointLost, kindOf, type ListedPoint, parseObjectKey, parsePointName, pointsFolder } from './keys.ts';
import { mayWrite, type Owner, restoredCluster } from './ownership.ts';

/** Enough for the points whose writes are still under way in the store. */
const writtenMax = 32;
/** `/backup` lists the latest findings. The next pass finds the others again. */
export const listedDamageMax = 64;

type OperatorChange = 'create' | 'configure' | 'disable' | 'resume' | 'move' | 'fork' | 'hold' | 'giveUp';
type RoundChange = 'requestRound' | 'postponeRounds' | 'beginRound' | 'announcePoint' | 'endRound' | 'suspend';

export interface Transition {
  readonly name: OperatorChange | RoundChange | 'recordFindings';
  readonly next: BackupState;
}

export type BackupSettings = Pick<
  BackupState,
  'url' | 'intervalMs' | 'retainedPoints' | 'coveredMs' | 'objectBytes' | 'excluded'
>;

/** Judges only what changes, so that every state of an earlier release can be continued. */
export function assertTransition(before: BackupState | undefined, { name, next }: Transition): void {
  const holds = (condition: boolean, rule: string): void => assert(condition, `${name} of /backup: ${rule}`);
  const isOneOf = (...names: Transition['name'][]): boolean => names.includes(name);
  holds(before !== undefined || name === 'create', 'the backup exists');
  if (before === undefined) return;
  const keeps = (...fields: (keyof BackupState)[]): boolean => fields.every((field) => next[field] === before[field]);
  holds(next.round >= before.round, 'the round never goes back');
  holds(keeps('endedRound') || next.endedRound === next.round, 'only the latest round ends');
  holds(keeps('id', 'url', 'isEnabled', 'suspension') || next.endedRound === next.round, 'no round outlasts its term');
  if (isOneOf('create', 'fork')) return;
  holds(keeps('id'), 'the id stays');
  holds(keeps('url') || isOneOf('configure', 'move'), 'the store stays');
  holds(keeps('retainedPoints') || name === 'configure', 'only an operator changes the retention');
  holds(next.listedRound >= before.listedRound, 'a listed point stays accounted for');
  const keepsHeld = (before.held ?? []).every((point) => next.held?.includes(point));
  holds(keepsHeld || name === 'giveUp', 'a held point leaves only when it is given up');
  if (name === 'resume') return;
  holds(keeps('clusterId', 'generation'), 'the owner stays');
  holds(before.suspension === undefined || next.suspension !== undefined, 'a suspension stays');
  holds([before.complete?.name, next.point].includes(next.complete?.name), 'a new complete point is the committed one');
  holds(name !== 'beginRound' || mayWrite(before, before), 'only an active backup begins a round');
  if (keeps('point')) return;
  const point = parsePointName(next.point ?? '');
  holds(name === 'endRound' && isRoundRunning(before, next), 'only a running round commits');
  holds(point?.round === next.round && before.written.includes(point.hash), 'the round has announced its point');
}

/** Starts a backup without points. The numbers of the rounds continue, because they fence earlier runners. */
export function create(
  before: BackupState | undefined,
  terms: BackupSettings & Owner & Pick<BackupState, 'id' | 'runnerId'>,
  nowMs: number,
): Transition {
  const history = { point: undefined, complete: undefined, suspension: undefined, listedRound: 0, written: [] };
  return { name: 'create', next: { ...terms, ...history, ...newTerm(before?.round ?? 0, nowMs), check: 'none' } };
}

/** Also enables the backup. */
export function configure(state: BackupState, settings: BackupSettings, nowMs: number): Transition {
  const continues = state.isEnabled && state.url === settings.url;
  return { name: 'configure', next: { ...state, ...settings, ...(!continues && newTerm(state.round, nowMs)) } };
}

export function disable(state: BackupState): Transition {
  return { name: 'disable', next: { ...state, isEnabled: false, endedRound: state.round } };
}

export interface Takeover {
  readonly owner: Owner;
  /** The highest round in the store. */
  readonly listedRound: number;
  readonly held: readonly string[];
  /** Undefined if the committed point stays. */
  readonly parent: Pick<BackupState, 'point' | 'complete'> | undefined;
}

export function resume(state: BackupState, { owner, listedRound, held, parent }: Takeover, nowMs: number): Transition {
  const shared = besideOthers(state, held, listedRound);
  // The only reason to resume a backup that is not suspended is damage.
  const check = mayWrite(state, owner) ? 'records' : 'footers';
  const term = newTerm(shared.round, nowMs);
  return { name: 'resume', next: { ...shared, ...owner, ...parent, ...term, suspension: undefined, check } };
}

export function move(state: BackupState, url: string, nowMs: number): Transition {
  return { name: 'move', next: { ...state, url, ...newTerm(state.round, nowMs) } };
}

/** Gives a suspended cluster a backup of its own, which has a copy of the committed point. */
export function fork(state: BackupState, own: Owner & Pick<BackupState, 'url' | 'id'>, nowMs: number): Transition {
  const history = { suspension: undefined, held: undefined, listedRound: state.round };
  return { name: 'fork', next: { ...state, ...own, ...history, ...newTerm(state.round, nowMs) } };
}

export function hold(state: BackupState, held: readonly string[]): Transition {
  return { name: 'hold', next: { ...state, held } };
}

export function giveUp(state: BackupState, round: number): Transition {
  return { name: 'giveUp', next: { ...state, held: state.held?.filter((name) => roundOf(name) !== round) } };
}

/** A running round does not count, because its cut may be older than the request. */
export function requestRound(state: BackupState): Transition {
  return { name: 'requestRound', next: { ...state, requestedRound: state.round + 1 } };
}

/** Lasts for one interval. A requested round still runs, because a full disk may be waiting for it. */
export function postponeRounds(state: BackupState, nowMs: number): Transition {
  const endedRound = state.requestedRound > state.endedRound ? state.endedRound : state.round;
  return { name: 'postponeRounds', next: { ...state, endedRound, scheduledMs: Math.floor(nowMs) } };
}

export function beginRound(
  state: BackupState,
  terms: Required<Pick<BackupState, 'runnerId' | 'sweptKey' | 'pageEntries'>>,
): Transition {
  const round = state.round + 1;
  const formatRound = terms.pageEntries === state.pageEntries ? state.formatRound : round;
  return { name: 'beginRound', next: { ...state, ...terms, round, formatRound } };
}

/** Without this record, the next runner would take the point of a crashed runner for that of another cluster. */
export function announcePoint(state: BackupState, hash: string, listed: readonly ListedPoint[]): Transition {
  const listedRound = Math.max(state.listedRound, listed.at(-1)?.round ?? 0);
  const written = [...state.written, hash].slice(-writtenMax);
  return { name: 'announcePoint', next: { ...state, listedRound, written } };
}

/** Ends a round with a complete point. */
export function completeRound(state: BackupState, name: string, begunMs: number): Transition {
  const { kind, timeMs } = parsePointName(name) as ListedPoint;
  const scheduledMs = kind === 'scheduled' ? begunMs : state.scheduledMs;
  const success = { complete: { name, timeMs }, failures: 0, problem: undefined, scheduledMs };
  return { name: 'endRound', next: { ...endedWith(state, name), ...success, check: 'none' } };
}

/** Ends a round with a partial point, or without a point. */
export function failRound(state: BackupState, problem: string, runnerId: number, point = state.point): Transition {
  return { name: 'endRound', next: { ...endedWith(state, point), problem, runnerId, failures: state.failures + 1 } };
}

export function suspend(state: BackupState, suspension = restoredCluster): Transition {
  return { name: 'suspend', next: { ...state, suspension, endedRound: state.round } };
}

export interface Findings {
  /** The state whose committed point was checked. */
  readonly state: BackupState;
  /** These keys leave the list unless they are found again. */
  readonly examined: readonly string[];
  readonly found: ReadonlyMap<string, Damage>;
  readonly mayRepair: boolean;
  readonly positions?: Pick<BackupState, 'contentPass' | 'presencePass'> | undefined;
}

export function recordFindings(current: BackupState, findings: Findings): Transition {
  const { state, examined, found, mayRepair, positions } = findings;
  if (current.enabledMs !== state.enabledMs) return { name: 'recordFindings', next: current };
  const kept = current.damage?.filter(({ key }) => found.has(key) || !examined.includes(key)) ?? [];
  const added = [...found.values()].filter(({ key }) => !kept.some((each) => each.key === key));
  const all = [...kept, ...added.map((each) => ({ ...each, foundRound: current.round }))];
  const damage = all.filter(({ key }, index) => kindOf(key) === 'point' || index >= all.length - listedDamageMax);
  const rounds = damage.flatMap(({ key }) => parseObjectKey(key)?.round ?? []);
  // The list may have dropped findings, and the complete points may have some that a partial one has replaced.
  const isOver = damage.length === 0 && state.point === state.complete?.name;
  if (!isOver && current.damagedRound !== undefined) rounds.push(current.damagedRound);
  // A round can replace what no replica can write again. Lasting damage requests none, because each leads here.
  const needsRound = mayRepair && kept.length === 0 && added.length > 0;
  const next = {
    ...(needsRound ? requestRound(current).next : current),
    ...positions,
    damage: damage.length > 0 ? damage : undefined,
    damagedRound: rounds.length > 0 ? Math.min(...rounds) : undefined,
  };
  return { name: 'recordFindings', next };
}

/** The entry has the fields of any other, although a point belongs to no partition. */
export function recordLostPoint(state: BackupState, code: string): Transition {
  if (isPointLost(state)) return { name: 'recordFindings', next: state };
  const place = { topic: '', partition: 0, fromOffset: 0, endOffset: 0 };
  const damage = [
    { key: pointsFolder + state.point, code, ...place, foundRound: state.round },
    ...(state.damage ?? []),
  ];
  return { name: 'recordFindings', next: { ...(mayWrite(state, state) ? requestRound(state).next : state), damage } };
}

/** Prepares a new term in a store with points of other histories: they are held, and the rounds continue after them. */
export function besideOthers(state: BackupState, foreign: readonly string[], lastRound = 0): BackupState {
  const listedRound = Math.max(state.listedRound, lastRound, ...foreign.map(roundOf));
  const held = [...new Set([...(state.held ?? []), ...foreign])].sort();
  return { ...state, held, listedRound, round: Math.max(state.round, listedRound) };
}

function endedWith(state: BackupState, point: string | undefined): BackupState {
  const damage = state.damage?.filter(({ key }) => kindOf(key) !== 'point' || key === pointsFolder + point);
  return { ...state, point, endedRound: state.round, damage: damage?.length ? damage : undefined };
}

type History = 'id' | 'runnerId' | 'point' | 'complete' | 'suspension' | 'listedRound' | 'written';

/** Ends the running round, and makes the next one due. */
function newTerm(round: number, nowMs: number): Omit<BackupState, keyof (BackupSettings & Owner) | History> {
  const rounds = { round, endedRound: round, checkRound: round, requestedRound: round + 1 };
  const schedule = { enabledMs: Math.floor(nowMs), scheduledMs: 0, failures: 0, problem: undefined };
  return { isEnabled: true, ...rounds, ...schedule, check: 'footers' };
}

function roundOf(point: string): number {
  return parsePointName(point)?.round ?? 0;
}
