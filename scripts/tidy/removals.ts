import type { Source } from './repository.ts';

const broker = 'services/broker/src/';
const gate = 'replication/removal/';

/**
 * The compiler demands a `RemovalPermit` for every removal of records. These are the two ways around it, with the only
 * places of the broker that may use them: making a permit, and removing files directly.
 */
const removals: readonly (readonly [call: RegExp, places: readonly string[]])[] = [
  [/\bas (Removal|Compaction)Permit\b/, [`${gate}gate-context.ts`]],
  [
    /([dD]isk|[sS]egment)\.remove\(|\.(truncate|renameToDeleted)\(/,
    [
      // The mechanisms behind the methods that take a permit.
      ...['log-manager', 'log-lifecycle', 'log-truncation'].map((name) => `log/${name}.ts`),
      ...['segment', 'segment-file', 'segment-list', 'segment-swap'].map((name) => `log/segment/${name}.ts`),
      'log/repair/',
      // Recovery removes bytes without a valid batch, and completes interrupted removals.
      'log/recovery.ts',
      'log/log-loader.ts',
      // Second copies, in the journal and in a move between data directories.
      'log/journal/',
      'log/directories/',
      // Files without records.
      'log/files/',
      'log/state/',
      'log/earlier/',
    ],
  ],
];

/** Calls that delete or truncate log files without passing the removal gate. */
export function ungatedRemovals({ path, lines }: Source): string[] {
  if (!path.startsWith(broker)) return [];
  const forbidden = removals.filter(([, places]) => !places.some((place) => path.startsWith(broker + place)));
  return lines.flatMap((line, i) =>
    forbidden.some(([call]) => call.test(line))
      ? [`${path}:${i + 1}: may not destroy records: ask the gate in ${gate}`]
      : [],
  );
}
