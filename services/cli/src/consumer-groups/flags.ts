import { bootstrapFlags } from '../connection.ts';
import { type FlagValues, UsageError, wholeNumber } from '../flags.ts';

/** The flags that kafka-share-groups.sh also has. */
export const groupFlags = {
  ...bootstrapFlags,
  group: { kind: 'list', value: 'id', doc: 'Id of the group; may be repeated' },
  'all-groups': { kind: 'switch', doc: 'All groups, instead of --group' },
  topic: {
    kind: 'list',
    value: 'name[:0,1,…]',
    doc: 'With --reset-offsets and --delete-offsets: a topic, or some of its partitions',
  },
  'all-topics': { kind: 'switch', doc: 'With --reset-offsets: all topics with committed offsets of the group' },
  list: { kind: 'switch', doc: 'List the ids of groups' },
  describe: { kind: 'switch', doc: 'Show the offsets and lag of groups, or their --members or --state' },
  delete: { kind: 'switch', doc: 'Delete groups without members, and their offsets' },
  'reset-offsets': {
    kind: 'switch',
    doc: 'Set the offsets of groups without members; without --execute, only show them',
  },
  'delete-offsets': { kind: 'switch', doc: 'Delete the offsets of topics to which the group is not subscribed' },
  members: { kind: 'switch', doc: 'With --describe: show the members' },
  offsets: { kind: 'switch', doc: 'With --describe: show offsets and lag (the default)' },
  state: {
    kind: 'optional',
    value: 'state,…',
    doc: 'With --describe: show the state; with --list: show states, or only groups in these states (Stable,Empty)',
  },
  verbose: { kind: 'switch', doc: 'With --describe: also show leader epochs, assignments or group epochs' },
  timeout: { kind: 'value', value: 'ms', default: '5000', doc: 'Timeout for the responses of the brokers' },
  'dry-run': { kind: 'switch', doc: 'With --reset-offsets: show the new offsets without setting them (the default)' },
  execute: { kind: 'switch', doc: 'With --reset-offsets: set the new offsets' },
  export: { kind: 'switch', doc: 'With --reset-offsets: print the new offsets as CSV' },
  'to-earliest': { kind: 'switch', doc: 'Reset to the earliest offset' },
  'to-latest': { kind: 'switch', doc: 'Reset to the latest offset' },
  'to-current': { kind: 'switch', doc: 'Reset to the committed offset, or to the latest if there is none' },
  'to-offset': { kind: 'value', value: 'offset', doc: 'Reset to this offset, or to the nearest in the log' },
  'to-datetime': {
    kind: 'value',
    value: 'YYYY-MM-DDTHH:mm:SS.sss',
    doc: 'Reset to the first record since this time (UTC)',
  },
  'from-file': { kind: 'value', value: 'file', doc: 'Reset to the offsets in a CSV file of --export' },
} as const;

export const flags = {
  ...groupFlags,
  type: {
    kind: 'optional',
    value: 'type,…',
    doc: 'With --list: show types, or only groups of these types (classic,consumer,streams)',
  },
  'validate-regex': {
    kind: 'value',
    value: 'regex',
    doc: 'Check whether a regular expression is valid for a subscription',
  },
  'shift-by': { kind: 'value', value: 'n', doc: 'Shift the committed offsets by this number, which may be negative' },
  'by-duration': {
    kind: 'value',
    value: 'PnDTnHnMnS',
    doc: 'Reset to the first record that is at most this old, for example PT1H30M',
  },
  'new-consumer': { kind: 'switch', doc: 'There is only one kind of consumer', compatibility: 'ignored' },
} as const;

export type Values = FlagValues<typeof flags>;
export type GroupValues = FlagValues<typeof groupFlags> & Partial<Values>;

export function checkGroupFlags(action: string, values: GroupValues): void {
  if (values['all-groups'] && values.group.length > 0)
    throw new UsageError('specify --group or --all-groups, not both');
  if (action !== 'list' && values.group.length === 0 && !values['all-groups']) {
    throw new UsageError(`--${action} needs --group or --all-groups`);
  }
  // A deletion must not take place, or go further, because a flag that would limit it is ignored.
  if (action === 'delete' && values.topic.length > 0)
    throw new UsageError('--delete deletes whole groups; --delete-offsets deletes their offsets in a --topic');
  if (action.startsWith('delete') && values['dry-run']) throw new UsageError('--dry-run needs --reset-offsets');
  if (action !== 'list' && action !== 'describe' && !/^(empty)?$/i.test(values.state ?? ''))
    throw new UsageError('--state selects groups only with --list');
  const views = [values.members, values.offsets, values.state !== undefined].filter(Boolean);
  if (views.length > 1) throw new UsageError('specify one of --members, --offsets, --state');
  if (action === 'describe' && values.state) throw new UsageError('--state takes no value with --describe');
}

const states = [
  'Empty',
  'PreparingRebalance',
  'CompletingRebalance',
  'Stable',
  'Dead',
  'Assigning',
  'Reconciling',
  'NotReady',
];

const types = ['Classic', 'Consumer', 'Streams'];

/** The states that `--state` filters by; none if it has no value. */
export function statesOf(values: Pick<Values, 'state'>, known = states): readonly string[] {
  return named('state', values.state, known);
}

export function typesOf(values: Values): readonly string[] {
  return named('type', values.type, types);
}

function named(what: string, list: string | undefined, known: readonly string[]): readonly string[] {
  if (list === undefined || list === '') return [];
  return list.split(',').map((written) => {
    const found = known.find((one) => one.toLowerCase() === written.trim().toLowerCase());
    if (found === undefined)
      throw new UsageError(`'${written}' is not a group ${what}; available: ${known.join(', ')}`);
    return found;
  });
}

export function timeoutOf(values: Pick<Values, 'timeout'>): number {
  return wholeNumber('timeout', values.timeout, 1);
}

/** Parses `t` or `t:0,1`. Undefined partitions mean all of them. */
export function parseTopic(written: string): {
  readonly topic: string;
  readonly partitions: readonly number[] | undefined;
} {
  const colon = written.lastIndexOf(':');
  if (colon === -1) return { topic: written, partitions: undefined };
  const topic = written.slice(0, colon);
  const partitions = written.slice(colon + 1).split(',');
  const invalid = partitions.find((text) => !/^\d+$/.test(text));
  if (invalid !== undefined) {
    throw new UsageError(`--topic ${written}: '${invalid}' is not a partition; write ${topic} or ${topic}:0,1`);
  }
  return { topic, partitions: partitions.map(Number) };
}
