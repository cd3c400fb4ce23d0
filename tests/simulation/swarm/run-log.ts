import { type LogFields, type Logger, silentLogger } from '@naru/observability';

const timeColumns = 11;

/**
 * The log of a run, with the nodes' log lines and the injected faults. It costs nothing when it is not printed, and is
 * not part of the trace hash.
 */
export class RunLog {
  clock: () => number = () => 0;
  readonly #print: ((line: string) => void) | undefined;
  readonly #lines: string[] = [];

  constructor(print?: (line: string) => void) {
    this.#print = print;
  }

  get isPrinted(): boolean {
    return this.#print !== undefined;
  }

  write(source: string, text: string): void {
    if (this.#print === undefined) return;
    const line = `${this.clock().toFixed(3).padStart(timeColumns)} ${source.padEnd(6)} ${text}`;
    this.#lines.push(line);
    this.#print(line);
  }

  /** The last `count` matching lines. Only the last occurrence of a repeated line is included. */
  last(count: number, matches: (line: string) => boolean): readonly string[] {
    const newest = new Map<string, string>();
    for (const line of this.#lines.toReversed()) {
      if (newest.size === count) break;
      const text = line.slice(timeColumns);
      if (matches(line) && !newest.has(text)) newest.set(text, line);
    }
    return [...newest.values()].reverse();
  }

  /** Prints lines without time and source. */
  print(lines: readonly string[]): void {
    for (const line of lines) this.#print?.(line);
  }

  /** With a machine as the source, each line has the name that the machine has at that time. */
  loggerOf(source: string | { readonly name: string }): Logger {
    if (this.#print === undefined) return silentLogger;
    const at =
      (level: string) =>
      (fields: LogFields, message: string): void => {
        const name = typeof source === 'string' ? source : source.name;
        this.write(name, `${level} ${message} ${JSON.stringify(fields, replacer)}`);
      };
    const logger: Logger = {
      debug: () => {},
      info: at('·'),
      warn: at('!'),
      error: at('!!'),
      child: () => logger,
    };
    return logger;
  }
}

function replacer(_: string, value: unknown): unknown {
  if (typeof value === 'bigint') return Number(value);
  return value instanceof Error ? value.message : value;
}
