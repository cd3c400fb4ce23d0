import { createClientRuntime } from '@naru/runtime/node';
import {
  type Context,
  context,
  propagation,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace,
} from '@opentelemetry/api';
import type { ConsumerBatch, ConsumerRecord } from '../consumer-record.ts';
import { errorAttributes, names, operations, placeAttributes } from './attributes.ts';
import { linksTo } from './consumer-telemetry.ts';
import { createInstruments, type Instruments, type TelemetryOptions } from './instruments.ts';
import { extract } from './trace-headers.ts';

/** The argument of a handler, which is a record or a batch. */
type HandledRecord = Pick<ConsumerRecord, 'topic' | 'partition' | 'offset' | 'headers'>;
type HandledBatch = Pick<ConsumerBatch, 'topic' | 'partition'> & { readonly records: readonly HandledRecord[] };
type Handled = HandledRecord | HandledBatch;

/**
 * Wraps a record or batch handler in a span. The span of a record continues the record's trace. The span of a batch
 * or of a repeating record starts a new trace and is linked to its records. Use the wrapper with `consumer.run` or
 * around the body of a loop. Errors of the handler are recorded in the span and rethrown.
 */
export function traced<Subject extends Handled, Rest extends readonly unknown[], Result>(
  handler: (subject: Subject, ...rest: Rest) => Result,
  options: TelemetryOptions = {},
): (subject: Subject, ...rest: Rest) => Promise<Awaited<Result>> {
  const instruments = createInstruments(options);
  const { clock } = createClientRuntime();
  return async (subject: Subject, ...rest: Rest): Promise<Awaited<Result>> => {
    const sent = 'records' in subject ? ROOT_CONTEXT : extract(subject.headers);
    const span = beginProcess(instruments, subject, sent);
    // The other values of the active context remain, but the baggage is that of the record.
    const baggage = propagation.getBaggage(sent);
    const active = baggage === undefined ? context.active() : propagation.setBaggage(context.active(), baggage);
    const beganMs = clock.monotonicMs();
    let failure: unknown;
    try {
      return (await context.with(trace.setSpan(active, span), () => handler(subject, ...rest))) as Awaited<Result>;
    } catch (error) {
      failure = error ?? new Error('the handler failed without an error');
      span.setStatus({ code: SpanStatusCode.ERROR, message: String((failure as Error).message ?? failure) });
      span.setAttributes(errorAttributes(failure));
      throw error;
    } finally {
      span.end();
      const attributes = {
        ...instruments.system,
        ...operations.process,
        ...placeAttributes(subject),
        ...errorAttributes(failure),
      };
      instruments.processSeconds.record((clock.monotonicMs() - beganMs) / 1_000, attributes);
    }
  };
}

function beginProcess({ tracer, system }: Instruments, subject: Handled, sent: Context): Span {
  const attributes = { ...system, ...operations.process, ...placeAttributes(subject) };
  const name = `process ${subject.topic}`;
  if ('records' in subject) {
    const { length } = subject.records;
    const own = { ...attributes, [names.recordsCount]: length };
    return tracer.startSpan(
      name,
      { kind: SpanKind.CONSUMER, attributes: own, links: linksTo(subject.records) },
      ROOT_CONTEXT,
    );
  }
  const own = { ...attributes, [names.offset]: Number(subject.offset) };
  const options = { kind: SpanKind.CONSUMER, attributes: own, links: linksTo([subject]) };
  // All occurrences have the headers of their declaration, whose trace would otherwise never end.
  const repeats = subject.headers.some(([header]) => header === 'schedule.next');
  return tracer.startSpan(name, options, repeats ? ROOT_CONTEXT : sent);
}
