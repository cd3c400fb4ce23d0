import type { TopicPartition } from '@naru/client';
import { remark, UsageError } from './flags.ts';
import { readTextFile } from './text-file.ts';

/** Reads the objects of a list from the JSON file of a flag. The caller validates their fields. */
export function readList(flag: string, file: string, list: string): readonly Record<string, unknown>[] {
  const text = readTextFile(file);
  if (text.trim() === '') throw new UsageError(`--${flag}: ${file} is empty`);
  const content = parseJson(flag, file, text) as Record<string, unknown> | null;
  if ((content?.version ?? 1) !== 1) {
    remark(`--${flag}: ${file} has the version ${JSON.stringify(content?.version)}, and is read as version 1`);
  }
  const found = content?.[list];
  if (!Array.isArray(found)) throw new UsageError(`--${flag}: ${file} must be an object with a list "${list}"`);
  return found.map((each: unknown) => {
    if (typeof each === 'object' && each !== null) return each as Record<string, unknown>;
    throw new UsageError(`--${flag}: in ${file}, every entry of "${list}" must be an object`);
  });
}

/**
 * Undoes what editors, web pages and the `echo` of Windows add. These files contain only topic names, numbers and
 * paths, so none of the replaced characters can be data.
 */
function withoutDecoration(text: string): string {
  return text
    .replace(/[\u200b\ufeff]/g, '')
    .replace(/\p{Zs}/gu, ' ')
    .replace(/[“”„]/g, '"')
    .replace(/\p{Cc}+$/u, '')
    .replace(/^\s*'(.*)'\s*$/s, '$1');
}

function parseJson(flag: string, file: string, text: string): unknown {
  const plain = withoutDecoration(text);
  try {
    return JSON.parse(plain);
  } catch (error) {
    if (plain.includes('Proposed partition reassignment')) {
      throw new UsageError(
        `--${flag}: ${file} is the whole output of --generate; keep only the line after "Proposed partition reassignment configuration"`,
      );
    }
    const hint = mistakes.find(([pattern]) => pattern.test(plain))?.[1];
    const reason = (error as Error).message.replace(/\s+/g, ' ');
    throw new UsageError(`--${flag}: ${file} is not JSON: ${reason}${hint === undefined ? '' : `; ${hint}`}`);
  }
}

/** Forms that Kafka rejects as well. */
const mistakes: readonly (readonly [RegExp, string])[] = [
  [/,\s*[\]}]/, 'remove the comma before the closing bracket'],
  [/(?:^|\s)(?:\/\/|\/\*|#)/, 'remove the comments'],
  [/\{\s*['\w]/, 'put names in double quotes, which the shell may have removed'],
];

export function topicOf(flag: string, entry: Record<string, unknown>): string {
  if (typeof entry.topic === 'string' && entry.topic !== '') return entry.topic;
  throw new UsageError(`--${flag}: an entry without "topic": ${JSON.stringify(entry)}`);
}

export function partitionOf(flag: string, entry: Record<string, unknown>): TopicPartition {
  const { partition } = entry;
  if (typeof partition === 'number' && Number.isSafeInteger(partition) && partition >= 0) {
    return { topic: topicOf(flag, entry), partition };
  }
  throw new UsageError(`--${flag}: "partition" must be a whole number of at least 0, not ${JSON.stringify(partition)}`);
}
