import type { Result } from './apply.ts';
import { mistakesMax } from './cluster-file.ts';

/** The output of `naru apply`. It ends with the mistakes and a summary. */
export function reportOf(path: string, result: Result): string {
  const { changes, extras, mistakes } = result;
  const shown = mistakes.toSorted((a, b) => a.line - b.line).slice(0, mistakesMax);
  return [
    ...changes.map(({ sign, text }) => `${sign} ${text}`),
    ...(extras.length === 0 ? [] : ['Not in the file, and kept:', ...extras.map((text) => `  ${text}`)]),
    ...shown.map(({ line, message }) => `${path}:${line}: ${message.replace(/\p{Cc}+/gu, ' ')}`),
    ...(mistakes.length > mistakesMax ? ['The file has further mistakes.'] : []),
    summaryOf(result),
  ].join('\n');
}

/** The operations of one ACL have the same warning. */
export function warningsOf(path: string, { warnings }: Result): Set<string> {
  return new Set(warnings.map(({ line, value }) => `${path}:${line}: warning: ${value}`));
}

function summaryOf({ outcome, changes, mistakes }: Result): string {
  if (outcome === 'refused') return 'Nothing was changed.';
  if (outcome === 'interrupted' && mistakes.length > 0)
    return 'The file may be applied only in part. Remove the cause and run the command again.';
  const count = changes.filter(({ sign }) => sign !== '=').length;
  const counted = `${count} ${count === 1 ? 'change' : 'changes'}`;
  if (outcome === 'interrupted') return `Interrupted after ${counted}. Run the same command again to make the others.`;
  if (count === 0) return changes.length === 0 ? 'No changes.' : 'No changes, unless a password differed.';
  return outcome === 'planned' ? `Dry run: ${counted} would be made.` : `Made ${counted}.`;
}
