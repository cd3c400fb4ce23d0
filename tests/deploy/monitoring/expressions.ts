import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { shippedFolder } from './prometheus.ts';
import type { Labels } from './promtool.ts';

export interface Expression {
  /** The location of the expression, for error messages. */
  readonly place: string;
  readonly text: string;
}

interface PanelJson {
  readonly title: string;
  readonly targets: readonly { readonly expr: string }[];
}

/** The expressions of a shipped dashboard, with the other variables set to "All". */
export function dashboardExpressions(file: string, variables: Labels = { __rate_interval: '10s' }): Expression[] {
  const { panels } = JSON.parse(readFileSync(file, 'utf8')) as { panels: readonly PanelJson[] };
  return panels.flatMap(({ title, targets }) =>
    targets.map(({ expr }) => ({
      place: `${basename(file, '.json')}, ${title}`,
      text: expr.replaceAll(/\$(\w+)/g, (_, name) => variables[name] ?? '.*'),
    })),
  );
}

export function dashboardFiles(): string[] {
  const folder = join(shippedFolder, 'grafana');
  return readdirSync(folder).map((name) => join(folder, name));
}

/**
 * Makes comparisons return 0 or 1. Otherwise, `errors > 0` would return an empty result both for a healthy cluster and
 * for a missing metric. Both sides of an `unless` then have data, so it becomes an `and`.
 */
export function withBoolComparisons(expression: string): string {
  return expression.replaceAll(/ (==|!=|<=|>=|<|>) (?=\d)/g, ' $1 bool ').replaceAll(' unless ', ' and ');
}
