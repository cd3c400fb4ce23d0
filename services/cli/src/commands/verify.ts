import type { ComparisonOptions, TableAddress } from '@naru/connect/verify';
import { createNodeRuntime } from '@naru/runtime/node';
import type { Command } from '../command.ts';
import { connectionSettings, readClientSettings, withClient } from '../connection.ts';
import { type FlagValues, parseFlags, UsageError, wholeNumber } from '../flags.ts';
import { LimitReached, VerifyReport } from '../verify-report.ts';

const clusterFlags = {
  topics: { kind: 'list', value: 'regex[,…]', doc: 'Topics to compare (default: all)' },
  'exclude-topics': { kind: 'list', value: 'regex[,…]', doc: 'Topics to leave out (default: as in a mirror)' },
  groups: { kind: 'list', value: 'regex[,…]', doc: "Consumer groups to compare, or '' for none (default: all)" },
  'exclude-groups': {
    kind: 'list',
    value: 'regex[,…]',
    doc: 'Groups to leave out (default: console-consumer-.*,__.*)',
  },
  prefix: { kind: 'value', value: 'text', doc: 'Text before the name of each copy, such as old.' },
  'before-move': {
    kind: 'value',
    value: 'group',
    doc: 'Check only that this stopped group would skip no record if it started in the copy',
  },
  moved: { kind: 'switch', doc: 'Clients have moved to the copy, so it may have newer records and group offsets' },
  'allow-extra': { kind: 'switch', doc: 'Accept additional records in the copy, such as duplicates after a crash' },
  'max-keys': { kind: 'value', value: 'count', doc: 'Keys of a compacted partition in memory (default: 500000)' },
} as const;

const tableFlags = {
  table: { kind: 'value', value: '[schema.]name', doc: 'Table of the source' },
  'target-table': { kind: 'value', value: '[schema.]name', doc: 'Table of the copy (default: the same name)' },
  key: { kind: 'list', value: 'column[,…]', doc: 'Columns that identify a row (default: the primary key)' },
  'exclude-columns': { kind: 'list', value: 'column[,…]', doc: 'Columns of the source to leave out' },
} as const;

const flags = {
  source: { kind: 'value', value: 'address', required: true, doc: 'Brokers or JDBC URL of the source' },
  target: { kind: 'value', value: 'address', required: true, doc: 'Brokers or JDBC URL of the copy' },
  'source-config': {
    kind: 'value',
    value: 'file',
    doc: 'Security settings of a client, or connection.user and connection.password',
  },
  'target-config': { kind: 'value', value: 'file', doc: 'The same for the copy' },
  wait: { kind: 'value', value: 'seconds', default: '30', doc: 'How far the copy may lag behind' },
  'max-differences': { kind: 'value', value: 'count', default: '20', doc: 'Stop after this number of differences' },
  ...clusterFlags,
  ...tableFlags,
} as const;

type Values = FlagValues<typeof flags>;

export const command: Command<typeof flags> = {
  name: 'verify',
  summary:
    'Compares a cluster or an SQL table with its copy while both are in use, and changes nothing. The exit status is 0 if they are equal, 1 after a difference or an error, and 2 if the comparison is incomplete. See docs/connect/verify.md.',
  usage: `naru verify --source <host:port> --target <host:port> [--topics <regex>]
       naru verify --source <host:port> --target <host:port> --before-move <group>
       naru verify --source <jdbc:…> --target <jdbc:…> --table <name>`,
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const isSql = isDatabase(values);
    const waitMs = 1_000 * wholeNumber('wait', values.wait, 0);
    const findings = new VerifyReport(
      isSql ? 'rows' : 'offsets',
      wholeNumber('max-differences', values['max-differences'], 1),
    );
    const end = new AbortController();
    const clock = (await import('@naru/connect/verify')).taskClock(createNodeRuntime(), end.signal);
    // A closed pipe ends other commands with status 0, which would pass for a verified copy.
    process.once('SIGINT', () => process.exit(130));
    try {
      const options = { findings, clock, waitMs };
      const scope = await (isSql ? verifyTables(values, options, end.signal) : verifyClusters(values, options));
      findings.print(`${findings.result.summary} (${scope})`);
    } catch (error) {
      if (!(error instanceof LimitReached)) throw error;
      findings.print(`Differences: at least ${findings.differences} (stopped at --max-differences)`);
    } finally {
      findings.close();
      end.abort();
    }
    return findings.result.status;
  },
};

