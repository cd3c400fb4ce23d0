import type { Column, Distribution, Meter, Metrics } from '@naru/observability';
import type { RequestMetrics, RequestStats } from '../../traffic/request-metrics.ts';

/** Request counts, step durations and errors, by API. */
export function registerRequestMetrics(metrics: Metrics, requests: RequestMetrics): void {
  metrics.table({
    labelNames: ['request', 'version'],
    rows: () => countsOf(requests, ({ versions }) => versions),
    labelsOf: ({ request, detail }) => [request, detail],
    columns: [
      {
        name: 'kafka.network:type=RequestMetrics,name=RequestsPerSec',
        kind: 'counter',
        help: 'Completed requests by API version; "grpc" is the protocol of Naru\'s SDK and between brokers',
        read: ({ meter }) => meter,
      },
    ],
  });
  metrics.table({
    labelNames: ['request', 'error'],
    rows: () => countsOf(requests, ({ errors }) => errors),
    labelsOf: ({ request, detail }) => [request, detail],
    columns: [
      {
        name: 'kafka.network:type=RequestMetrics,name=ErrorsPerSec',
        kind: 'counter',
        help: 'Errors in responses, for each topic, partition or group that they affect',
        read: ({ meter }) => meter,
      },
    ],
  });
  metrics.table({
    labelNames: ['request'],
    rows: () => requests.all,
    labelsOf: ({ request }) => [request],
    columns: times,
  });
}

/** Both fetch types also count as `Fetch`, as in Kafka. */
const fetches: ReadonlySet<string> = new Set(['FetchConsumer', 'FetchFollower']);

interface Count {
  readonly request: string;
  readonly detail: string;
  readonly meter: Reading;
}

type Reading = Pick<Meter, 'value' | 'perSecond'>;

function sum(one: Reading, other: Reading | undefined): Reading {
  return { value: one.value + (other?.value ?? 0), perSecond: one.perSecond + (other?.perSecond ?? 0) };
}

function* countsOf(
  { all }: RequestMetrics,
  metersOf: (stats: RequestStats) => ReadonlyMap<string | number, Meter>,
): Generator<Count> {
  const fetched = new Map<string, Reading>();
  for (const stats of all) {
    for (const [version, meter] of metersOf(stats)) {
      const detail = String(version);
      yield { request: stats.request, detail, meter };
      if (fetches.has(stats.request)) fetched.set(detail, sum(meter, fetched.get(detail)));
    }
  }
  for (const [detail, meter] of fetched) yield { request: 'Fetch', detail, meter };
}

const times: readonly Column<RequestStats>[] = [
  time('TotalTimeMs', 'Time from the arrival of a request until its response was written', (of) => of.total),
  time(
    'RequestQueueTimeMs',
    'Part of the total time: waiting for earlier requests of the connection',
    (of) => of.queue,
  ),
  time('LocalTimeMs', 'Part of the total time: the handler', (of) => of.local),
  time('RemoteTimeMs', 'Part of the total time: waiting for replicas, records or another broker', (of) => of.remote),
  time(
    'ResponseQueueTimeMs',
    'Part of the total time: waiting for earlier responses of the connection',
    (of) => of.responseQueue,
  ),
  time('ResponseSendTimeMs', 'Part of the total time: writing the response', (of) => of.responseSend),
  time('ThrottleTimeMs', 'Time for which the client is throttled by a quota after the request', (of) => of.throttle),
];

function time(name: string, part: string, read: (stats: RequestStats) => Distribution): Column<RequestStats> {
  return { name: `kafka.network:type=RequestMetrics,name=${name}`, kind: 'summary', help: `${part}, ms`, read };
}
