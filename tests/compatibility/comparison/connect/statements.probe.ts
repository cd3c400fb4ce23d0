import type { Properties, SinkRecord } from '@naru/connect';
import { SqlSink } from '../../../../services/connect/src/connectors/sql/sink/sink.ts';
import { attempt } from './attempt.ts';
import { contextOf } from './tables.probe.ts';

export interface History {
  readonly name: string;
  readonly settings: Properties;
  readonly batches: readonly (readonly SinkRecord[])[];
}

export default async function observe(histories: readonly History[]): Promise<object> {
  const observed: Record<string, unknown> = {};
  for (const { name, settings, batches } of histories) {
    const task = await SqlSink.start(contextOf(SqlSink, settings, new AbortController().signal));
    for (const [i, batch] of batches.entries())
      observed[`outcome of batch ${i} of ${name}`] = await attempt(() => task.put(batch));
    await task.stop?.();
  }
  return observed;
}
