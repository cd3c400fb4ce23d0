import { appendFileSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parse, stringify } from 'yaml';
import { Program } from '../../../harness/processes.ts';
import type { CodeBlock } from '../../../manual/pages.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { repository } from '../manifests.ts';
import { blockOf, type Step } from './steps.ts';

/** The namespace that the manual chooses. */
export const namespace = 'naru-staging';
export const kustomizationFile = 'my-cluster/kustomization.yaml';
const commandLimitMs = 1_200_000;

/** Runs its arguments, and ends them when its input is closed. nsenter passes no signal on. */
const untilClosed = 'exec 3<&0; "$@" & own=$!; (read -r _ <&3; kill $own) > /dev/null 2>&1 & wait $own';

export function quoted(argv: readonly string[]): string {
  return argv.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ');
}

/** The values that a reader would substitute in an example. */
export type Substitutions = Readonly<Record<string, string>>;

/** A reader of the manual, whose directory contains the checkout as `naru`. */
export class Operator {
  readonly folder: string;
  readonly #cluster: Cluster;
  readonly #running = new Set<Program>();

  constructor(cluster: Cluster, folder: string) {
    this.#cluster = cluster;
    this.folder = folder;
    mkdirSync(folder, { recursive: true });
    this.useCheckout();
  }

  useCheckout(checkout = repository): void {
    rmSync(join(this.folder, 'naru'), { force: true });
    symlinkSync(checkout, join(this.folder, 'naru'));
  }

  /** Starts a script after step 1 of the installation. `closeInput` ends the script and its background jobs. */
  start(script: string): Program {
    const [program, ...argv] = this.#cluster.entrance;
    const bash = ['bash', '-e', '-c', `${blockOf('chooseNamespace').code}\n${script}`];
    // timeout passes a signal on to its whole process group.
    const running = new Program(program, [...argv, 'sh', '-c', untilClosed, 'sh', 'timeout', '2h', ...bash], {
      cwd: this.folder,
    });
    const log = (text: string): void =>
      appendFileSync(join(this.folder, 'commands.log'), `${new Date().toISOString()} ${text}\n`);
    log(`$ ${script}`);
    this.#running.add(running);
    void running.exited.then((status) => {
      this.#running.delete(running);
      log(`status ${status}\n${running.output.slice(-4_000)}`);
    });
    return running;
  }

  /** Runs a script that may fail. */
  async attempt(script: string | Program): Promise<Program> {
    const running = typeof script === 'string' ? this.start(script) : script;
    const timer = setTimeout(() => running.closeInput(), commandLimitMs);
    await running.exited;
    clearTimeout(timer);
    return running;
  }

  /** Returns the standard output of a script. Throws if the script fails. */
  async run(script: string | Program): Promise<string> {
    const { child, stdout, output } = await this.attempt(script);
    if (child.exitCode !== 0) throw new Error(`${child.spawnargs.at(-1)}\nfailed: ${output.slice(-2_000)}`);
    return stdout;
  }

  /** Runs the commands that a message advises. */
  paste(message: string): Promise<string> {
    const commands = message.match(/^ {2}(naru|kubectl) .*/gm);
    if (commands === null) throw new Error(`there is no command in: ${message}`);
    return this.run(commands.join('\n'));
  }

  kubectl(line: string): Promise<string> {
    return this.run(`kubectl -n ${namespace} ${line}`);
  }

  /** Runs a block of commands, saves a block that names its file, and adds any other block to the kustomization. */
  async follow(step: Step | CodeBlock, substitutions: Substitutions = {}): Promise<string> {
    const { language, code } = typeof step === 'string' ? blockOf(step) : step;
    const text = substitute(code, substitutions);
    if (language !== 'yaml') return this.run(text);
    const file = /^# (\S+)\n/.exec(text)?.[1];
    if (file === undefined) this.#extend(parse(text));
    else this.write(file, text);
    return '';
  }

  addComponents(...names: readonly string[]): void {
    this.#extend({ components: names.map((name) => `../naru/deploy/k8s/components/${name}`) });
  }

  /** Adds a value to the first container of the StatefulSets whose names match. */
  patchContainers(name: string, path: string, value: unknown): void {
    const patch = JSON.stringify([{ op: 'add', path: `/spec/template/spec/containers/0/${path}`, value }]);
    this.#extend({ patches: [{ target: { kind: 'StatefulSet', name }, patch }] });
  }

  read(file: string): string {
    return readFileSync(join(this.folder, file), 'utf8');
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(join(this.folder, file)), { recursive: true });
    writeFileSync(join(this.folder, file), text);
  }

  edit(file: string, substitutions: Substitutions): void {
    this.write(file, substitute(this.read(file), substitutions));
  }

  async endScripts(): Promise<void> {
    await Promise.all([...this.#running].map((running) => running.closeInput()));
  }

  /** Appends to lists of the kustomization. */
  #extend(lists: Readonly<Record<string, readonly unknown[]>>): void {
    const kustomization = parse(this.read(kustomizationFile));
    for (const [key, list] of Object.entries(lists)) kustomization[key] = [...(kustomization[key] ?? []), ...list];
    this.write(kustomizationFile, stringify(kustomization, { lineWidth: 0 }));
  }
}

function substitute(original: string, substitutions: Substitutions): string {
  return Object.entries(substitutions).reduce((text, [from, to]) => {
    if (!text.includes(from)) throw new Error(`there is no '${from}' in:\n${text}`);
    return text.replaceAll(from, () => to);
  }, original);
}
