/** One or more invalid settings. The message states the cause and the fix, with one line per problem. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  /** The key of the invalid setting, or the first of several keys; '' if the problem does not concern a key. */
  readonly key: string;
  /** One error per problem. A single problem is represented by this error itself. */
  readonly problems: readonly ConfigError[];

  constructor(key: string, message: string, problems?: readonly ConfigError[]) {
    super(message);
    this.key = key;
    this.problems = problems ?? [this];
  }
}

/** Combines several errors into one whose message lists all problems. */
export function joinProblems(errors: readonly ConfigError[]): ConfigError {
  const problems = errors.flatMap((error) => error.problems);
  const [first] = problems;
  if (first === undefined) throw new TypeError('no problem to join');
  if (problems.length === 1) return first;
  const lines = problems.map(({ message }, index) => `(${index + 1}) ${message}`);
  return new ConfigError(first.key, [`${problems.length} settings cannot be used:`, ...lines].join('\n'), problems);
}

/** Runs several checks and collects their problems, so that a single startup attempt reports all of them. */
export class ProblemCollector {
  readonly #problems: ConfigError[] = [];

  get problems(): readonly ConfigError[] {
    return this.#problems;
  }

  /**
   * Returns the result of `check`, or undefined if it threw a `ConfigError`, which is collected. Other errors pass
   * through.
   */
  attempt<T>(check: () => T): T | undefined {
    try {
      return check();
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      this.#problems.push(...error.problems);
      return undefined;
    }
  }

  add(problems: readonly ConfigError[]): void {
    this.#problems.push(...problems);
  }

  /**
   * Whether one of these keys already has a problem. Callers can then omit errors that are consequences of that
   * problem.
   */
  concerns(keys: readonly string[]): boolean {
    return this.#problems.some(({ key }) => keys.includes(key));
  }

  /** Throws one error for all problems, if there are any. */
  throwIfAny(): void {
    if (this.#problems.length > 0) throw joinProblems(this.#problems);
  }
}
