import { HttpError, type HttpResponse, jsonResponse } from '@naru/http';
import type { LogLevel, LogThreshold } from '@naru/observability';
import type { Clock } from '@naru/runtime';
import { configEntries } from '../storage/config-state.ts';
import { isObject } from '../storage/state-log.ts';
import type { Call, Endpoint } from './dispatch.ts';

/** By the names of log4j. */
const levels = new Map<string, LogLevel>([
  ['TRACE', 'debug'],
  ['DEBUG', 'debug'],
  ['INFO', 'info'],
  ['WARN', 'warn'],
  ['ERROR', 'error'],
  ['FATAL', 'error'],
  ['OFF', 'silent'],
]);

/** `/admin/loggers`. A worker has one logger, which also has the name of Kafka Connect's package. */
export class Loggers {
  readonly endpoints: readonly Endpoint[] = [
    { method: 'GET', path: '/admin/loggers', handle: () => jsonResponse({ root: this.#root }) },
    { method: 'GET', path: '/admin/loggers/:name', handle: (call) => this.#get(call) },
    { method: 'PUT', path: '/admin/loggers/:name', hasBody: true, handle: (call) => this.#put(call) },
  ];
  readonly #threshold: LogThreshold;
  readonly #clock: Clock;
  #root: { level: string; last_modified: number | null };

  constructor(threshold: LogThreshold, clock: Clock) {
    this.#threshold = threshold;
    this.#clock = clock;
    this.#root = { level: threshold.level === 'silent' ? 'OFF' : threshold.level.toUpperCase(), last_modified: null };
  }

  set(level: string): void {
    const own = levels.get(level);
    if (own === undefined) throw new TypeError('the log level is unknown');
    this.#threshold.level = own;
    this.#root = { level, last_modified: this.#clock.wallMs() };
  }

  #get({ name }: Call): HttpResponse {
    checkName(name);
    return jsonResponse(this.#root);
  }

  async #put({ herder, name, body, query }: Call): Promise<HttpResponse> {
    checkName(name);
    if (!isObject(body) || typeof body.level !== 'string') {
      throw new HttpError(400, "Desired 'level' parameter was not specified in request.");
    }
    const level = body.level.toUpperCase();
    if (!levels.has(level)) throw new HttpError(404, `invalid log level '${body.level}'.`);
    if (query.get('scope')?.toLowerCase() !== 'cluster') {
      this.set(level);
      return jsonResponse(['root']);
    }
    await herder.parts.configLog.write([configEntries.logLevel(level)]);
    await herder.parts.configLog.catchUp();
    return { status: 204, body: '' };
  }
}

function checkName(name: string): void {
  if (/^(root|org\.apache\.kafka\.connect)$/i.test(name)) return;
  throw new HttpError(404, `Logger ${name} not found. The only logger is root.`);
}
