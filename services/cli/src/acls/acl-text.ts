import type { AccessControlEntry, AclBinding } from '@naru/client';
import type { PatternFilter } from './acl-flags.ts';

// The output matches the output of Kafka's tool, because scripts parse it.

export function patternText({ type, name, patternType }: PatternFilter): string {
  const fields = [
    `resourceType=${constant(type)}`,
    `name=${safe(name ?? '<any>')}`,
    `patternType=${constant(patternType)}`,
  ];
  return `ResourcePattern(${fields.join(', ')})`;
}

export function entryText({ principal, host, operation, permissionType }: AccessControlEntry): string {
  const fields = [`principal=${safe(principal)}`, `host=${safe(host)}`, `operation=${constant(operation)}`];
  return `(${fields.join(', ')}, permissionType=${constant(permissionType)})`;
}

export function entryLines(entries: readonly AccessControlEntry[]): string {
  return entries.map((entry) => `\t${entryText(entry)}`).join('\n');
}

export function bindingText({ pattern, entry }: AclBinding): string {
  return `(pattern=${patternText(pattern)}, entry=${entryText(entry)})`;
}

/** The spelling of Java's constants. */
function constant(name = 'any'): string {
  return name.toUpperCase().replaceAll('-', '_');
}

/** A name with a line break or an escape sequence must not look like another line of the output. */
function safe(text: string): string {
  return text.replace(/\p{Cc}/gu, (character) => JSON.stringify(character).slice(1, -1));
}
