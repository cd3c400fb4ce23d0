import { HttpError } from '@naru/http';
import type { ApiRequest } from '../api-route.ts';
import type { ClusterHistory, LagTrend, Series, TopicHistory, TrafficName } from '../api-types.ts';
import type { ActivityHistory, BrokerColumn, BrokerView } from '../broker-view.ts';

const sparklinePoints = 30;
/** The trend covers two minutes at the default interval, which evens out the steps of periodic commits. */
const trendSamples = 12;

export function clusterHistory({ view: { history, cluster }, query }: ApiRequest): ClusterHistory {
  const id = query.count('broker', { default: -1, max: 2 ** 31 - 1 });
  const known = new Set([...history.brokerIds, ...cluster.brokers.keys()]);
  if (id >= 0 && !known.has(id) && !cluster.absences.has(id)) throw new HttpError(404, `there is no broker ${id}`);
  const all = (column: BrokerColumn) => (id < 0 ? [...known] : [id]).map((each) => history.ofBroker(each, column));
  const total = (column: BrokerColumn): number[] => combine(all(column), sum);
  // Without requests, there is no latency.
  const requests = total('produceRequests').map((count) => count || Number.NaN);
  const slowest = combine(all('produceP99Ms'), (values) => Math.max(...values));
  const series = {
    ...trafficOf(total),
    produceMeanMs: seriesOf(total('produceMs').map((ms, i) => ms / (requests[i] as number))),
    produceP99Ms: seriesOf(slowest.map((ms, i) => (requests[i] ? ms : Number.NaN))),
    diskBytes: seriesOf(total('diskBytes')),
  };
  return { timesMs: history.timesMs, series };
}

export function topicHistory({ history }: BrokerView, topic: string): TopicHistory {
  return { timesMs: history.timesMs, series: trafficOf((column) => history.ofTopic(topic, column)) };
}

function trafficOf(read: (column: TrafficName) => readonly number[]): TopicHistory['series'] {
  const of = (column: TrafficName): Series => seriesOf(read(column));
  return { bytesIn: of('bytesIn'), bytesOut: of('bytesOut'), recordsIn: of('recordsIn'), recordsOut: of('recordsOut') };
}

/** The lag of a group in the topics of these offsets. It is unknown whenever that of one topic is unknown. */
export function lagHistory(history: ActivityHistory, group: string, offsets: readonly { topic: string }[]): number[] {
  const lags = Array.from(new Set(offsets.map(({ topic }) => topic)), (topic) => history.lagOf(group, topic));
  return history.timesMs.map((_, i) => sum(lags.map((lag) => lag[i] as number)));
}

/**
 * The slope is the median of the slopes between all pairs of recent samples (Theil-Sen), which a single burst does not
 * distort. Once three samples in a row have moved in one direction, the samples before that turn are omitted.
 */
export function trendOf(lags: readonly number[], intervalMs: number, lag: number): LagTrend | undefined {
  const recent = [...lags.slice(-trendSamples).entries()].filter(([, value]) => !Number.isNaN(value));
  if (recent.length < 2) return undefined;
  const steps = recent.map(([, value], i) => Math.sign(value - (recent[i - 1]?.[1] ?? Number.NaN)));
  const turn = steps.findLastIndex((step) => step !== steps.at(-1));
  const points = recent.length - turn > 3 ? recent.slice(turn) : recent;
  const slopes = points.flatMap(([x, y], i) => points.slice(0, i).map(([x0, y0]) => (y - y0) / (x - x0)));
  const agreement = Math.abs(sum(slopes.map(Math.sign))) / slopes.length;
  // A lag that only fluctuates rises between about half of the pairs.
  const slope = agreement < 0.6 || lag === 0 ? 0 : (slopes.sort((a, b) => a - b)[slopes.length >> 1] as number);
  return {
    direction: slope === 0 ? 'steady' : slope > 0 ? 'rising' : 'falling',
    perSecond: (slope * 1_000) / intervalMs,
    catchUpMs: lag === 0 ? 0 : slope < 0 ? Math.round((lag / -slope) * intervalMs) : null,
    sparkline: sparklineOf(lags),
  };
}

/** Reduces a series to the means of a few intervals. */
export function sparklineOf(values: readonly number[]): Series {
  const width = Math.ceil(values.length / sparklinePoints);
  const means: number[] = [];
  for (let end = values.length; end > 0; end -= width) {
    const known = values.slice(Math.max(0, end - width), end).filter((value) => !Number.isNaN(value));
    means.push(sum(known) / known.length);
  }
  return seriesOf(means.reverse());
}

export function seriesOf(values: readonly number[]): Series {
  return values.map((value) => (Number.isNaN(value) ? null : Math.round(value * 100) / 100));
}

/** Combines the known values of each sample. */
function combine(series: readonly (readonly number[])[], reduce: (values: number[]) => number): number[] {
  return (series[0] ?? []).map((_, i) => {
    const known = series.map((values) => values[i] as number).filter((value) => !Number.isNaN(value));
    return known.length === 0 ? Number.NaN : reduce(known);
  });
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
