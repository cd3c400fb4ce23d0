import { StreamsBuilder, serdes, type Topology, windows } from '@naru/streams';
import type { StreamsWorkload } from './workloads.ts';

export interface Marks {
  /** Called for input records. The first call starts the clock. */
  readonly begin: () => void;
  /** Called for each record or word that is measured. */
  readonly count: () => void;
}

const texts = { key: serdes.string(), value: serdes.string() };
const halves = (left: string, right: string): string => left.slice(50) + right.slice(50);

/** StreamsLoad.java has the same topologies, except for `regrouped-counts`. */
export function topologyOf(name: StreamsWorkload['topology'], output: string, { begin, count }: Marks): Topology {
  const builder = new StreamsBuilder();
  const stream = (topic: string, mark: () => void) => builder.stream(topic, texts).peek(mark);
  const counts = (topic: string, grace: number) =>
    stream(topic, count)
      .groupByKey()
      .windowedBy(windows.tumbling({ size: '10s', grace }))
      .count();
  switch (name) {
    case 'filter-map':
      stream('left', count)
        .filter(({ value }) => !value.endsWith('0'))
        .mapValues((value) => value.toUpperCase())
        .to(output, texts);
      break;
    case 'word-count':
      stream('left', begin)
        .flatMapValues((line) => line.split(' '))
        .selectKey(({ value }) => value)
        .repartition(texts)
        .peek(count)
        .groupByKey()
        .count()
        .toStream()
        .to(output);
      break;
    case 'stream-join':
      stream('left', count)
        .join(stream('right', count), halves, { windows: windows.join({ difference: '1s', grace: '1m' }) })
        .to(output, texts);
      break;
    case 'left-join':
      stream('left', count)
        .leftJoin(stream('right', count), (left) => left, { windows: windows.join({ difference: '1s', grace: '1s' }) })
        .to(output, texts);
      break;
    case 'final-counts':
      counts('left', 0).suppress({ until: 'window-closes' }).toStream().to(output);
      break;
    case 'regrouped-counts':
      stream('left', begin)
        .selectKey(({ value }) => value.slice(-3).replace(/\D/g, '0'))
        .repartition(texts)
        .peek(count)
        .groupByKey()
        .windowedBy(windows.tumbling({ size: '10s', grace: 0 }))
        .count()
        .suppress({ until: 'window-closes' })
        .toStream()
        .to(output);
      break;
    case 'window-join':
      // With a shorter grace period, release 0.4.0 would skip most of the work by losing windows.
      counts('left', 300_000)
        .join(counts('right', 300_000), (left, right) => `${left}/${right}`)
        .toStream()
        .to(output, { value: texts.value });
      break;
    case 'table-join':
      stream('left', count).join(builder.table('right', texts), halves).to(output, texts);
      break;
    case 'restore':
      builder.table('left', { ...texts, store: 'rows' });
      break;
  }
  return builder.build();
}
