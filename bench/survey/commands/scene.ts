import type { Client } from '@naru/client';

export type Variables = Readonly<Record<string, string | number>>;

/** One execution of a command. In its texts, `{name}` stands for a variable of the scene. */
export interface Step {
  /** The name of the command, followed by the action. */
  readonly operation: string;
  /** The arguments after the name of the command. */
  readonly line: string;
  /** The output must match this once for each item of the input. */
  readonly each?: RegExp;
  /** The file that is the standard input. */
  readonly stdin?: string;
  /** The command runs until the scene ends, and is timed until it prints this. */
  readonly ready?: RegExp;
  /** Later steps need its effect, so it also runs if only they are selected. */
  readonly isNeeded?: boolean;
  /** Kafka has the tool, but not this action. */
  readonly isOwn?: boolean;
  /** Runs before the command. Its time does not count. */
  readonly prepare?: (variables: Variables) => Promise<void>;
}

export interface Stage {
  readonly size: number;
  /** Begins the names of the scene's topics, groups and transactional ids. */
  readonly name: string;
  /** The working directory of the commands. */
  readonly directory: string;
  readonly random: () => number;
  /** Disposed of when the scene ends. */
  readonly resources: AsyncDisposableStack;
}

export interface ClusterStage extends Stage {
  readonly client: Client;
  readonly bootstrapServers: string;
  readonly isKafka: boolean;
}

/** An input, and the commands that run on it in order. */
export interface Scene<Where extends Stage = ClusterStage> {
  readonly input?: string;
  readonly sizes: readonly number[];
  readonly steps: readonly Step[];
  /** Creates the input, and returns the variables besides `name` and `size`. */
  setUp(stage: Where): Promise<Variables>;
}

export function step(operation: string, line: string, more: Omit<Step, 'operation' | 'line'> = {}): Step {
  return { operation, line, ...more };
}

export function commandOf({ operation }: Step): string {
  return operation.split(' ')[0] as string;
}

export function filled(text: string, variables: Variables): string {
  return text.replace(/\{(\w+)\}/g, (_, name: string) => {
    if (variables[name] === undefined) throw new Error(`the scene has no variable ${name}`);
    return String(variables[name]);
  });
}
