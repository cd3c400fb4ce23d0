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
