/** Runs every query of the dashboards on several clusters that share a Prometheus. */
import { dashboardExpressions, dashboardFiles, type Expression, withBoolComparisons } from './expressions.ts';
import { expectClusters, type Labels, layouts, type SeriesTest, selectorOf } from './promtool.ts';

const clusters = layouts.flatMap((layout) => ['production', 'staging'].map(layout));
const minutes = 10;

/** With "All", each cluster must have its own series, with the same values as when only that cluster is selected. */
export function dashboardTests(): SeriesTest[] {
  return dashboardFiles().map((file) => {
    const expressionsOf = (variables: Labels): string[] =>
      dashboardExpressions(file, { __rate_interval: '5m', ...variables }).map(({ text }) => withBoolComparisons(text));
    const all = expressionsOf({});
    // The namespace of node_exporter is not that of a cluster, so its dashboard has no such selector.
    const present = file.endsWith('hosts.json') ? clusters.filter(({ namespace }) => !namespace) : clusters;
    const series = new Set(dashboardExpressions(file).flatMap(seriesOf));
    return {
      name: file,
      input_series: present.flatMap((cluster, i) =>
        Array.from(series, (each) => ({
          series: each.replace('}', `,${selectorOf(cluster).slice(1)}`),
          values: `${i + 1}+${i + 1}x${minutes}`,
        })),
      ),
      promql_expr_test: [
        ...all.map((text) => expectClusters(text, minutes, present)),
        ...present.flatMap((cluster) =>
          expressionsOf({ cluster: '', namespace: '', ...cluster }).flatMap((selected, i) => [
            expectClusters(selected, minutes, [cluster]),
            expectClusters(`(${selected}) == (${all[i]})`, minutes, [cluster]),
          ]),
        ),
      ],
    };
  });
}

/** One series for each selector of an expression, without the labels of a cluster. */
function seriesOf({ text }: Expression): string[] {
  return Array.from(text.matchAll(/(\w+)\{(.*?)\}/g), ([, name, matchers = '']) => {
    const labels: Record<string, string> = { instance: 'x' };
    for (const [, label = '', operator = '', value = ''] of matchers.matchAll(/(\w+)(=~|!=|=)"(.*?)"/g)) {
      if (label === 'cluster' || label === 'namespace' || (operator === '=' && value === '')) continue;
      labels[label] = operator === '!=' ? 'x' : value.replace('.*', 'x').replace(/\|.*/, '');
    }
    return name + selectorOf(labels);
  });
}
