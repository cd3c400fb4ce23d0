import { recordedLines } from './archives.ts';
import { base } from './releases.ts';

export const lists = ['names', 'routes', 'documented'] as const;

/**
 * The lines of these lists that a later release has broken on purpose. Its note must name the last word of the line
 * under "Upgrading".
 */
export const breaks: readonly string[] = [
  'broker-settings group.share.strict.settings.enable',
  'connector-settings#MirrorSource sync.retention.bytes.enabled',
  'connector-settings#PostgresSource auto.repair',
  'connector-settings#PostgresSource snapshot.on.schema.change',
  'connector-settings#Sinks flush.keeps.records',
];

/** Returns the lines of a list of the base release that must still work. */
export async function promised(list: (typeof lists)[number]): Promise<string[]> {
  return (await recordedLines(`${base.version}/${list}.txt`)).filter((line) => !breaks.includes(line));
}
