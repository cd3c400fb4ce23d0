import { KafkaError } from './errors.ts';
import { catchIfPromise, textOf } from './thrown.ts';

/** Receives the SDK's log messages. Loggers of pino and `@naru/observability` can be passed directly. */
export interface ClientLogger {
  /** Details for troubleshooting. */
  debug(fields: object, message: string): void;
  /** Rare events that are normal. */
  info(fields: object, message: string): void;
  /** Problems that the SDK handles itself. */
  warn(fields: object, message: string): void;
  /** Problems that the SDK could not handle. */
  error(fields: object, message: string): void;
}

const ignore = (): void => {};

/** Discards all messages, like `logger: false`. */
export const silentLogger: ClientLogger = { debug: ignore, info: ignore, warn: ignore, error: ignore };

/** The default logger: writes warnings and errors to standard error, one line each. */
export const standardErrorLogger: ClientLogger = {
  ...silentLogger,
  // Uses the console, so that tools that silence the console (`vitest --silent`) silence these lines as well.
  warn: (fields, message) => console.warn(lineOf('WARN', fields, message)),
  error: (fields, message) => console.error(lineOf('ERROR', fields, message)),
};

/**
 * Returns the logger for the `logger` option. The console expects the message as its first argument, so it receives
 * formatted lines.
 */
export function loggerOf(logger: ClientLogger | false | undefined, isRealWorld: boolean): ClientLogger {
  if (logger === false) return silentLogger;
  if (logger === undefined) return isRealWorld ? standardErrorLogger : silentLogger;
  if ((logger as unknown) !== console) return guarded(logger);
  return {
    debug: (fields, message) => console.debug(lineOf('DEBUG', fields, message)),
    info: (fields, message) => console.info(lineOf('INFO', fields, message)),
    warn: standardErrorLogger.warn,
    error: standardErrorLogger.error,
  };
}

/** The SDK logs in the middle of its steps, so an error of the application's logger must not reach it. */
function guarded(logger: ClientLogger): ClientLogger {
  let hasFailed = false;
  const onError = (err: unknown): void => {
    if (!hasFailed) standardErrorLogger.error({ err }, 'the logger has failed, so messages may be missing');
    hasFailed = true;
  };
  const at =
    (level: keyof ClientLogger) =>
    (fields: object, message: string): void => {
      try {
        catchIfPromise(logger[level](fields, message), onError);
      } catch (error) {
        onError(error);
      }
    };
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

/** Returns one line with the message, its cause and the other fields. */
export function lineOf(level: string, fields: object, message: string): string {
  const { err, ...rest } = fields as { readonly err?: unknown };
  const where = Object.entries(rest)
    .filter(([, value]) => value !== undefined && value !== '')
    .map(([name, value]) => `${name}=${Array.isArray(value) ? value.join(',') : value}`);
  // A message about a record could contain its data, so only the name of the error is printed. If the SDK has
  // given the record up, the first calls of the stack follow.
  const ofRecord = (): string => nameOf(err) + (level === 'ERROR' ? callsOf(err) : '');
  const reason = err === undefined ? '' : `: ${'offset' in rest ? ofRecord() : reasonOf(err)}`;
  return `naru ${level} ${message}${reason}${where.length === 0 ? '' : ` (${where.join(' ')})`}`;
}

function nameOf(error: unknown): string {
  return error instanceof Error ? error.name : typeof error;
}

const callsMax = 3;

function callsOf(error: unknown): string {
  if (!(error instanceof Error) || typeof error.stack !== 'string') return '';
  // The stack begins with the message, which may have several lines.
  const calls = error.stack.replace(error.message, '').match(/(?<=^ {3}) at .+/gm) ?? [];
  return calls.slice(0, callsMax).join(',');
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return textOf(error);
  return error instanceof KafkaError ? error.message : `${error.name}: ${error.message}`;
}
