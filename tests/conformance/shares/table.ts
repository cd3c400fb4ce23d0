import { readFileSync } from 'node:fs';
import type { Brokers } from '../transactions/error-codes/wire-producer.ts';
import { coordinatorScripts, membersMax } from './coordinator-scripts.ts';
import { leaderScripts, sessionsMax } from './leader-scripts.ts';
import { Stage } from './stage.ts';

/** The settings of both kinds of broker. Locks and members expire only in the scripts that shorten their time. */
export const brokerSettings = {
  'offsets.topic.num.partitions': '2',
  'transaction.state.log.num.partitions': '1',
  'auto.create.topics.enable': 'false',
  'log.cleaner.backoff.ms': '500',
  'group.share.min.heartbeat.interval.ms': '500',
  'group.share.heartbeat.interval.ms': '500',
  'group.share.min.session.timeout.ms': '1000',
  'group.share.session.timeout.ms': '600000',
  'group.share.max.session.timeout.ms': '600000',
  'group.share.min.record.lock.duration.ms': '1000',
  'group.share.record.lock.duration.ms': '60000',
  'group.share.max.size': String(membersMax),
  'group.share.max.share.sessions': String(sessionsMax),
} as const;

export const authorizerSettings = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
} as const;

/** Results by `script | step`. */
export type Table = ReadonlyMap<string, string>;

const concurrency = 10;

/** Runs the scripts of single requests on a cluster with the brokers 1 and 2. */
export async function observe(brokers: Brokers, prefix = 'wire'): Promise<Table> {
  const runs = Object.entries({ ...coordinatorScripts, ...leaderScripts }).map(([title, script], i) => {
    return { title, script, stage: new Stage(brokers, `${prefix}-${i}`) };
  });
  const waiting = runs.values();
  const work = async (): Promise<void> => {
    for (const { script, stage } of waiting) {
      try {
        await stage.open();
        await script(stage);
      } catch (error) {
        await stage.note('FAILED', String(error));
      }
      stage.close();
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  return new Map(
    runs.flatMap(({ title, stage }) => [...stage.notes].map(([step, result]) => [`${title} | ${step}`, result])),
  );
}

export function linesOf(table: Table): string[] {
  return [...table].map((entry) => entry.join(' | '));
}

/** Reads the lines of `linesOf`. Lines that begin with `#` are comments. */
export function parseTable(text: string): Table {
  const rows = text.matchAll(/^(?!#)(.+? \| .+?) \| (.*)$/gm);
  return new Map([...rows].map(([, key = '', result = '']) => [key, result]));
}

/** Kafka's recorded results, with the intended differences applied. */
export function expectedOfNaru(kind: 'requests' | 'java'): Table {
  const read = (name: string) => parseTable(readFileSync(new URL(`${name}.txt`, import.meta.url), 'utf8'));
  const kafka = { requests: read('kafka-requests'), java: read('kafka-java') };
  const differences = read('differences');
  for (const [key, result] of differences) {
    const recorded = kafka.requests.get(key) ?? kafka.java.get(key);
    if (recorded === undefined || recorded === result) throw new Error(`differences.txt: '${key}' is not a difference`);
  }
  return new Map([...kafka[kind]].map(([key, result]) => [key, differences.get(key) ?? result]));
}
