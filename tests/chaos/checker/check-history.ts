import { judgeDelivery, type Verdict } from '../../harness/delivery.ts';
import { type History, type Read, recordKey, type Send } from '../workload/history.ts';
import { type Violation, Violations } from './violation.ts';

/**
 * Checks the recorded results of the clients of one run (group C of the invariants). Has no side effects. With acks=1
 * acknowledged records may be lost, so C1, C5 and C6, which concern acknowledged records, are not checked.
 *  C9 is checked through C8: a record that was read too early may disappear. C12 does not apply, because followers do
 *  not serve clients.
 */
export function checkHistory(history: History): Violation[] {
  const violations = new Violations();
  const finals = indexFinal(history, violations);
  checkOneValuePerOffset(history, violations);
  checkWritten(history, violations);
  checkPolls(history, violations);
  checkPollsStay(history, finals, violations);
  checkEnds(history, violations);
  const { duplicated, reordered } = judgeFinalRead(history);
  if (history.isIdempotent) {
    for (const read of duplicated) violations.add('C4', `record ${recordKey(read)} is duplicated at ${place(read)}`);
  }
  if (history.acks === 'all') {
    checkAcked(history, finals, violations);
    checkSendOrder(history, violations);
    for (const read of reordered)
      violations.add('C5', `record ${recordKey(read)} at ${place(read)} follows a later record`);
    checkRealTime(history, violations);
  }
  return violations.list;
}

/** Checks the final read for lost, duplicated and reordered records. Only acknowledged records have a defined order. */
export function judgeFinalRead({ sends, final }: History): Verdict<Read> {
  const acked = new Set(sends.filter(({ outcome }) => outcome === 'acked').map(recordKey));
  const intact = final.filter(({ producer }) => producer >= 0);
  return judgeDelivery(acked, intact, (read) => {
    const id = recordKey(read);
    return { id, stream: acked.has(id) ? `${read.producer} in ${read.partition}` : id, sequence: read.sequence };
  });
}

/** The key of the record at each partition and offset. */
type FinalState = ReadonlyMap<number, ReadonlyMap<number, string>>;

/** The final read: its offsets start at 0 and have no gaps (C7). */
function indexFinal(history: History, violations: Violations): FinalState {
  const at = new Map<number, Map<number, string>>();
  const next = new Map<number, number>();
  for (const read of history.final) {
    const expected = next.get(read.partition) ?? 0;
    if (read.offset !== expected) {
      violations.add('C7', `the final read of partition ${read.partition} goes from ${expected} to ${read.offset}`);
    }
    next.set(read.partition, read.offset + 1);
    const offsets = at.get(read.partition) ?? new Map<number, string>();
    at.set(read.partition, offsets.set(read.offset, recordKey(read)));
  }
  return at;
}

/** C1: an acknowledged record can be read at exactly its offset. */
function checkAcked(history: History, finals: FinalState, violations: Violations): void {
  for (const send of history.sends) {
    if (send.outcome !== 'acked') continue;
    const found = finals.get(send.partition)?.get(send.offset);
    if (found === recordKey(send)) continue;
    violations.add(
      'C1',
      `${describe(send)} was acknowledged at ${place(send)}, where ${found === undefined ? 'nothing is' : `${found} is`}`,
    );
  }
}

/** C2: all responses about an offset name the same record. */
function checkOneValuePerOffset(history: History, violations: Violations): void {
  const known = new Map<string, string>();
  const see = (where: string, what: string, how: string): void => {
    const before = known.get(where);
    if (before === undefined) known.set(where, what);
    else if (before !== what) violations.add('C2', `${where} is ${before} and, ${how}, ${what}`);
  };
  if (history.acks === 'all') {
    for (const send of history.sends) {
      if (send.outcome === 'acked') see(place(send), recordKey(send), 'as acknowledged');
    }
  }
  for (const read of history.polls) see(place(read), recordKey(read), `as reader ${read.reader} saw it`);
  for (const read of history.final) see(place(read), recordKey(read), 'at the end');
}

