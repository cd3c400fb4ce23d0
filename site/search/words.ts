/** Turns texts and questions into the terms that the search compares. */
import { stemmer } from 'stemmer';

/** Words that form a question without saying what it is about. */
const stopWords = new Set(
  `a about also am an and any anyone anything are as at be been being best but by can cannot could d did do does doing don
  doesn e easy etc for from g get gets getting got had has have having hello help hi how i if in into is isn it its just
  know like ll m make me might much my need of on or our please possible question re really recommended s should so some
  someone something such t than thanks that the their them then there these they this those to try trying us use used uses
  using ve via want was way ways we were what when where whether which who why will with would you your`.split(/\s+/),
);

/** What users write, and what the manual calls it. An entry has one or two words. */
const vocabulary: readonly (readonly [asked: string, written: string])[] = [
  ['message, event, payload', 'record'],
  ['task', 'job'],
  ['publish, write', 'send, produce'],
  ['produce', 'send'],
  ['read, receive, subscriber', 'consume'],
  ['config, configure, property, parameter, option', 'setting, configuration'],
  ['delete, purge, clear, clean', 'remove, delete, empty, retention'],
  ['remove', 'delete, cancel'],
  ['expire, ttl', 'retention'],
  ['change, modify, update, edit, increase, decrease', 'alter, change'],
  ['big, huge', 'large'],
  ['ssl, encrypt, encryption, mtls, https', 'tls'],
  ['login, auth, username, credentials', 'authentication, password'],
  ['restrict, access, rbac', 'acl, permission, authorization'],
  ['dlq, dlt, poison', 'dead letter'],
  ['delay, later, future', 'schedule, delay'],
  [
    'recurring, periodic, repeatable, interval, daily, hourly, nightly, every day, every night, every hour',
    'repeat, cron, schedule',
  ],
  ['timezone', 'time zone'],
  ['sequential, sequentially, fifo', 'order'],
  ['parallel, parallelism, multithreaded, simultaneously', 'concurrent'],
  ['twice, deduplicate, dedupe', 'duplicate, idempotent'],
  ['lose, loss, losing', 'lost'],
  ['replay, rewind, reprocess', 'seek, reset'],
  ['beginning', 'earliest'],
  ['graceful, gracefully, shutdown, sigterm, disconnect', 'shut down, shutdown, close'],
  ['crash, die, down', 'fail, failure'],
  ['fail', 'failure'],
  ['stuck, hang, stall', 'stuck, hang, block'],
  ['mock, fake, embedded, unit test, integration test', 'test, process cluster'],
  ['healthcheck, liveness, readiness, ping', 'health'],
  ['ui, gui, dashboard', 'console, dashboard'],
  ['cli, terminal', 'command line'],
  ['k8s, helm, strimzi', 'kubernetes'],
  ['docker', 'container'],
  ['postgres', 'postgresql'],
  ['jdbc, mysql, database', 'sql'],
  ['cdc, debezium', 'change capture'],
  ['zookeeper, kraft', 'coordinator'],
  ['server, node', 'broker'],
  ['outside, external', 'remote, advertised'],
  ['migrate', 'move'],
  ['mirrormaker', 'mirror'],
  ['scale, expand, decommission', 'add broker, remove broker'],
  ['throttle', 'quota, rate limit'],
  ['fast, faster, speed', 'performance, throughput'],
  ['ram, oom', 'memory'],
  ['hardware, capacity', 'sizing'],
  ['jmx', 'metrics'],
];

const stems = new Map<string, string>();

function stem(word: string): string {
  // The stemmer knows only American spelling.
  const known = stems.get(word) ?? stemmer(word.replace(/(?<=\w{3})is(e[ds]?|er|ation|ing)$/, 'iz$1'));
  stems.set(word, known);
  return known;
}

/** A word, or a name such as `max.poll.interval.ms`, `NOT_LEADER` or `autoCommit`. */
export const token = /[\p{L}\p{N}]+(?:[._][\p{L}\p{N}]+)*/gu;

export interface Terms {
  /** The stems of the words, which include the parts of names. */
  readonly words: readonly string[];
  /** Whole names, without their case and separators. */
  readonly names: readonly string[];
  /** Neighbouring words. */
  readonly pairs: readonly string[];
}

export function termsOf(text: string): Terms {
  const words: string[] = [];
  const names: string[] = [];
  for (const [whole] of text.matchAll(token)) {
    const parts = whole.split(/[._]|(?<=[a-z])(?=[A-Z])/).map((part) => part.toLowerCase());
    if (parts.length > 1) names.push(stem(parts.join('')));
    for (const part of parts) if (!stopWords.has(part)) words.push(stem(part));
  }
  return { words, names, pairs: words.slice(1).map((word, i) => `${words[i]} ${word}`) };
}

const termsIn = (list: string): string[] => list.split(', ').map((entry) => termsOf(entry).words.join(' '));
const entries = vocabulary.map(([asked, written]) => [termsIn(asked), termsIn(written)] as const);

export function synonymsOf(term: string): string[] {
  return entries.flatMap(([asked, written]) => (asked.includes(term) ? written : []));
}

/** Whether one letter is missing, added or wrong, or two letters are swapped. */
export function isTypoOf(a: string, b: string): boolean {
  let i = 0;
  while (i < a.length && a[i] === b[i]) i++;
  const isSame = (skipA: number, skipB: number): boolean => a.slice(i + skipA) === b.slice(i + skipB);
  return isSame(1, 0) || isSame(0, 1) || isSame(1, 1) || (a[i] === b[i + 1] && a[i + 1] === b[i] && isSame(2, 2));
}
