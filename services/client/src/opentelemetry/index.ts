/**
 * OpenTelemetry for the producers and consumers of this process. Call `instrument()` once at startup, and wrap record
 * handlers in `traced(handler)`. Requires `@opentelemetry/api`, and has no effect unless an OpenTelemetry SDK is
 * registered.
 *
 * @module @naru/client/opentelemetry
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { createClientRuntime } from '@naru/runtime/node';
import type { DiagnosticsChannels } from '../diagnostics/channels.ts';
import { ConsumerTelemetry } from './consumer-telemetry.ts';
import { createInstruments, type TelemetryOptions } from './instruments.ts';
import { ProducerTelemetry } from './producer-telemetry.ts';

export type { TelemetryOptions } from './instruments.ts';
export { traced } from './traced.ts';

/**
 * Creates spans and metrics for all producers and consumers of this process until the returned function is called. Call
 * it once, after registering the OpenTelemetry SDK.
 */
export function instrument(options: TelemetryOptions = {}): () => void {
  const instruments = createInstruments(options);
  const { clock } = createClientRuntime();
  const producers = new ProducerTelemetry(instruments, clock);
  const consumers = new ConsumerTelemetry(instruments, clock);
  const endings = [
    listen('naru:producer:send', (message) => producers.onSend(message)),
    listen('naru:producer:append', (message) => producers.onAppend(message)),
    listen('naru:producer:batch:end', (message) => producers.onBatchEnd(message)),
    listen('naru:consumer:receive', (message) => consumers.onReceive(message)),
    listen('naru:consumer:commit', (message) => consumers.onSettle(message)),
    listen('naru:worker:acknowledge', (message) => consumers.onSettle(message)),
  ];
  return () => {
    for (const end of endings) end();
  };
}

function listen<Name extends keyof DiagnosticsChannels>(
  name: Name,
  onMessage: (message: DiagnosticsChannels[Name]) => void,
): () => void {
  const listener = (message: unknown): void => onMessage(message as DiagnosticsChannels[Name]);
  subscribe(name, listener);
  return () => void unsubscribe(name, listener);
}
