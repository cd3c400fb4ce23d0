import { ConfigError } from '@naru/config';

export interface ServiceArguments {
  /** Path of the properties file. */
  readonly config: string | undefined;
  /** Settings that take precedence over the file. */
  readonly overrides: Readonly<Record<string, string>>;
  /** Standard input is a pipe from the parent process. The node stops when the pipe closes. */
  readonly supervised: boolean;
  /** Whether the node reads the `KAFKA_*` variables. */
  readonly readsEnvironment: boolean;
  readonly help: boolean;
}

/**
 * Parses `--config FILE`, `--override key=value` or `--key=value`, `--supervised`,
 * `--ignore-kafka-variables` and `--help`. Throws `ConfigError`
 * with a message of one line.
 */
export function parseArguments(argv: readonly string[]): ServiceArguments {
  const overrides: Record<string, string> = {};
  let config: string | undefined;
  let supervised = false;
  let help = false;
  let ignoresVariables = false;
  const override = (text: string | undefined): void => {
    const match = /^([^=]+)=(.*)$/s.exec(text ?? '');
    if (match === null) throw new ConfigError('', '--override needs a setting: --override key=value');
    overrides[match[1] as string] = match[2] as string;
  };
  for (let i = 0; i < argv.length; i++) {
    const argument = argv[i] as string;
    if (argument === '--help' || argument === '-h') help = true;
    else if (argument === '--supervised') supervised = true;
    else if (argument === '--ignore-kafka-variables') ignoresVariables = true;
    else if (argument === '--config') {
      config = argv[++i];
      if (config === undefined) throw new ConfigError('', '--config needs a file: --config FILE');
    } else if (argument.startsWith('--config=')) config = argument.slice('--config='.length);
    else if (argument === '--override') override(argv[++i]);
    else if (argument.startsWith('--override=')) override(argument.slice('--override='.length));
    else if (/^--[^=]+=/.test(argument)) override(argument.slice(2));
    else if (/^[^-][^=]*=/.test(argument))
      throw new ConfigError('', `to change a setting, write --override ${argument}`);
    else throw new ConfigError('', `unknown argument '${argument}'; see --help`);
  }
  // The nodes of a local cluster share one environment, so a variable would give all of them the same id or port.
  return { config, overrides, supervised, readsEnvironment: !supervised && !ignoresVariables, help };
}
