import { UsageError } from './flags.ts';

/**
 * Compiles the value of a flag that selects topics by their whole name. As in Kafka, a comma separates alternatives,
 * and quotes that the shell has left are removed. A topic name can contain neither.
 */
export function topicPattern(flag: string, text: string): RegExp {
  const source = text
    .replace(/\s+/g, '')
    .replace(/^["']+|["']+$/g, '')
    .replace(/,(?!\d*\})/g, '|');
  try {
    return new RegExp(`^(?:${source})$`);
  } catch (error) {
    const reason = (error as Error).message.split(': ').at(-1);
    const hint = source.startsWith('*') ? "; '.*' matches any text" : '';
    throw new UsageError(`--${flag}: '${text}' is not a valid regular expression: ${reason}${hint}`);
  }
}

/**
 * Like `topicPattern`, for a command that changes or deletes the topics. An alternative that is a topic's name means
 * only that topic, and white space within an alternative is kept, so that it matches nothing.
 */
export function exactTopicPattern(flag: string, text: string): RegExp {
  const alternatives = [''];
  let depth = 0;
  for (const token of text
    .trim()
    .replace(/^["']+|["']+$/g, '')
    .match(/\\.|\[(?:\\.|[^\]])*\]|./gs) ?? []) {
    if ('({'.includes(token)) depth++;
    else if (')}'.includes(token)) depth--;
    if (depth === 0 && ',|'.includes(token)) alternatives.push('');
    else alternatives[alternatives.length - 1] += token;
  }
  const exact = alternatives
    .map((one) => one.trim())
    .map((one) => (/^[\w.\s-]+$/.test(one) ? one.replaceAll('.', '\\.').replace(/\s/g, '\\s') : one));
  return topicPattern(flag, exact.join('|'));
}
