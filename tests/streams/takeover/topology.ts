import { StreamsBuilder, serdes, type Topology, windows } from '@naru/streams';

const texts = { key: serdes.string(), value: serdes.string() };
const both = (left: string, right: string | null): string => `${left}+${right}`;

/** The topology of Takeover.java. Nothing is named, so the generated names of all internal topics must agree. */
export function topologyOf(id: string): Topology {
  const builder = new StreamsBuilder();
  builder
    .stream('lines', texts)
    .flatMapValues((line) => line.split(' '))
    .groupBy(({ value }) => value, texts)
    .count()
    .toStream()
    .to(`${id}.words`);

  const views = builder.stream('views', texts);
  const windowed = views
    .groupByKey()
    .windowedBy(windows.tumbling({ size: '70s', grace: '10s' }))
    .count();
  windowed.toStream().to(`${id}.windows`);
  windowed.suppress({ until: 'window-closes' }).toStream().to(`${id}.suppressed`);
  views
    .groupByKey()
    .windowedBy(windows.session({ gap: '15s', grace: '10s' }))
    .count()
    .toStream()
    .to(`${id}.sessions`);

  const clicks = builder.stream('clicks', texts);
  const near = windows.join({ difference: '8s', grace: '10s' });
  views.leftJoin(clicks, both, { windows: near }).to(`${id}.stream-join`, texts);

  const customers = builder.table('customers', texts);
  clicks.join(customers, both).to(`${id}.table-join`, texts);
  builder
    .table('orders', texts)
    .join(customers, both, { ...texts, foreignKey: ({ value }) => value.split(' ')[0] as string })
    .toStream()
    .to(`${id}.foreign-key-join`, texts);
  return builder.build();
}