/** C3, C13: every record that is read was sent to this partition, is intact, and its send did not definitely fail. */
function checkWritten(history: History, violations: Violations): void {
  const sends = new Map(history.sends.map((send) => [recordKey(send), send]));
  for (const read of [...history.polls, ...history.final]) {
    const send = sends.get(recordKey(read));
    if (read.producer < 0) violations.add('C3', `torn bytes at ${place(read)}`);
    else if (send === undefined) violations.add('C3', `${recordKey(read)} at ${place(read)} was never sent`);
    else if (send.partition !== read.partition) violations.add('C3', `${describe(send)} was read at ${place(read)}`);
    else if (send.outcome === 'failed') {
      violations.add('C13', `${describe(send)} definitely failed (${send.error}), but was read at ${place(read)}`);
    }
  }
}

/** C7: without a seek or a rebalance, the polls of a partition have no gaps. */
function checkPolls(history: History, violations: Violations): void {
  const next = new Map<string, number>();
  for (const read of history.polls) {
    const key = `${read.reader}/${read.partition}`;
    const expected = next.get(key) ?? 0;
    if (read.offset > expected || (read.offset < expected && !history.readersGoBack)) {
      const how = read.offset < expected ? 'went back' : 'skipped';
      violations.add(
        'C7',
        `reader ${read.reader} ${how} in partition ${read.partition}: ${read.offset} after ${expected - 1}`,
      );
    }
    next.set(key, Math.max(expected, read.offset + 1));
  }
}

/** C8, C9: a record that was once read never disappears. */
function checkPollsStay(history: History, finals: FinalState, violations: Violations): void {
  for (const read of history.polls) {
    const found = finals.get(read.partition)?.get(read.offset);
    if (found === undefined)
      violations.add('C8', `${recordKey(read)}, once read at ${place(read)}, is no longer there`);
  }
}

/** C5: the acknowledged offsets of one producer in one partition increase in the order of the sends. */
function checkSendOrder(history: History, violations: Violations): void {
  const streams = Map.groupBy(
    history.sends.filter((send) => send.outcome === 'acked'),
    (send) => `${send.producer}/${send.partition}`,
  );
  for (const stream of streams.values()) {
    const sends = stream.toSorted((a, b) => a.sequence - b.sequence);
    for (const [i, send] of sends.entries()) {
      const before = sends[i - 1];
      if (before === undefined) continue;
      if (before.offset >= send.offset) {
        violations.add(
          'C5',
          `${describe(before)} at ${before.offset} was sent before ${describe(send)} at ${send.offset}`,
        );
      }
    }
  }
}

/** C6: if a record was acknowledged before another one was sent, it has the smaller offset. */
function checkRealTime(history: History, violations: Violations): void {
  const byPartition = Map.groupBy(
    history.sends.filter((send) => send.outcome === 'acked'),
    (send) => send.partition,
  );
  for (const sends of byPartition.values()) {
    const byEnd = sends.toSorted((a, b) => a.endedMs - b.endedMs);
    let ended = 0;
    let highest: Send | undefined;
    for (const send of sends.toSorted((a, b) => a.invokedMs - b.invokedMs)) {
      for (; (byEnd[ended]?.endedMs ?? Number.POSITIVE_INFINITY) < send.invokedMs; ended++) {
        const one = byEnd[ended] as Send;
        if (highest === undefined || one.offset > highest.offset) highest = one;
      }
      if (highest !== undefined && highest.offset >= send.offset) {
        violations.add(
          'C6',
          `${describe(highest)} was acknowledged at ${place(highest)} before ${describe(send)} was sent and acknowledged at ${send.offset}`,
        );
      }
    }
  }
}

/** C10: the latest offset never decreases in real time. */
function checkEnds(history: History, violations: Violations): void {
  for (const ends of Map.groupBy(history.ends, (end) => end.partition).values()) {
    const byEnd = ends.toSorted((a, b) => a.endedMs - b.endedMs);
    let ended = 0;
    let highest = -1;
    for (const end of ends.toSorted((a, b) => a.invokedMs - b.invokedMs)) {
      for (; (byEnd[ended]?.endedMs ?? Number.POSITIVE_INFINITY) < end.invokedMs; ended++) {
        highest = Math.max(highest, (byEnd[ended] as { offset: number }).offset);
      }
      if (end.offset < highest) {
        violations.add('C10', `partition ${end.partition} had the latest offset ${highest} and later ${end.offset}`);
      }
    }
  }
}

function place(one: Pick<Read, 'partition' | 'offset'>): string {
  return `${one.partition}@${one.offset}`;
}

function describe(send: Send): string {
  return `record ${recordKey(send)} of partition ${send.partition}`;
}
