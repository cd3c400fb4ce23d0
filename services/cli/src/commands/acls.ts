import type { AclBinding, Admin, ResourcePattern } from '@naru/client';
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
import { removeAcls } from '../acls/removal.ts';
import { readEach } from '../batches.ts';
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
  if (values.remove) return (admin) => removeAcls(admin, selected, values.force);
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
  // The brokers would add the valid ones, so all are checked first. Only the brokers know the users.
  const { aclProblem } = await import('../acls/unmatchable.ts');
  for (const { pattern, entries } of selected) {
    const problems = entries.map((entry) =>
      aclProblem({ pattern: pattern as ResourcePattern, entry }, { has: () => true }),
    );
    if (problems.some(Boolean)) throw new CommandError(`Nothing was added. ${problems.find(Boolean)}`);
  }
  const existing = new Set<string>();
  const all: AclBinding[] = [];
  for await (const [{ pattern, entries }, acls] of readEach(selected, ({ pattern }) =>
    admin.describeAcls({ pattern }),
  )) {
    for (const acl of acls) existing.add(bindingText(acl));
    const bindings = entries.map((entry) => ({ pattern: pattern as ResourcePattern, entry }));
    const added = bindings.filter((binding) => !existing.has(bindingText(binding)));
    for (const binding of bindings) {
      if (existing.has(bindingText(binding))) process.stdout.write(`Acl ${bindingText(binding)} already exists.\n`);
    }
    if (added.length === 0) continue;
    const lines = entryLines(added.map(({ entry }) => entry));
    process.stdout.write(`Adding ACLs for resource \`${patternText(pattern)}\`: \n ${lines}\n\n`);
    for (const binding of added) existing.add(bindingText(binding));
    all.push(...added);
  }
  if (all.length > 0) await admin.createAcls(all).orThrow();
  return 0;
}

async function list(admin: Admin, patterns: readonly PatternFilter[], principals: readonly string[]): Promise<number> {
  const filters = patterns.length === 0 ? [{}] : patterns.map((pattern) => ({ pattern }));
  const found = new Map<string, AclBinding>();
  for await (const [, acls] of readEach(filters, (filter) => admin.describeAcls(filter)))
    for (const acl of acls) found.set(bindingText(acl), acl);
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
