/** Runs the cases of every alert in several clusters that share a Prometheus. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { alertCases, type Case } from './alert-cases.ts';
import { shippedFolder } from './prometheus.ts';
import { expectClusters, type Labels, layouts, type SeriesTest, selectorOf } from './promtool.ts';

export const ruleFile = join(shippedFolder, 'rules/naru.yml');

interface Rule {
  readonly alert: string;
  readonly annotations: { readonly summary: string };
}

export function shippedRules(): Rule[] {
  const { groups } = parse(readFileSync(ruleFile, 'utf8')) as { groups: { rules: Rule[] }[] };
  return groups.flatMap(({ rules }) => rules);
}

type State = 'healthy' | 'faulty' | 'unscraped';

/** Every alert begins and ends within this time. */
const phaseMinutes = 25;

/** The state of each cluster in each phase. */
const histories: Readonly<Record<string, readonly State[]>> = {
  // The series begin with the fault, and never show the change that caused it.
  production: ['faulty', 'faulty', 'healthy', 'healthy', 'healthy', 'healthy'],
  staging: ['healthy', 'faulty', 'faulty', 'healthy', 'healthy', 'healthy'],
  // A new target, and then a long outage of Prometheus. Neither makes an old event recent.
  quiet: ['unscraped', 'healthy', 'unscraped', 'unscraped', 'unscraped', 'healthy'],
};
const phasesCount = 6;

const clusters = layouts.flatMap((layout) =>
  Object.entries(histories).map(([name, states]) => ({ labels: layout(name), states })),
);

export function alertTests(): SeriesTest[] {
  return shippedRules().flatMap((rule) => (alertCases[rule.alert] ?? []).map((each) => testOf(rule, each)));
}

function testOf({ alert, annotations }: Rule, series: Case): SeriesTest {
  const named = Array.from(annotations.summary.matchAll(/\$labels\.(\w+)/g), ([, name]) => name);
  const firing = `ALERTS{${[`alertname="${alert}"`, 'alertstate="firing"', ...named.map((name) => `${name}!=""`)]}}`;
  const wasEverFaulty = clusters.filter(({ states }) => states.includes('faulty')).map(({ labels }) => labels);
  const minutes = phasesCount * phaseMinutes;
  return {
    name: `${alert} with ${Object.keys(series)}`,
    input_series: clusters.flatMap(({ labels, states }) =>
      Object.entries(series).map(([name, values]) => ({ series: scraped(name, labels), values: over(states, values) })),
    ),
    promql_expr_test: [
      ...Array.from({ length: phasesCount }, (_, phase) => {
        const faulty = clusters.filter(({ states }) => states[phase] === 'faulty').map(({ labels }) => labels);
        return expectClusters(firing, (phase + 1) * phaseMinutes - 1, faulty);
      }),
      expectClusters(`count_over_time(ALERTS{alertname="${alert}"}[${minutes}m])`, minutes - 1, wasEverFaulty),
      expectClusters(`count_over_time(ALERTS{alertname!="${alert}"}[${minutes}m])`, minutes - 1, []),
    ],
  };
}

/** Adds the labels of a target. */
function scraped(series: string, cluster: Labels): string {
  const own = Object.fromEntries(Array.from(series.matchAll(/(\w+)="(.*?)"/g), ([, name, value]) => [name, value]));
  const { namespace } = cluster;
  const target = namespace === undefined ? { job: 'naru' } : { job: `${namespace}/naru`, pod: 'naru-broker-1' };
  return series.replace(/\{.*/, '') + selectorOf({ ...cluster, ...target, instance: 'broker-1', ...own });
}

function over(states: readonly State[], values: Case[string]): string {
  const [healthy, faulty] = typeof values === 'string' ? [values, values] : values;
  const samples = states.flatMap((state) =>
    Array<string>(phaseMinutes).fill({ healthy, faulty, unscraped: '_' }[state]),
  );
  return samples
    .map((sample, minute) => {
      if (sample === '_') return minute > 0 && samples[minute - 1] !== '_' ? 'stale' : '_';
      const [start = 0, step = 0] = sample.split('+').map(Number);
      return start + step * minute;
    })
    .join(' ');
}
