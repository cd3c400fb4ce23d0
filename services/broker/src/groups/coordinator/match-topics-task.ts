import type { Task } from '@naru/runtime/workers';
import { workerProgram } from '../../log/worker-program.ts';
import { topicPattern } from '../server-assigned/topic-pattern.ts';

interface TopicsToMatch {
  readonly source: string;
  readonly topics: readonly string[];
  /** The limit for requests by default. A pattern that an earlier release has stored must keep its topics. */
  readonly sizeMax?: number;
}

/** The only compiled pattern that a thread keeps. */
let last: { readonly key: string; readonly matches: ReturnType<typeof topicPattern> } | undefined;

/** Returns the matching topics, or undefined if the pattern is invalid or too large. */
export const matchTopicsTask: Task<TopicsToMatch, string[] | undefined> = {
  name: 'match-topics',
  program: workerProgram,
  lane: 'background',
  run: ({ source, topics, sizeMax }) => {
    const key = `${sizeMax}/${source}`;
    if (last?.key !== key) last = { key, matches: topicPattern(source, sizeMax) };
    return last.matches && topics.filter(last.matches);
  },
};
