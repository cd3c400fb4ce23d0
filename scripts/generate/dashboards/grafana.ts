import type { Dashboard, Panel, PanelKind, Variable } from './model.ts';

/** Grafana's grid has 24 columns; a unit of height is 30 pixels. */
const columns = 24;
const heights: Readonly<Record<PanelKind, number>> = { stat: 4, graph: 8, stack: 8, table: 7 };

const datasource = { type: 'prometheus', uid: '$datasource' };

/** Returns the dashboard in Grafana's JSON model. */
export function grafanaJson({ name, title, variables, rows }: Dashboard): string {
  const panels: object[] = [];
  let y = 0;
  for (const row of rows) {
    const w = columns / row.length;
    const h = Math.max(...row.map(({ kind }) => heights[kind]));
    for (const [i, panel] of row.entries())
      panels.push({ id: panels.length + 1, gridPos: { x: i * w, y, w, h }, ...panelJson(panel) });
    y += h;
  }
  const dashboard = {
    uid: `naru-${name}`,
    title: `Naru / ${title}`,
    tags: ['naru'],
    schemaVersion: 39,
    editable: true,
    // All panels share one crosshair, so that a cause and its effects can be compared.
    graphTooltip: 1,
    refresh: '30s',
    time: { from: 'now-1h', to: 'now' },
    links: [{ type: 'dashboards', title: 'Naru', tags: ['naru'], asDropdown: true, includeVars: true, keepTime: true }],
    templating: { list: [datasourceVariable, ...variables.map(variableJson)] },
    panels,
  };
  return `${JSON.stringify(dashboard, undefined, 2)}\n`;
}

/** Selects the provisioned data source, which is not Grafana's default. Without it, Grafana selects another one. */
const datasourceVariable = {
  name: 'datasource',
  label: 'Prometheus',
  type: 'datasource',
  query: 'prometheus',
  current: { text: 'Naru', value: 'naru' },
};

/** "All" matches everything, also series without the label. */
function variableJson({ name, label, values }: Variable): object {
  return {
    name,
    label,
    type: 'query',
    datasource,
    query: { query: values, refId: name },
    definition: values,
    refresh: 2,
    sort: 1,
    includeAll: true,
    allValue: '.*',
    multi: true,
    current: { text: ['All'], value: ['$__all'] },
  };
}

/** Adds the labels of a cluster to every aggregation and match, so that no value combines staging with production. */
function perCluster(query: string): string {
  const withCluster = (labels = ''): string => `(cluster, namespace${labels && ', '}${labels})`;
  return query
    .replaceAll(/\b(by|on) \(([^)]*)\)/g, (_, word, labels) => `${word} ${withCluster(labels)}`)
    .replaceAll(/\b(sum|count|avg|min|max)\(/g, (_, operator) => `${operator} by ${withCluster()} (`);
}

function panelJson(panel: Panel): object {
  const { kind, title, help, unit, queries, texts } = panel;
  const isInstant = kind === 'stat' || kind === 'table';
  return {
    type: kind === 'stack' || kind === 'graph' ? 'timeseries' : kind,
    title,
    ...(help === undefined ? {} : { description: help }),
    datasource,
    targets: Object.entries(queries).map(([legend, expr], i) => ({
      refId: String.fromCharCode('A'.charCodeAt(0) + i),
      datasource,
      expr: perCluster(expr),
      legendFormat: `${legend} {{cluster}} {{namespace}}`,
      ...(isInstant ? { instant: true } : {}),
      ...(kind === 'table' ? { format: 'table' } : {}),
    })),
    fieldConfig: {
      defaults: {
        unit,
        ...(kind === 'stat' ? {} : { min: 0 }),
        color: { mode: kind === 'stat' ? 'thresholds' : 'palette-classic' },
        thresholds: thresholdsOf(panel),
        ...(texts === undefined ? {} : { mappings: [mappingOf(texts)] }),
        custom: customOf(panel),
      },
      overrides: [],
    },
    ...optionsOf(kind),
  };
}

function thresholdsOf({ warnAt, badAt, isLowBad = false }: Panel): object {
  const steps: { color: string; value: number | null }[] = [];
  if (isLowBad) {
    steps.push({ color: badAt === undefined ? 'orange' : 'red', value: null });
    if (badAt !== undefined && warnAt !== undefined) steps.push({ color: 'orange', value: badAt });
    steps.push({ color: 'green', value: warnAt ?? badAt ?? 0 });
  } else {
    steps.push({ color: 'green', value: null });
    if (warnAt !== undefined) steps.push({ color: 'orange', value: warnAt });
    if (badAt !== undefined) steps.push({ color: 'red', value: badAt });
  }
  return { mode: 'absolute', steps };
}

function mappingOf(texts: Readonly<Record<number, string>>): object {
  return {
    type: 'value',
    options: Object.fromEntries(Object.entries(texts).map(([value, text], index) => [value, { text, index }])),
  };
}

function customOf({ kind, warnAt, badAt }: Panel): object {
  if (kind === 'stat' || kind === 'table') return {};
  const hasLimits = warnAt !== undefined || badAt !== undefined;
  return {
    lineWidth: 1,
    fillOpacity: kind === 'stack' ? 30 : 5,
    showPoints: 'never',
    stacking: { mode: kind === 'stack' ? 'normal' : 'none' },
    thresholdsStyle: { mode: hasLimits ? 'dashed' : 'off' },
  };
}

function optionsOf(kind: PanelKind): object {
  if (kind === 'stat')
    return { options: { colorMode: 'value', graphMode: 'none', reduceOptions: { calcs: ['lastNotNull'] } } };
  // Hides the columns that repeat the title.
  if (kind === 'table') {
    const excludeByName = { Time: true, Value: true, __name__: true, job: true };
    return { transformations: [{ id: 'organize', options: { excludeByName } }] };
  }
  return {
    options: {
      legend: { displayMode: 'list', placement: 'bottom', showLegend: true },
      tooltip: { mode: 'multi', sort: 'desc' },
    },
  };
}
