// Building blocks for the topologies of the golden files.
import { type KStream, type KTable, type StreamsBuilder, serdes, windows } from '../../services/streams/src/index.ts';

export type Declarations = Readonly<Record<string, (builder: StreamsBuilder) => void>>;

export const text = serdes.string();
export const texts = { key: text, value: text };
export const maybe = { key: serdes.nullable(text), value: serdes.nullable(text) };
export const ten = windows.join({ difference: 10, grace: 0 });

export function stream(builder: StreamsBuilder, topic: string): KStream<string | null, string | null> {
  return builder.stream(topic, maybe);
}

export function table(builder: StreamsBuilder, topic: string): KTable<string, string> {
  return builder.table(topic, texts);
}

export function both(left: string | null, right: string | null): string {
  return `${left}+${right}`;
}
