import type { VNode } from 'preact';
import type { ClusterHistory, TopicHistory } from '../../api-types.ts';
import { bytesText, compactText, rateText } from '../format.ts';
import { Chart, Loaded } from '../ui/index.ts';
import { useApi } from '../use-api.ts';

const perSecondText = (value: number): string => `${compactText(value)}/s`;
const latencyText = (ms: number): string => (ms < 1_000 ? `${compactText(ms)} ms` : `${compactText(ms / 1_000)} s`);

/** The last hour of the cluster, a broker or a topic. */
export function HistoryCharts({ path }: { readonly path: string }): VNode {
  return (
    <Loaded from={useApi<ClusterHistory | TopicHistory>(path)}>
      {({ timesMs, series }) => (
        <div class="columns">
          <Chart
            title="Throughput"
            timesMs={timesMs}
            format={rateText}
            lines={{ In: series.bytesIn, Out: series.bytesOut }}
          />
          <Chart
            title="Records"
            timesMs={timesMs}
            format={perSecondText}
            lines={{ In: series.recordsIn, Out: series.recordsOut }}
          />
          {'diskBytes' in series && (
            <>
              <Chart
                title="Produce latency"
                timesMs={timesMs}
                format={latencyText}
                lines={{ Mean: series.produceMeanMs, p99: series.produceP99Ms }}
              />
              <Chart title="Disk use" timesMs={timesMs} format={bytesText} lines={{ Logs: series.diskBytes }} />
            </>
          )}
        </div>
      )}
    </Loaded>
  );
}
