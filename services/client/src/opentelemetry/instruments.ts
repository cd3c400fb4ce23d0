import {
  type Attributes,
  type Counter,
  type Histogram,
  type MeterProvider,
  metrics,
  type Tracer,
  type TracerProvider,
  trace,
} from '@opentelemetry/api';

/** Destination of spans and metrics. */
export interface TelemetryOptions {
  /** Default: the global tracer provider. */
  readonly tracerProvider?: TracerProvider | undefined;
  /** Default: the global meter provider. */
  readonly meterProvider?: MeterProvider | undefined;
  /** The value of `messaging.system` in spans and metrics; default: `kafka`, which existing dashboards expect. */
  readonly system?: string | undefined;
}

const scope = '@naru/client';
/** Histogram buckets in seconds, as the conventions recommend. */
const durationBoundaries = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10];

/** The tracer and the metrics of the SDK. */
export interface Instruments {
  readonly system: Attributes;
  readonly tracer: Tracer;
  readonly sentRecords: Counter;
  readonly consumedRecords: Counter;
  /** Duration of a batch from its first record to its acknowledgement, of a poll, or of a commit. */
  readonly operationSeconds: Histogram;
  readonly processSeconds: Histogram;
}

export function createInstruments(options: TelemetryOptions): Instruments {
  const meter = (options.meterProvider ?? metrics).getMeter(scope);
  const duration = { unit: 's', advice: { explicitBucketBoundaries: durationBoundaries } };
  return {
    system: { 'messaging.system': options.system ?? 'kafka' },
    tracer: (options.tracerProvider ?? trace).getTracer(scope),
    sentRecords: meter.createCounter('messaging.client.sent.messages', {
      unit: '{message}',
      description: 'Records that a producer sent to a broker',
    }),
    consumedRecords: meter.createCounter('messaging.client.consumed.messages', {
      unit: '{message}',
      description: 'Records that were delivered to the application',
    }),
    operationSeconds: meter.createHistogram('messaging.client.operation.duration', {
      ...duration,
      description: 'Duration of an operation that a producer or consumer started',
    }),
    processSeconds: meter.createHistogram('messaging.process.duration', {
      ...duration,
      description: 'Duration of handling a record or a batch',
    }),
  };
}
