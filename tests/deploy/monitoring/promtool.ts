import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../harness/processes.ts';

export type Labels = Readonly<Record<string, string>>;

/** A test of `promtool test rules`. Its series have one value for each minute. */
export interface SeriesTest {
  readonly name: string;
  readonly input_series: readonly { readonly series: string; readonly values: string }[];
  readonly promql_expr_test: readonly Expectation[];
}

export interface Expectation {
  readonly expr: string;
  readonly eval_time: string;
  readonly exp_samples: readonly { readonly labels: string; readonly value: number }[];
}

/** The labels that tell staging from production in each kind of installation. Their nodes have the same names. */
export const layouts: readonly ((name: string) => Labels)[] = [
  // The PodMonitor.
  (name) => ({ namespace: name }),
  // The same, where a user labels the Kubernetes cluster.
  (name) => ({ cluster: 'europe', namespace: name }),
  // Ansible.
  (name) => ({ cluster: name }),
];

export function selectorOf(labels: Labels): string {
  return `{${Object.entries(labels).map(([name, value]) => `${name}="${value}"`)}}`;
}

/** Expects that `expression` has series of exactly these clusters. */
export function expectClusters(expression: string, minute: number, clusters: readonly Labels[]): Expectation {
  return {
    expr: `group by (cluster, namespace) (${expression})`,
    eval_time: `${minute}m`,
    exp_samples: clusters.map((labels) => ({ labels: selectorOf(labels), value: 1 })),
  };
}

/** Returns promtool's report if a test fails. */
export async function failuresOf(tests: readonly SeriesTest[], ruleFiles: readonly string[]): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'naru-promtool-'));
  const file = {
    rule_files: ruleFiles,
    evaluation_interval: '1m',
    tests: tests.map((t) => ({ interval: '1m', ...t })),
  };
  try {
    writeFileSync(join(folder, 'tests.yml'), JSON.stringify(file));
    const { status, stdout, stderr } = await run('promtool', ['test', 'rules', join(folder, 'tests.yml')]);
    return status === 0 ? '' : `${stdout}${stderr}`.trim() || `promtool exited with ${status}`;
  } finally {
    rmSync(folder, { recursive: true });
  }
}
