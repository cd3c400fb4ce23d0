import { zeroUuid } from '@naru/kafka-protocol';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { addPartitions, isInTransaction } from './add-partitions.ts';
import type { Decision } from './decision.ts';
import { completed, endTransaction } from './end-transaction.ts';
import { initProducer } from './init-producer.ts';
import { checkTimeout } from './timeout.ts';
import { clientOf, type Producer, type Transaction, type TransactionStatus } from './transaction.ts';

const timeoutMs = 60_000;
const orders = { name: 'orders', id: zeroUuid, partitions: [0] };

function transaction(status: TransactionStatus, changes: Partial<Transaction> = {}): Transaction {
  return {
    producer: { id: 1, epoch: 5 },
    previous: { id: 1, epoch: 4 },
    nextProducerId: undefined,
    timeoutMs,
    status,
    topics: status === 'ongoing' || status.startsWith('prepare') ? [orders] : [],
    startedMs: 0,
    updatedMs: 0,
    protocol: 2,
    ...changes,
  };
}

/** "0", an error, "wait", or the status that is written with its epoch. */
function summary(decision: Decision<unknown>): string {
  if (decision.kind === 'write') return `${decision.next.status} ${decision.next.producer.epoch}`;
  if (decision.kind !== 'answer') return decision.kind;
  const { answer } = decision;
  return typeof answer === 'object' && answer !== null && 'error' in answer ? String(answer.error) : '0';
}

describe('EndTxn in the second protocol: the epoch distinguishes a retry from a new request', () => {
  const [repeated, current] = [4, 5];
  const undecided = 'INVALID_TXN_STATE';
  test.each([
    ['empty', 'PRODUCER_FENCED', 'complete-abort 6', 'PRODUCER_FENCED', undecided],
    ['ongoing', 'prepare-abort 6', 'prepare-abort 6', 'prepare-commit 6', 'prepare-commit 6'],
    ['prepare-abort', '0', 'wait', undecided, 'wait'],
    ['prepare-commit', undecided, 'wait', '0', 'wait'],
    ['complete-abort', '0', 'complete-abort 6', undecided, undecided],
    ['complete-commit', undecided, 'complete-abort 6', '0', undecided],
  ] as const)('%s', (status, ...expected) => {
    // The first partition registration proves that the client knows its epoch, so no later request is a retry.
    const state = status === 'ongoing' ? transaction(status, { previous: undefined }) : transaction(status);
    const epochs = status === 'ongoing' ? [current, current] : [repeated, current];
    const end = (epoch: number, isCommit: boolean) =>
      summary(endTransaction(state, { producer: { id: 1, epoch }, isCommit, protocol: 2 }, 0, undefined));
    const results = [false, true].flatMap((isCommit) => epochs.map((epoch) => end(epoch, isCommit)));
    expect(results).toEqual(expected);
  });
});

describe('EndTxn in the first protocol', () => {
  test.each([
    ['empty', 'INVALID_TXN_STATE', 'INVALID_TXN_STATE'],
    ['ongoing', 'prepare-abort 5', 'prepare-commit 5'],
    ['prepare-abort', '0', 'INVALID_TXN_STATE'],
    ['prepare-commit', 'INVALID_TXN_STATE', '0'],
    ['complete-abort', '0', 'INVALID_TXN_STATE'],
    ['complete-commit', 'INVALID_TXN_STATE', '0'],
  ] as const)('%s', (status, abort, commit) => {
    const end = (isCommit: boolean) =>
      summary(endTransaction(transaction(status), { producer: { id: 1, epoch: 5 }, isCommit, protocol: 1 }, 0, 9));
    expect([end(false), end(true)]).toEqual([abort, commit]);
  });
});

