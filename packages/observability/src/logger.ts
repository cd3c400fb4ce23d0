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

/** The functions of the root logger do not depend on `this`, so callers can copy them. */
function wrap(logger: PinoLogger, threshold: LogThreshold): Logger {
  const root = new LeveledLogger(logger, threshold);
  return {
    debug: root.debug.bind(root),
    info: root.info.bind(root),
    warn: root.warn.bind(root),
    error: root.error.bind(root),
    child: root.child.bind(root),
  };
}

/** A broker has a logger for each partition, so the logger of pino is created only with the first line. */
class LeveledLogger implements Logger {
  readonly #threshold: LogThreshold;
  #target: PinoLogger;
  /** The fields that `#target` does not add yet. */
  #unbound: LogFields | undefined;

  constructor(parent: PinoLogger, threshold: LogThreshold, fields?: LogFields) {
    this.#target = parent;
    this.#threshold = threshold;
    this.#unbound = fields;
  }

  debug(fields: LogFields, message: string): void {
    this.#write('debug', fields, message);
  }

  info(fields: LogFields, message: string): void {
    this.#write('info', fields, message);
  }

  warn(fields: LogFields, message: string): void {
    this.#write('warn', fields, message);
  }

  error(fields: LogFields, message: string): void {
    this.#write('error', fields, message);
  }

  child(fields: LogFields): Logger {
    return new LeveledLogger(this.#bound(), this.#threshold, fields);
  }

  #write(level: Exclude<LogLevel, 'silent'>, fields: LogFields, message: string): void {
    if (logLevels.indexOf(level) >= logLevels.indexOf(this.#threshold.level)) this.#bound()[level](fields, message);
  }

  #bound(): PinoLogger {
    if (this.#unbound !== undefined) this.#target = this.#target.child(this.#unbound);
    this.#unbound = undefined;
    return this.#target;
  }
}

/** Discards all lines; for tests and for clients without a configured logger. */
export const silentLogger: Logger = {
  debug: () => {},
  info: () => {},
  warn: () => {},
  error: () => {},
  child: () => silentLogger,
};
