import { type Logger as PinoLogger, pino } from 'pino';

/** The fields of one log line; values are logged as JSON. */
export type LogFields = Readonly<Record<string, unknown>>;

/** A structured logger: fields first, then a constant message that can be searched for. */
export interface Logger {
  debug(fields: LogFields, message: string): void;
  info(fields: LogFields, message: string): void;
  warn(fields: LogFields, message: string): void;
  error(fields: LogFields, message: string): void;
  /** Returns a logger that adds these fields to every line. */
  child(fields: LogFields): Logger;
}

/** In ascending order of severity. */
export const logLevels = ['debug', 'info', 'warn', 'error', 'silent'] as const;
export type LogLevel = (typeof logLevels)[number];

/** The lowest level that is written. Can be changed at runtime, for the logger and all its children. */
export interface LogThreshold {
  level: LogLevel;
}

/** Writes JSON lines with pino to `output`. Errors under `err` are written with type, message and stack. */
export function createLogger(options: {
  readonly output: { write(line: string): void };
  readonly level?: LogLevel;
  readonly name?: string;
}): Logger & { readonly threshold: LogThreshold } {
  const logger = pino(
    {
      level: 'debug',
      base: options.name === undefined ? {} : { name: options.name },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    options.output,
  );
  const threshold: LogThreshold = { level: options.level ?? 'info' };
  return { ...wrap(logger, threshold), threshold };
}

function wrap(logger: PinoLogger, threshold: LogThreshold): Logger {
  const at = (level: Exclude<LogLevel, 'silent'>) => {
    return (fields: LogFields, message: string): void => {
      if (logLevels.indexOf(level) >= logLevels.indexOf(threshold.level)) logger[level](fields, message);
    };
  };
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    child: (fields) => wrap(logger.child(fields), threshold),
  };
}

/** Discards all lines; for tests and for clients without a configured logger. */
export const silentLogger: Logger = {
  debug: () => {},
  info: () => {},
  warn: () => {},
  error: () => {},
  child: () => silentLogger,
};