describe('InitProducerId', () => {
  const init = (state: Transaction | undefined, claim?: Producer, newId?: number) =>
    initProducer(state, { claim, timeoutMs }, 0, newId);

  test.each([
    ['empty', 'empty 6', 'empty 6', '0', 'PRODUCER_FENCED'],
    ['ongoing', 'prepare-abort 6', 'prepare-abort 6', 'PRODUCER_FENCED', 'PRODUCER_FENCED'],
    ['prepare-commit', 'wait', 'wait', 'wait', 'PRODUCER_FENCED'],
    ['complete-commit', 'empty 6', 'empty 6', '0', 'PRODUCER_FENCED'],
  ] as const)(
    '%s: a new producer, the current one, one that repeats its request, an old one',
    (status, ...expected) => {
      const state = status === 'ongoing' ? transaction(status, { previous: undefined }) : transaction(status);
      const claims = [undefined, { id: 1, epoch: 5 }, { id: 1, epoch: 4 }, { id: 1, epoch: 3 }];
      expect(claims.map((claim) => summary(init(state, claim)))).toEqual(expected);
    },
  );

  test('an unknown transactional id receives a new producer id; one that claims to be an old producer does not', () => {
    expect(init(undefined)).toEqual({ kind: 'take-producer-id' });
    expect(init(undefined, undefined, 7)).toMatchObject({ kind: 'write', answer: { id: 7, epoch: 0 } });
    expect(summary(init(undefined, { id: 1, epoch: 0 }, 7))).toBe('INVALID_PRODUCER_ID_MAPPING');
  });

  test('a producer that asks in the middle of its own transaction continues with the next epoch', () => {
    const claim = { id: 1, epoch: 5 };
    const fenced = init(transaction('ongoing', { previous: undefined }), claim);
    if (fenced.kind !== 'write') throw new Error(fenced.kind);
    expect(init(completed(fenced.next, 0), claim)).toEqual({ kind: 'answer', answer: { id: 1, epoch: 6 } });
  });
});

test('an idle transactional id expires, and an ongoing transaction is aborted so that its producer cannot commit it', () => {
  expect(checkTimeout(transaction('ongoing'), timeoutMs - 1, 0).kind).toBe('keep');
  const action = checkTimeout(transaction('ongoing'), timeoutMs, 0);
  if (action.kind !== 'abort') throw new Error(action.kind);
  const { next } = action;
  expect([next.status, next.producer.epoch]).toEqual(['prepare-abort', 6]);
  const producer = { id: 1, epoch: 5 };
  const end = (state: Transaction, isCommit: boolean) =>
    endTransaction(state, { producer, isCommit, protocol: 2 }, 0, 9);
  for (const state of [next, completed(next, 0)]) {
    expect(summary(addPartitions(state, { producer, topics: [orders], protocol: 2 }, 0))).toBe('PRODUCER_FENCED');
    expect(summary(end(state, true))).toBe('INVALID_TXN_STATE');
    expect(end(state, false)).toEqual({ kind: 'answer', answer: { id: 1, epoch: 6 } });
  }
  const replaced = initProducer(completed(next, 0), { claim: undefined, timeoutMs }, 0, undefined);
  if (replaced.kind !== 'write') throw new Error(replaced.kind);
  expect([replaced.answer, summary(end(replaced.next, false))]).toEqual([{ id: 1, epoch: 7 }, 'PRODUCER_FENCED']);
  expect(checkTimeout(transaction('prepare-abort'), Number.MAX_SAFE_INTEGER, 0).kind).toBe('keep');
  expect(checkTimeout(transaction('complete-abort'), 100, 101).kind).toBe('keep');
  expect(checkTimeout(transaction('complete-abort'), 101, 101).kind).toBe('expire');
});

test('T10: a producer that commits in its last epoch continues with a new producer id', () => {
  const producer = { id: 1, epoch: 32_766 };
  const decision = endTransaction(
    transaction('ongoing', { producer }),
    { producer, isCommit: true, protocol: 2 },
    0,
    9,
  );
  expect(decision).toMatchObject({ kind: 'write', answer: { id: 9, epoch: 0 } });
});

