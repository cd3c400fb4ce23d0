import type { Command } from './command.ts';
import type { Flag } from './flags.ts';

export const shells = ['bash', 'zsh', 'fish'] as const;

/** A command line that can be completed, such as `naru topics` or `kafka-topics.sh`. */
export interface Completable {
  /** The name of the sub-command of `naru`, or the names of a tool. */
  readonly names: readonly string[];
  readonly isTool: boolean;
  readonly summary: string;
  readonly actions: readonly string[];
  readonly flags: Command['flags'];
}

/** The flags to offer. Flags that only old command lines use are left out. */
function offered({ flags }: Completable): [name: string, flag: Flag][] {
  const help: [string, Flag] = ['help', { kind: 'switch', doc: 'Show the flags' }];
  return [...Object.entries(flags).filter(([, { compatibility }]) => compatibility === undefined), help];
}

/** Returns the values of a flag whose placeholder lists them, such as `preferred|unclean`. */
function choicesOf({ value = '' }: Flag): string[] {
  return /^[\w-]+(?:\|[\w-]+)+$/.test(value) ? value.split('|').filter((choice) => choice !== 'n') : [];
}

const takesValue = ({ kind }: Flag): boolean => kind !== 'switch' && kind !== 'optional';
const takesPath = ({ value = '' }: Flag): boolean => /^(?:file|directory)/.test(value);
const toolNames = (all: readonly Completable[]): string[] => all.flatMap(({ names, isTool }) => (isTool ? names : []));

/**
 * Writes a function for bash and zsh that stores the candidates in `$candidates` and, if files are among them, sets
 * `$files`. Its arguments are the program, its first argument, the previous word and the position of the word.
 */
function candidatesFunction(all: readonly Completable[]): string {
  const branches = all.flatMap((one) => {
    const flags = offered(one);
    const values = flags
      .filter(([, flag]) => takesValue(flag))
      .map(
        ([name, flag]) => `--${name}) ${takesPath(flag) ? 'files=1' : `candidates='${choicesOf(flag).join(' ')}'`} ;;`,
      );
    const words = [...one.actions, ...flags.map(([name]) => `--${name}`)].join(' ');
    // A command without actions that is not a client, such as `naru logs`, takes files as its arguments.
    const files = one.actions.length === 0 && !('bootstrap-server' in one.flags) ? '; files=1' : '';
    return [
      `    ${one.names.map((name) => (one.isTool ? `${name}:*` : `naru:${name}`)).join(' | ')})`,
      '      case $3 in',
      ...[...values, `*) candidates='${words}'${files} ;;`].map((line) => `        ${line}`),
      '      esac ;;',
    ];
  });
  const commands = all.flatMap(({ names, isTool }) => (isTool ? [] : names)).join(' ');
  return `_naru_candidates() {
  if [ "$1:$4" = naru:1 ] || [ "$1:$2:$4" = naru:help:2 ]; then
    candidates='${commands} help'
    return
  fi
  case $1:$2 in
${branches.join('\n')}
  esac
}`;
}

function bash(all: readonly Completable[]): string {
  return `${candidatesFunction(all)}

_naru() {
  local candidates='' files='' word=\${COMP_WORDS[COMP_CWORD]} previous=\${COMP_WORDS[COMP_CWORD-1]} candidate
  # Bash splits --name=value into three words.
  if [ "$word" = = ]; then word=''; elif [ "$previous" = = ]; then previous=\${COMP_WORDS[COMP_CWORD-2]}; fi
  _naru_candidates "\${COMP_WORDS[0]##*/}" "\${COMP_WORDS[1]}" "$previous" "$COMP_CWORD"
  COMPREPLY=()
  # With no reply, bash completes file names.
  if [ -n "$files" ] && [ "\${word#-}" = "$word" ]; then return; fi
  for candidate in $candidates; do
    if [[ $candidate == "$word"* ]]; then COMPREPLY+=("$candidate"); fi
  done
}

complete -o default -F _naru naru ${toolNames(all).join(' ')}
`;
}

function zsh(all: readonly Completable[]): string {
  const names = `naru ${toolNames(all).join(' ')}`;
  return `#compdef ${names}

${candidatesFunction(all)}

_naru() {
  local candidates='' files='' previous=\${words[CURRENT-1]}
  if compset -P 1 '--*='; then previous=\${words[CURRENT]%%=*}; fi
  _naru_candidates "\${words[1]:t}" "\${words[2]}" "$previous" $((CURRENT - 1))
  if [[ -n $files && $PREFIX != -* ]]; then _files; else compadd -- \${=candidates}; fi
}

# The file is either loaded from $fpath as the function _naru, or read with "source".
if [[ \${funcstack[1]} == _naru ]]; then _naru "$@"; else compdef _naru ${names}; fi
`;
}

function fish(all: readonly Completable[]): string {
  const quoted = (text: string): string => `'${text.replace(/[\\']/g, '\\$&').replace(/\s+/g, ' ')}'`;
  const lines = all.flatMap((one) => {
    const [name, ...aliases] = one.names;
    const start = one.isTool ? `complete -c ${name}` : `complete -c naru -n '__naru_command_is ${name}'`;
    const flags = offered(one).map(([flagName, flag]) => {
      const value = takesPath(flag) ? ' -r -F' : ` -x -a ${quoted(choicesOf(flag).join(' '))}`;
      return `${start} -l ${flagName}${takesValue(flag) ? value : ''} -d ${quoted(flag.doc)}`;
    });
    return [
      ...(one.isTool
        ? []
        : [
            `complete -c naru -n '__naru_command_is; or __naru_command_is help' -f -a ${name} -d ${quoted(one.summary)}`,
          ]),
      ...(one.actions.length === 0 ? [] : [`${start} -f -a ${quoted(one.actions.join(' '))}`]),
      ...flags,
      ...aliases.map((alias) => `complete -c ${alias} -w ${name}`),
    ];
  });
  return `function __naru_command_is
    set -l words (commandline -opc)
    test "$words[2]" = "$argv[1]"
end

${lines.join('\n')}
`;
}

export function completionScript(shell: (typeof shells)[number], all: readonly Completable[]): string {
  return { bash, zsh, fish }[shell](all);
}
