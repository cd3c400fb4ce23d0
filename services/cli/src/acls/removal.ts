import { createInterface } from 'node:readline';
import { type AclBindingFilter, type Admin, orThrow } from '@naru/client';
import { CommandError } from '../command.ts';
import { remark } from '../flags.ts';
import type { Selected } from './acl-flags.ts';
import { bindingText, entryLines, patternText } from './acl-text.ts';

/** The removed ACLs are named on standard error, because Kafka's tool prints only its questions. */
export async function removeAcls(admin: Admin, selected: readonly Selected[], isForced: boolean): Promise<number> {
  for (const filter of selected.flatMap(filtersOf)) await rejectStraySpace(admin, filter);
  if (isForced) return remove(admin, selected);
  const input = createInterface({ input: process.stdin });
  const answers = input[Symbol.asyncIterator]();
  try {
    for (const one of selected) if (await confirms(questionFor(one), answers)) await remove(admin, [one]);
  } finally {
    input.close();
  }
  return 0;
}

async function remove(admin: Admin, selected: readonly Selected[]): Promise<number> {
  const outcomes = await admin.deleteAcls(selected.flatMap(filtersOf)).settled();
  let next = 0;
  for (const one of selected) {
    const own = filtersOf(one).flatMap(() => outcomes[next++] ?? []);
    const removed = new Set(own.flatMap(({ acls }) => acls.map(bindingText)));
    for (const text of removed) remark(`Removed ACL ${text}.`);
    if (removed.size === 0 && !own.some(({ error }) => error))
      remark(`No ACL of \`${patternText(one.pattern)}\` matches, so none was removed.`);
  }
  orThrow(outcomes);
  return 0;
}

function filtersOf({ pattern, entries, operations }: Selected): AclBindingFilter[] {
  if (entries.length > 0) return entries.map((entry) => ({ pattern, entry }));
  if (operations === undefined || operations.includes('all')) return [{ pattern }];
  return operations.map((operation) => ({ pattern, entry: { operation } }));
}

/** A pasted name must neither leave a permission in force unnoticed, nor remove the ACL of another name. */
async function rejectStraySpace(admin: Admin, filter: AclBindingFilter): Promise<void> {
  const padded = [filter.pattern?.name, filter.entry?.principal].find((name) => name !== name?.trim());
  if (padded === undefined || (await admin.describeAcls(filter)).length > 0) return;
  throw new CommandError(
    `Nothing was removed. No such ACL has ${JSON.stringify(padded)}: remove the white space around it.`,
  );
}

function questionFor({ pattern, entries, operations }: Selected): string {
  const resource = `resource filter \`${patternText(pattern)}\``;
  if (entries.length > 0)
    return `Are you sure you want to remove ACLs: \n ${entryLines(entries)}\n from ${resource}? (y/n)`;
  const only =
    operations === undefined || operations.includes('all') ? '' : ` with the operation ${operations.join(' or ')}`;
  return `Are you sure you want to delete all ACLs${only} for ${resource}? (y/n)`;
}

/** Each prompt reads one line of standard input. */
async function confirms(question: string, answers: AsyncIterator<string>): Promise<boolean> {
  process.stdout.write(`${question}\n`);
  const { value, done } = await answers.next();
  if (done) throw new CommandError('no confirmation was received; use --force to remove ACLs without a prompt');
  return value.trim().toLowerCase() === 'y';
}
