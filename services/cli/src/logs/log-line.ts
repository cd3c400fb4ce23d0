/** One line of a node's log. */
export interface LogLine {
  /** For example `broker-2`. */
  readonly node: string;
  /** Milliseconds since 1970. A line without a time inherits the time of the previous line. */
  readonly timeMs: number | undefined;
  /** `undefined` if the line has no level that `naru logs` knows. */
  readonly level: Level | undefined;
  /** The parsed object, or the text of a line that is not JSON, such as a message from the runtime. */
  readonly content: Readonly<Record<string, unknown>> | string;
}

export const levels = ['debug', 'info', 'warn', 'error'] as const;
export type Level = (typeof levels)[number];

type Timed = LogLine & { timeMs: number | undefined };

/** Parses the lines of one log in their order. */
export class LogParser {
  readonly #node: string;
  #lastTimeMs: number | undefined;

  /** `node` is the node name for lines that do not contain one. */
  constructor(node: string) {
    this.#node = node;
  }

  /** Parses a line. A line without a time keeps its position after the previous line. */
  parse(text: string): LogLine[] {
    const lines = linesIn(text, this.#node);
    for (const line of lines) this.#lastTimeMs = line.timeMs ??= this.#lastTimeMs;
    return lines;
  }
}

/**
 * A full disk can truncate a line. When the node restarts, it writes its first line directly after the fragment, so
 * this function separates the two.
 */
function linesIn(text: string, node: string): Timed[] {
  if (text.trim() === '') return [];
  const whole = objectOf(text);
  if (whole !== undefined) return [lineOf(whole, node)];
  const next = text.lastIndexOf('{"level":');
  const second = next > 0 ? objectOf(text.slice(next)) : undefined;
  const fragment = { node, timeMs: undefined, level: undefined };
  if (second === undefined) return [{ ...fragment, content: text }];
  return [{ ...fragment, content: text.slice(0, next) }, lineOf(second, node)];
}

function lineOf(content: Record<string, unknown>, node: string): Timed {
  const timeMs = typeof content.time === 'string' ? Date.parse(content.time) : Number.NaN;
  return {
    node: typeof content.name === 'string' ? content.name : node,
    timeMs: Number.isNaN(timeMs) ? undefined : timeMs,
    level: levels.find((level) => level === content.level),
    content,
  };
}

function objectOf(text: string): Record<string, unknown> | undefined {
  if (!text.startsWith('{')) return undefined;
  try {
    return JSON.parse(text) as Record<string, unknown>;
  } catch {
    return undefined;
  }
}
