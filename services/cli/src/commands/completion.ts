import type { Command, CommandTable } from '../command.ts';
import { type Completable, completionScript, shells } from '../completion.ts';
import { parseFlags, UsageError } from '../flags.ts';

type Tools = Readonly<Record<string, string>>;

/** The tables are arguments because this command is itself one of their entries. */
export function completionCommand(commands: CommandTable, tools: Tools): Command {
  return {
    name: 'completion',
    summary: "Prints a script that completes the commands and flags of naru and of Kafka's tools.",
    usage: `source <(naru completion bash)     in ~/.bashrc
       source <(naru completion zsh)      in ~/.zshrc, after compinit
       naru completion fish | source      in ~/.config/fish/config.fish`,
    flags: {},
    actions: shells,
    run: async (argv) => {
      const [typed] = parseFlags({}, argv, 1).positional;
      const shell = shells.find((name) => name === typed);
      if (shell === undefined) throw new UsageError(`specify the shell: ${shells.join(', ')}`);
      process.stdout.write(completionScript(shell, await completables(commands, tools)));
      return 0;
    },
  };
}

export async function completables(commands: CommandTable, tools: Tools): Promise<Completable[]> {
  const all: Completable[] = [];
  for (const [name, { summary, load }] of Object.entries(commands)) {
    const { flags, actions = [] } = (await load()).command;
    all.push({ names: [name], isTool: false, summary, actions, flags });
    for (const [tool, words] of Object.entries(tools)) {
      const [target, action] = words.split(' ');
      if (target !== name) continue;
      const ofTool = { actions: action === undefined ? actions : [], flags: action === 'stop' ? {} : flags };
      all.push({ names: [tool, `${tool}.sh`], isTool: true, summary, ...ofTool });
    }
  }
  return all;
}
