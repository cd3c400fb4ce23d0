import { bootstrapFlags } from '../bootstrap.ts';
import type { FlagValues } from '../flags.ts';

export const flags = {
  'bootstrap-server': { ...bootstrapFlags['bootstrap-server'], doc: 'Brokers to connect to first' },
  'command-config': bootstrapFlags['command-config'],
  interval: { kind: 'value', value: 'duration', doc: 'Time between points, such as 30s or 1h (at first: 5m)' },
  keep: {
    kind: 'value',
    value: 'count',
    doc: 'Number of scheduled points to keep; older ones are deleted (at first: a week)',
  },
  exclude: { kind: 'list', value: 'topic,…', doc: 'Topics whose records are left out; a final * matches any suffix' },
  force: {
    kind: 'switch',
    doc: 'Take over despite a recent point of another cluster, and give up the remote records of an unreadable point',
  },
  json: { kind: 'switch', doc: 'Print JSON' },
  backup: { kind: 'value', value: 'id', doc: 'The backup, if the store has several' },
  at: { kind: 'value', value: 'time', doc: 'Use the last point up to a time (2026-03-01T14:05, UTC) or age (2h)' },
  point: { kind: 'value', value: 'number', doc: 'Use this point (default: the last complete one)' },
  partial: { kind: 'switch', doc: 'Also accept a partial point, whose partitions may disagree' },
  config: { kind: 'value', value: 'file', doc: 'Properties file of a coordinator of the new cluster' },
  server: { kind: 'switch', doc: "Read the settings as 'naru server' does, with KAFKA_* and an optional --config" },
  override: { kind: 'words', value: 'key=value', doc: 'Settings that override the file' },
  brokers: { kind: 'value', value: 'id,…', doc: 'Ids of the new brokers (default: those of the point)' },
  'data-dir': { kind: 'value', value: 'directory', doc: 'Without --config: that of a local cluster (default: .naru)' },
  coordinators: { kind: 'value', value: 'count', doc: 'Without --config: number of coordinators (default: 3)' },
  'port-offset': { kind: 'value', value: 'number', doc: 'Without --config: added to every port' },
  secure: { kind: 'switch', doc: 'Without --config: enable TLS and client authentication' },
  wait: { kind: 'switch', doc: 'Follow the restore until it has completed or failed' },
  topic: { kind: 'value', value: 'name', doc: 'The topic to extract' },
  to: { kind: 'value', value: 'name', doc: 'The topic to create (default: the same name)' },
  resume: { kind: 'switch', doc: 'Continue an extraction that was interrupted' },
  'skip-damaged': { kind: 'switch', doc: 'Leave out the records of missing or damaged objects' },
} as const;

export type Values = FlagValues<typeof flags>;
export type FlagName = keyof Values;

/** Returns undefined without the flag, and no topics for `--exclude ''`. */
export function excludedTopics({ exclude }: Values): string[] | undefined {
  return exclude.length === 0 ? undefined : exclude.flatMap((list) => list.split(/[\s,]+/)).filter(Boolean);
}
