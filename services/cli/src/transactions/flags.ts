import { closest } from '@naru/config';
import { bootstrapFlags } from '../connection.ts';
import { type FlagValues, UsageError } from '../flags.ts';

/** The commands of `kafka-transactionNames.sh`, with the flags that each command accepts. */
const flagsOf = {
  list: ['duration-filter', 'transactional-id-pattern'],
  describe: ['transactional-id', 'transactionalId'],
  'describe-producers': ['broker-id', 'topic', 'partition'],
  abort: ['topic', 'partition', 'start-offset', 'producer-id', 'producer-epoch', 'coordinator-epoch', 'force'],
  commit: ['topic', 'partition', 'start-offset', 'force'],
  'find-hanging': ['broker-id', 'max-transaction-timeout', 'topic', 'partition'],
  forceTerminateTransaction: ['transactional-id', 'transactionalId'],
} as const satisfies Readonly<Record<string, readonly (keyof typeof flags)[]>>;

export type Action = keyof typeof flagsOf;

export const flags = {
  ...bootstrapFlags,
  'duration-filter': { kind: 'value', value: 'ms', doc: 'list: only transactions that have been open for longer' },
  'transactional-id-pattern': { kind: 'value', value: 'regex', doc: 'list: only ids that match the whole pattern' },
  'transactional-id': { kind: 'value', value: 'id', doc: 'describe, forceTerminateTransaction: this transactional id' },
  transactionalId: { kind: 'value', value: 'id', doc: "Kafka's alias for --transactional-id" },
  topic: { kind: 'value', value: 'name', doc: 'describe-producers, abort, commit, find-hanging: this topic' },
  partition: { kind: 'value', value: 'number', doc: 'Partition of --topic' },
  'broker-id': { kind: 'value', value: 'id', doc: 'describe-producers, find-hanging: replicas on this broker' },
  'max-transaction-timeout': {
    kind: 'value',
    value: 'minutes',
    doc: 'find-hanging: only producers that have been idle for longer (default: 15)',
  },
  'start-offset': { kind: 'value', value: 'offset', doc: 'abort, commit: the transaction that begins at this offset' },
  'producer-id': { kind: 'value', value: 'id', doc: 'abort: the transaction of this producer, with both epochs' },
  'producer-epoch': { kind: 'value', value: 'epoch', doc: 'Epoch of --producer-id' },
  'coordinator-epoch': { kind: 'value', value: 'epoch', doc: 'Latest coordinator epoch of --producer-id' },
  force: { kind: 'switch', doc: 'abort, commit: also if the coordinator is not certain of the outcome' },
} as const;

export type Values = FlagValues<typeof flags>;

export type ValueFlag = Exclude<keyof Values, 'force'>;

export const actionNames = Object.keys(flagsOf) as readonly Action[];

/** Throws a `UsageError` for a flag that the command would ignore. */
export function actionOf(name: string | undefined, values: Values): Action {
  const action = actionNames.find((one) => one === name);
  if (action === undefined) {
    const suggestion = name === undefined ? undefined : closest(name, actionNames);
    const given = name === undefined ? 'a command is missing' : `unknown command '${name}'`;
    throw new UsageError(`${given}; ${suggestion ? `did you mean '${suggestion}'?` : `use ${actionNames.join(', ')}`}`);
  }
  const allowed: readonly string[] = [...Object.keys(bootstrapFlags), ...flagsOf[action]];
  const ignored = Object.entries(values).find(
    ([flag, value]) => value !== undefined && value !== false && !allowed.includes(flag),
  );
  if (ignored !== undefined) throw new UsageError(`${action} takes no --${ignored[0]}`);
  return action;
}

export function required(values: Values, ...names: readonly ValueFlag[]): string {
  const value = names.map((name) => values[name]).find((given) => given !== undefined && given !== '');
  if (value === undefined) throw new UsageError(`missing required flag --${names[0]}`);
  return value;
}
