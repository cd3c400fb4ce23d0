/** The table on the manual's page is the only source of the settings, and receives the measured pauses. */

import { readFileSync, writeFileSync } from 'node:fs';
import type { Figure } from '../report.ts';

export const libraries = ['Java', 'librdkafka', 'KafkaJS'] as const;
export type Library = (typeof libraries)[number];
/** Longer than the default request timeouts of Java's client and of KafkaJS. */
export const faultSeconds = 40;

const page = new URL('../../docs/operations/kafka-client-timeouts.md', import.meta.url);
/** The client, its settings and its two pauses. */
const rows = /^\| (\w+ (?:producer|consumer)) \|([^|]+)\|[^|]+\|[^|]+\|/gm;

/** Returns the settings of a client such as `Java producer`, one on each line. */
export function settingsOf(client: string): string {
  const row = [...readFileSync(page, 'utf8').matchAll(rows)].find(([, name]) => name === client);
  const spans = row?.[2]?.match(/`[^`]+`/g);
  if (!spans) throw new Error(`the table in ${page.pathname} has no settings for the ${client}`);
  return spans.join('\n').replaceAll('`', '');
}

/** Writes the worst pause of each client into the table. */
export function publishPauses(figures: readonly Figure[]): void {
  const fill = (_: string, client: string, settings: string): string => {
    const pauses = figures.filter(({ name }) => name.startsWith(`${client}: longest`));
    const cells = ['Recipe', 'Defaults'].map((variant) => {
      const seconds = Math.max(...pauses.flatMap(({ runs }) => runs?.[variant] ?? []));
      return seconds > faultSeconds - 1 ? `All ${faultSeconds} s` : `${seconds.toFixed(1)} s`;
    });
    return `| ${client} |${settings}| ${cells.join(' | ')} |`;
  };
  writeFileSync(page, readFileSync(page, 'utf8').replace(rows, fill));
}