test('a producer whose last epoch has timed out continues with a new producer id', () => {
  const producer = { id: 1, epoch: 32_766 };
  const action = checkTimeout(transaction('ongoing', { producer }), timeoutMs, 0);
  if (action.kind !== 'abort') throw new Error(action.kind);
  const abort = (state: Transaction, id?: number) =>
    endTransaction(state, { producer, isCommit: false, protocol: 2 }, 0, id);
  const done = completed(action.next, 0);
  expect([abort(action.next, 9).kind, abort(done).kind]).toEqual(['wait', 'take-producer-id']);
  const renewed = abort(done, 9);
  if (renewed.kind !== 'write') throw new Error(renewed.kind);
  expect(renewed.answer).toEqual({ id: 9, epoch: 0 });
  expect(abort(renewed.next), 'a retry').toEqual({ kind: 'answer', answer: renewed.answer });
});

test('the next transaction is registered while the markers of the previous transaction are written', () => {
  const producer = { id: 1, epoch: 5 };
  const prepared = transaction('prepare-commit');
  const added = addPartitions(prepared, { producer, topics: [orders], protocol: 2 }, 0);
  if (added.kind !== 'write') throw new Error(added.kind);
  expect(added.answer, 'records have to wait for the markers').toBeUndefined();
  const { next } = added;
  expect(next).toMatchObject({ status: 'ongoing', producer, ending: prepared });
  const end = (state: Transaction) => summary(endTransaction(state, { producer, isCommit: true, protocol: 2 }, 0, 9));
  const add = (state: Transaction, topics = [orders]) =>
    summary(addPartitions(state, { producer, topics, protocol: 2 }, 0));
  const init = (state: Transaction) => summary(initProducer(state, { claim: undefined, timeoutMs }, 0, 9));
  expect([end(next), add(next), init(next)]).toEqual(['wait', 'wait', 'wait']);
  expect(isInTransaction(next, { producer, topics: [orders] })).toBe('CONCURRENT_TRANSACTIONS');
  expect(checkTimeout(next, Number.MAX_SAFE_INTEGER, 0).kind).toBe('keep');
  const hasMarkers = { ...next, ending: undefined };
  expect([end(hasMarkers), add(hasMarkers), init(hasMarkers)]).toEqual(['prepare-commit 6', '0', 'prepare-abort 6']);
});

test.each([
  ['the client uses the first protocol', 1, {}],
  ['the producer id changes', 2, { nextProducerId: 9 }],
] as const)('the next transaction waits for the markers of the one before when %s', (_, protocol, changes) => {
  const prepared = transaction('prepare-commit', changes);
  const producer = clientOf(prepared);
  expect(summary(addPartitions(prepared, { producer, topics: [orders], protocol }, 0))).toBe('wait');
});

test('a leader may append when its partition is registered', () => {
  const producer = { id: 1, epoch: 5 };
  const ongoing = transaction('ongoing');
  expect(isInTransaction(ongoing, { producer, topics: [orders] })).toBeUndefined();
  const other = { ...orders, partitions: [1] };
  expect(isInTransaction(ongoing, { producer, topics: [other] })).toBe('TRANSACTION_ABORTABLE');
  expect(isInTransaction(transaction('prepare-abort'), { producer, topics: [orders] })).toBe('CONCURRENT_TRANSACTIONS');
  expect(isInTransaction(ongoing, { producer: { id: 1, epoch: 4 }, topics: [orders] })).toBe('PRODUCER_FENCED');
  expect(isInTransaction(ongoing, { producer: { id: 2, epoch: 5 }, topics: [] })).toBe('INVALID_PRODUCER_ID_MAPPING');
});

/**
 * Two producers compete for one transactional id, and every request may be redelivered at any later time. Each
 * transaction has a number against which the requests are checked.
 */
class World {
  state: Transaction | undefined;
  readonly ends: (boolean | undefined)[] = [];
  readonly given: Producer[] = [];
  readonly sent: (() => void)[] = [];
  #nextId = 100;
  #nowMs = 0;

