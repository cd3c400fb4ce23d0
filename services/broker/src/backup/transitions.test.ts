import fc from 'fast-check';
import { expect, test } from 'vitest';
import { pointName } from '../backup-core/keys.ts';
import { mayWrite } from '../backup-core/ownership.ts';
import * as to from '../backup-core/transitions.ts';
import { type BackupState, decodeBackupState, encodeBackupState, isRoundRunning } from '../metadata/backup-state.ts';

const owner = { clusterId: 'own', generation: 0 };
const settings = { url: 's3://a', intervalMs: 1_000, retainedPoints: 2, objectBytes: 256, excluded: [] };
const hash = 'a'.repeat(32);
const pointOf = (round: number): string =>
  pointName({ round, timeMs: 1, kind: 'scheduled', parentHash: undefined }, hash);
const created = to.create(undefined, { ...settings, ...owner, id: 'id', runnerId: 1 }, 1).next;
const running = { ...created, round: 5, endedRound: 4, listedRound: 3, written: [hash], held: [pointOf(2)] };

type Name = Exclude<keyof typeof to, 'assertTransition' | 'besideOthers' | 'listedDamageMax'>;
const mayCommit = (state: BackupState): boolean => isRoundRunning(state, state) && state.written.includes(hash);
const steps: Record<Name, (state: BackupState, n: number) => to.Transition | false> = {
  create: (state, n) => to.create(state, { ...settings, ...owner, id: `id${n}`, runnerId: 1 }, n),
  configure: (state, n) => to.configure(state, { ...settings, url: `s3://${n % 2}`, retainedPoints: n + 1 }, n),
  disable: to.disable,
  resume: (state, n) =>
    to.resume(state, { owner, listedRound: n, held: [], parent: { point: pointOf(n), complete: undefined } }, n),
  move: (state, n) => to.move(to.besideOthers(state, [pointOf(n)]), 's3://b', n),
  fork: (state, n) => to.fork(state, { ...owner, url: 's3://c', id: 'fork' }, n),
  hold: (state, n) => to.hold(state, [...(state.held ?? []), pointOf(n)]),
  giveUp: to.giveUp,
  requestRound: to.requestRound,
  postponeRounds: to.postponeRounds,
  beginRound: (state) => mayWrite(state, owner) && to.beginRound(state, { runnerId: 2, sweptKey: '', pageEntries: 2 }),
  announcePoint: (state) => to.announcePoint(state, hash, []),
  completeRound: (state, n) => mayCommit(state) && to.completeRound(state, pointOf(state.round), n),
  failRound: (state, n) => mayCommit(state) && to.failRound(state, 'why', n, n > 4 ? pointOf(state.round) : undefined),
  suspend: (state) => to.suspend(state),
  recordLostPoint: (state) => to.recordLostPoint(state, 'missing'),
  recordFindings: (state) => to.recordFindings(state, { state, examined: [], found: new Map(), mayRepair: true }),
};

test('no stored state makes a transition fail, even if its fields contradict each other', () => {
  const [n, point] = [fc.nat(9), fc.nat(9).map(pointOf)];
  const rounds = { round: n, endedRound: n, listedRound: n, requestedRound: n, generation: fc.nat(1) };
  const others = { isEnabled: fc.boolean(), suspension: fc.constant('why'), point, held: fc.array(point) };
  const stored = fc.record({ ...rounds, ...others }, { requiredKeys: [] });
  const history = fc.array(fc.tuple(fc.constantFrom(...Object.values(steps)), n), { minLength: 10 });
  fc.assert(
    fc.property(stored, history, (fields, chosen) => {
      let state: BackupState = { ...running, ...fields };
      for (const [step, argument] of chosen) {
        const transition = step(state, argument);
        if (!transition) continue;
        to.assertTransition(state, transition);
        state = decodeBackupState('/backup', encodeBackupState(transition.next));
      }
    }),
  );
});

test.each<[string, Partial<BackupState>, Partial<BackupState>?]>([
  ['the round never goes back', { round: 4 }],
  ['only the latest round ends', { endedRound: 3 }],
  ['no round outlasts its term', { isEnabled: false, endedRound: 4 }],
  ['the id stays', { id: 'other' }],
  ['the store stays', { url: 's3://b' }],
  ['only an operator changes the retention', { retainedPoints: 1 }],
  ['a listed point stays accounted for', { listedRound: 2 }],
  ['a held point leaves only when it is given up', { held: undefined }],
  ['the owner stays', { generation: 1 }],
  ['a suspension stays', {}, { suspension: 'why' }],
  ['a new complete point is the committed one', { point: pointOf(4) }],
  ['only a running round commits', {}, { endedRound: 5 }],
  ['the round has announced its point', {}, { written: [] }],
])('%s', (rule, wrong, before = {}) => {
  const { name, next } = to.completeRound(running, pointOf(5), 1);
  expect(() => to.assertTransition({ ...running, ...before }, { name, next: { ...next, ...wrong } })).toThrow(rule);
});

test('the right to write ends with the owner, the term or a suspension', () => {
  const changes = [{ clusterId: 'b' }, { generation: 1 }, { suspension: '' }, { isEnabled: false }, { enabledMs: 2 }];
  expect([{}, ...changes].filter((change) => mayWrite({ ...running, ...change }, owner, running))).toEqual([{}]);
});
