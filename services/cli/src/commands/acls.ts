import { createInterface } from 'node:readline';
import type { AccessControlEntry, AclBinding, Admin, ResourcePattern } from '@naru/client';
import { groupBy } from '@naru/runtime';
import {
  checkFlags,
  coordinatorsOf,
  flags,
  type PatternFilter,
  patternsOf,
  remarksOnNames,
  type Selected,
  selectedOf,
  type Values,
} from '../acls/acl-flags.ts';
import { bindingText, entryLines, patternText } from '../acls/acl-text.ts';
import { type Command, CommandError } from '../command.ts';
import { withClient } from '../connection.ts';
import { parseFlags, remark, UsageError } from '../flags.ts';

export const command: Command<typeof flags> = {
  name: 'acls',
  summary: 'Shows and changes ACLs, which grant or deny permissions to clients.',
  usage:
    'kafka-acls.sh --bootstrap-server <host:port> --add|--remove|--list [--topic <name>] [--group <id>] [--cluster] [--allow-principal User:<name>] [--operation <name>|--producer|--consumer]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    checkFlags(values);
    const work = workOf(values);
    try {
      return await withClient({ ...values, zookeeper: coordinatorsOf(values) }, {}, (client) => work(client.admin()));
    } catch (error) {
      if (error instanceof UsageError || error instanceof CommandError) throw error;
      throw new CommandError(`Error while executing ACL command: ${(error as Error).message}`, { cause: error });
    }
  },
};

/** Checks the flags before the client connects. */
function workOf(values: Values): (admin: Admin) => Promise<number> {
  if (values.list) {
    const patterns = patternsOf(values);
    return (admin) => list(admin, patterns, values.principal);
  }
  const selected = selectedOf(values);
  if (values.remove) return (admin) => remove(admin, selected, values.force);
  const { patternType } = selected[0]?.pattern ?? {};
  if (patternType !== 'literal' && patternType !== 'prefixed') {
    throw new UsageError('--add needs --resource-pattern-type literal or prefixed');
  }
  if (selected.some(({ entries }) => entries.length === 0)) {
    throw new UsageError('--add needs --allow-principal or --deny-principal');
  }
  for (const line of remarksOnNames(values)) remark(`WARNING: ${line}`);
  return (admin) => add(admin, selected);
}

async function add(admin: Admin, selected: readonly Selected[]): Promise<number> {
  for (const { pattern, entries } of selected) {
    const existing = new Set((await admin.describeAcls({ pattern })).map(bindingText));
    const bindings = entries.map((entry) => ({ pattern: pattern as ResourcePattern, entry }));
    const added = bindings.filter((binding) => !existing.has(bindingText(binding)));
    for (const binding of bindings) {
      if (!added.includes(binding)) process.stdout.write(`Acl ${bindingText(binding)} already exists.\n`);
    }
    if (added.length === 0) continue;
    const lines = entryLines(added.map(({ entry }) => entry));
    process.stdout.write(`Adding ACLs for resource \`${patternText(pattern)}\`: \n ${lines}\n\n`);
    await admin.createAcls(added).orThrow();
  }
  return 0;
}

async function remove(admin: Admin, selected: readonly Selected[], isForced: boolean): Promise<number> {
  const input = isForced ? undefined : createInterface({ input: process.stdin });
  const answers = input?.[Symbol.asyncIterator]();
  try {
    for (const { pattern, entries } of selected) {
      if (answers !== undefined && !(await confirms(questionFor(pattern, entries), answers))) continue;
      const filters = entries.length === 0 ? [{ pattern }] : entries.map((entry) => ({ pattern, entry }));
      await admin.deleteAcls(filters).orThrow();
    }
  } finally {
    input?.close();
  }
  return 0;
}

function questionFor(pattern: PatternFilter, entries: readonly AccessControlEntry[]): string {
  const resource = `resource filter \`${patternText(pattern)}\``;
  if (entries.length === 0) return `Are you sure you want to delete all ACLs for ${resource}? (y/n)`;
  return `Are you sure you want to remove ACLs: \n ${entryLines(entries)}\n from ${resource}? (y/n)`;
}

/** Each prompt reads one line of standard input. */
async function confirms(question: string, answers: AsyncIterator<string>): Promise<boolean> {
  process.stdout.write(`${question}\n`);
  const { value, done } = await answers.next();
  if (done) throw new CommandError('no confirmation was received; use --force to remove ACLs without a prompt');
  return value.trim().toLowerCase() === 'y';
}

async function list(admin: Admin, patterns: readonly PatternFilter[], principals: readonly string[]): Promise<number> {
  const filters = patterns.length === 0 ? [{}] : patterns.map((pattern) => ({ pattern }));
  const found = new Map<string, AclBinding>();
  for (const filter of filters) for (const acl of await admin.describeAcls(filter)) found.set(bindingText(acl), acl);
  const acls = [...found.values()];
  if (principals.length === 0) print(acls);
  for (const principal of principals) {
    process.stdout.write(`ACLs for principal \`${principal}\`\n`);
    print(acls.filter(({ entry }) => entry.principal === principal));
  }
  return 0;
}

function print(acls: readonly AclBinding[]): void {
  for (const [resource, group] of groupBy(acls, ({ pattern }) => patternText(pattern))) {
    const lines = entryLines(group.map(({ entry }) => entry));
    process.stdout.write(`Current ACLs for resource \`${resource}\`:\n${lines}\n\n`);
  }
}