  constructor(firstEpoch: number) {
    const begun = initProducer(undefined, { claim: undefined, timeoutMs }, 0, this.#nextId++);
    if (begun.kind !== 'write') throw new Error(begun.kind);
    this.state = { ...begun.next, producer: { id: 100, epoch: firstEpoch } };
  }

  /** Executes the decisions until there is a response. Markers are written immediately. */
  run<Answer>(decide: (newId: number | undefined) => Decision<Answer>, number?: number): Answer | { error: string } {
    let newId: number | undefined;
    for (;;) {
      const decision = decide(newId);
      if (decision.kind === 'answer') return decision.answer;
      if (decision.kind === 'take-producer-id') newId = this.#nextId++;
      if (decision.kind === 'wait') this.#writeMarkers(this.state as Transaction);
      if (decision.kind !== 'write') continue;
      this.#write(decision.next, number);
      if (decision.answer !== undefined) return decision.answer;
    }
  }

  #writeMarkers(state: Transaction): void {
    this.state = state.ending === undefined ? completed(state, this.#nowMs) : { ...state, ending: undefined };
  }

  #write(next: Transaction, number: number | undefined): void {
    if (next.status === 'ongoing' && this.state?.status !== 'ongoing') this.ends.push(undefined);
    if (next.status.startsWith('prepare')) {
      if (number !== undefined) expect(number).toBe(this.ends.length - 1);
      this.ends[this.ends.length - 1] = next.status === 'prepare-commit';
    }
    expect(next.producer.epoch).toBeGreaterThanOrEqual(0);
    this.state = next;
  }

  init(claim: Producer | undefined): Producer | undefined {
    const send = (number?: number) =>
      this.run((newId) => initProducer(this.state, { claim, timeoutMs }, this.#nowMs, newId), number);
    // The first request has ended the transaction of this producer. A delayed duplicate must not end a newer
    // transaction.
    if (claim !== undefined) this.sent.push(() => send(-1));
    const result = send();
    return 'error' in result ? undefined : this.#give(result);
  }

  #give(producer: Producer): Producer {
    expect(producer.epoch).toBeLessThan(32_767);
    this.given.push(producer);
    return producer;
  }

  begin(producer: Producer): number | undefined {
    const request = { producer, topics: [orders], protocol: 2 } as const;
    const add = () => this.run(() => addPartitions(this.state, request, this.#nowMs));
    return add() === true ? this.ends.length - 1 : undefined;
  }

  end(producer: Producer, number: number, isCommit: boolean): Producer | undefined {
    const send = () => {
      const request = { producer, isCommit, protocol: 2 } as const;
      const result = this.run((newId) => endTransaction(this.state, request, this.#nowMs, newId), number);
      if (!('error' in result)) expect(this.ends[number]).toBe(isCommit);
      return 'error' in result ? undefined : result;
    };
    this.sent.push(send);
    const next = send();
    return next && this.#give(next);
  }

  passTime(): void {
    this.#nowMs += timeoutMs;
    const action = this.state && checkTimeout(this.state, this.#nowMs, Number.POSITIVE_INFINITY);
    if (action?.kind === 'abort') this.#write(action.next, undefined);
  }
}

const step = fc.record({
  client: fc.integer({ min: 0, max: 1 }),
  does: fc.constantFrom('start', 'recover', 'begin', 'commit', 'abort', 'late copy', 'time'),
  which: fc.nat(),
});

test('rows 43, 44, 46: a late request never ends another transaction, and a success means that this one ended so', () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), fc.constantFrom(0, 32_764), (steps, firstEpoch) => {
      const world = new World(firstEpoch);
      const clients: { producer?: Producer | undefined; number?: number | undefined }[] = [{}, {}];
      for (const { client, does, which } of steps) {
        const me = clients[client] as (typeof clients)[number];
        if (does === 'time') world.passTime();
        else if (does === 'late copy') world.sent[which % Math.max(1, world.sent.length)]?.();
        else if (does === 'start') Object.assign(me, { producer: world.init(undefined), number: undefined });
        else if (me.producer === undefined) continue;
        else if (does === 'recover') Object.assign(me, { producer: world.init(me.producer), number: undefined });
        else if (does === 'begin') me.number = world.begin(me.producer);
        else if (me.number !== undefined) {
          Object.assign(me, { producer: world.end(me.producer, me.number, does === 'commit'), number: undefined });
        }
      }
      const given = world.given.map(({ id, epoch }) => `${id} ${epoch}`);
      expect(new Set(given).size, given.join()).toBe(given.length);
    }),
    { numRuns: 300 },
  );
});