function isDatabase(values: Values): boolean {
  const isUrl = (address: string): boolean =>
    /^(jdbc|postgres|postgresql|mysql|mariadb|sqlite):(?!\d+(,|$))/.test(address);
  const isSql = isUrl(values.source);
  if (isSql !== isUrl(values.target))
    throw new UsageError('--source and --target must both be clusters or both be databases');
  const foreign = Object.keys(isSql ? clusterFlags : tableFlags).find((name) =>
    [values[name as keyof Values]].flat().some(Boolean),
  );
  if (foreign !== undefined) throw new UsageError(`--${foreign} applies only to ${isSql ? 'clusters' : 'databases'}`);
  return isSql;
}

/** A comma inside of braces belongs to a quantifier. */
function listOf(words: readonly string[], byDefault: readonly string[] = []): readonly string[] {
  return words.length === 0
    ? byDefault
    : words.flatMap((word) => word.trim().split(/\s*,(?!\d*\})\s*/)).filter(Boolean);
}

async function verifyClusters(values: Values, common: ComparisonOptions): Promise<string> {
  const group = values['before-move'];
  if (group === '') throw new UsageError('--before-move needs the name of a group');
  if (group !== undefined && (values.moved || values.groups.length + values['exclude-groups'].length > 0))
    throw new UsageError('--before-move cannot be combined with --moved, --groups or --exclude-groups');
  const { compareBeforeMove, compareClusters, matcher } = await import('@naru/connect/verify');
  const options = {
    ...common,
    isTopic: matcher(listOf(values.topics, ['.*'])),
    isExcludedTopic: values['exclude-topics'].length > 0 ? matcher(listOf(values['exclude-topics'])) : undefined,
    isGroup: matcher(listOf(values.groups, ['.*'])),
    isExcludedGroup: matcher(listOf(values['exclude-groups'], ['console-consumer-.*', '__.*'])),
    prefix: values.prefix ?? '',
    isMoved: values.moved,
    allowsExtra: values['allow-extra'],
    keysMax: wholeNumber('max-keys', values['max-keys'] ?? '500000', 1, 16_000_000),
  };
  // The file may be that of a consumer, whose group must not decide where the comparison begins.
  const settingsOf = (file: string | undefined) => connectionSettings(readClientSettings(file));
  return withClient({ 'bootstrap-server': values.source }, settingsOf(values['source-config']), (source) =>
    withClient({ 'bootstrap-server': values.target }, settingsOf(values['target-config']), (target) =>
      group === undefined
        ? compareClusters(source, target, options)
        : compareBeforeMove(source, target, group, options),
    ),
  );
}

async function verifyTables(values: Values, common: ComparisonOptions, signal: AbortSignal): Promise<string> {
  if (values.table === undefined) throw new UsageError('missing required flag --table');
  const { compareTables } = await import('@naru/connect/verify');
  const addressOf = (side: 'source' | 'target', table: string): TableAddress => {
    const connection = { ...readClientSettings(values[`${side}-config`]), 'connection.url': values[side] };
    return { connection: connection as TableAddress['connection'], table };
  };
  const options = { ...common, signal, key: listOf(values.key), excludedColumns: listOf(values['exclude-columns']) };
  return compareTables(
    addressOf('source', values.table),
    addressOf('target', values['target-table'] ?? values.table),
    options,
  );
}
