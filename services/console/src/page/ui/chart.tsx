import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type Plot from 'uplot';
import type { Series } from '../../api-types.ts';
import { timeText } from '../format.ts';
import { useStore } from '../store.ts';
import { isDark } from '../theme.ts';

interface ChartProps {
  readonly title: string;
  readonly timesMs: readonly number[];
  /** One or two series by label. */
  readonly lines: Readonly<Record<string, Series>>;
  readonly format: (value: number) => string;
}

const height = 150;
/** The library's own steps jump from one minute to five, which can leave a single label. */
const timeStepsMs = [1, 2, 5, 10, 15, 30, 60, 120, 180, 300, 600, 900, 1_800, 3_600, 7_200, 21_600, 86_400].map(
  (s) => s * 1_000,
);

export const latestOf = (values: Series): number | undefined => values.findLast((value) => value !== null);

/** Shows series over time. The legend has the values at the pointer, or else the latest values. */
export function Chart({ title, timesMs, lines, format }: ChartProps): VNode {
  const place = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<Plot>();
  const [index, setIndex] = useState<number | null>(null);
  const theme = useStore(isDark);
  const series = Object.values(lines);
  const hasSamples = timesMs.length > 1 && series.some((values) => latestOf(values) !== undefined);
  // The library is part of the script, but it is evaluated only when a chart needs it.
  const [library, setLibrary] = useState<{ readonly default: typeof Plot }>();
  useEffect(() => void import('uplot').then(setLibrary), []);
  useEffect(() => {
    if (library === undefined) return;
    const element = place.current as HTMLElement;
    const created = new library.default(optionsOf(element, series.length, format, setIndex), undefined, element);
    const observer = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height }));
    observer.observe(element);
    setPlot(created);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [library, theme, series.length, format]);
  useEffect(() => plot?.setData([timesMs, ...series] as Plot.AlignedData), [plot, timesMs]);
  const pointedMs = index === null ? undefined : timesMs[index];
  const peaks = Object.entries(lines).map(
    ([label, values]) => `${label} ${format(Math.max(0, ...values.map(Number)))}`,
  );
  return (
    <figure class="card chart">
      <figcaption>
        <h2>
          {title} {pointedMs !== undefined && <small>{timeText(pointedMs)}</small>}
        </h2>
        {Object.entries(lines).map(([label, values], i) => {
          // The newest samples of other brokers may still be on their way.
          const value = index === null ? latestOf(values.slice(-3)) : values[index];
          return (
            <span key={label} class={`legend line-${i}`}>
              {label} <strong>{typeof value === 'number' ? format(value) : '–'}</strong>
            </span>
          );
        })}
      </figcaption>
      <div
        ref={place}
        class={hasSamples ? 'plot' : 'plot blank'}
        role="img"
        aria-label={`Peaks: ${peaks.join(', ')}`}
      />
      {!hasSamples && <p class="empty">No samples yet.</p>}
    </figure>
  );
}

function optionsOf(
  element: HTMLElement,
  count: number,
  format: ChartProps['format'],
  onCursor: (index: number | null) => void,
): Plot.Options {
  const style = getComputedStyle(element);
  const axis: Plot.Axis = { stroke: style.color, font: `11px ${style.fontFamily}`, ticks: { show: false } };
  const times: Plot.Axis.Values = (_plot, ticks, _axis, _space, stepMs) =>
    ticks.map((ms) => new Date(ms).toTimeString().slice(0, stepMs < 60_000 ? 8 : 5));
  const lines = Array.from({ length: count }, (_, i) => style.getPropertyValue(`--line-${i}`));
  return {
    width: element.clientWidth,
    height,
    ms: 1,
    padding: [8, 20, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: 'page' } },
    hooks: { setCursor: [(plot) => onCursor(plot.cursor.idx ?? null)] },
    scales: { y: { range: (_plot, _min, max) => [0, Math.max(4, max * 1.1)] } },
    axes: [
      { ...axis, size: 24, space: 60, incrs: timeStepsMs, grid: { show: false }, values: times },
      {
        ...axis,
        size: 64,
        space: 28,
        grid: { stroke: style.borderTopColor, width: 1 },
        values: (_plot, ticks) => ticks.map((tick) => format(tick).replace('.0 ', ' ')),
      },
    ],
    series: [
      {},
      ...lines.map((stroke) => ({
        stroke,
        fill: `${stroke}18`,
        width: 1.5,
        points: { size: 4, filter: isolatedPoints, show: false },
      })),
    ],
  };
}

/** A sample between two gaps is part of no line, so it is drawn as a point. */
function isolatedPoints(plot: Plot, series: number): number[] {
  const has = (i: number): boolean => typeof plot.data[series]?.[i] === 'number';
  return Array.from(plot.data[0], (_, i) => i).filter((i) => has(i) && !has(i - 1) && !has(i + 1));
}

/** Shows the shape of a series, from zero to its maximum, beside a number. */
export function Sparkline({ values = [] }: { readonly values: Series | undefined }): VNode {
  const max = Math.max(...values.map(Number)) || 1;
  const steps = values.map((value, i) => {
    if (value === null) return '';
    const command = typeof values[i - 1] === 'number' ? 'L' : 'M';
    return `${command}${((i / (values.length - 1 || 1)) * 80).toFixed(1)} ${(18 - (value / max) * 16).toFixed(1)}`;
  });
  return (
    <svg class="sparkline" viewBox="0 0 80 20" aria-hidden="true">
      <path d={steps.join('')} />
    </svg>
  );
}
