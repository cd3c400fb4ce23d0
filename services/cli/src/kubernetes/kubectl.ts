import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { CommandError } from '../command.ts';

export interface Metadata {
  readonly name: string;
  readonly namespace?: string;
  readonly uid?: string;
  readonly generation?: number;
  readonly resourceVersion?: string;
  readonly deletionTimestamp?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
}

export interface KubernetesObject {
  readonly kind: string;
  readonly metadata: Metadata;
  /** The entries of a ConfigMap or a Secret. */
  readonly data?: Readonly<Record<string, string>>;
}

/** kubectl has run and reported a failure. */
export class KubectlError extends CommandError {}

const callMsMax = 60_000;
const outputBytesMax = 64 * 2 ** 20;

/** Runs the user's kubectl, which already knows the credentials, the plug-ins and the kustomize of the user. */
export class Kubectl {
  readonly namespace: string;
  /** The flags that select the namespace and the context. */
  readonly scope: readonly string[];
  readonly #children = new Set<ChildProcess>();

  private constructor(namespace: string, context: string) {
    this.namespace = namespace;
    this.scope = ['-n', namespace, ...(context === '' ? [] : [`--context=${context}`])];
  }

  /** Reads the current context once, because the user may switch to another cluster during a long rollout. */
  static async open(namespace: string, context: string | undefined): Promise<Kubectl> {
    // kubectl in a pod has no context.
    const chosen = context ?? (await new Kubectl(namespace, '').attempt(['config', 'current-context']));
    return new Kubectl(namespace, typeof chosen === 'string' ? chosen.trim() : '');
  }

  /** Returns the standard output. `input` is sent as JSON, so that no secret appears in the list of processes. */
  call(args: readonly string[], input?: object): Promise<string> {
    return new Promise((resolve, reject) => {
      const options = { timeout: callMsMax, maxBuffer: outputBytesMax };
      const child = execFile('kubectl', [...this.scope, ...args], options, (error, stdout, stderr) => {
        this.#children.delete(child);
        if (error === null) return resolve(stdout);
        if (error.code === 'ENOENT') return reject(new CommandError('kubectl is not in the PATH; install it first'));
        const cause = error.killed ? `no response within ${callMsMax / 1000} s` : stderr.trim() || `${error.code}`;
        reject(new KubectlError(`kubectl ${args[0]}: ${cause}`));
      });
      this.#children.add(child);
      // The exit status reports a kubectl that has ended before it read its input.
      child.stdin?.on('error', () => {}).end(input && JSON.stringify(input));
    });
  }

  /** Like `call`, for a failure that the caller expects. */
  attempt(args: readonly string[], input?: object): Promise<string | KubectlError> {
    return this.call(args, input).catch(asKubectlError);
  }

  /** Asks no question, even if the user's kuberc enables that. Releases of kubectl before 1.29 lack the flag. */
  async delete(args: readonly string[], input?: object): Promise<void> {
    const result = await this.attempt(['delete', ...args, '--interactive=false'], input);
    if (typeof result === 'string') return;
    if (!result.message.includes('unknown flag: --interactive')) throw result;
    await this.call(['delete', ...args], input);
  }

  /** Returns those of the requested objects that exist. */
  async get<T extends KubernetesObject>(...selection: string[]): Promise<T[]> {
    return objectsIn(await this.call(['get', ...selection, '--ignore-not-found', '--output=json']));
  }

  /** Ends the calls in progress, which would otherwise keep changing the cluster after this process has ended. */
  abort(): void {
    for (const child of this.#children) child.kill();
  }

  /** Runs with the user's input and output, without a time limit, and returns the exit status. */
  attach(args: readonly string[]): Promise<number> {
    return new Promise((resolve, reject) => {
      const child = spawn('kubectl', [...this.scope, ...args], { stdio: 'inherit' });
      child.on('error', reject).on('close', (status) => resolve(status ?? 1));
    });
  }
}

export function objectsIn<T extends KubernetesObject>(output: string): T[] {
  if (output.trim() === '') return [];
  const result: T | { items: T[] } = JSON.parse(output);
  return 'items' in result ? result.items : [result];
}

export function asKubectlError(error: unknown): KubectlError {
  if (error instanceof KubectlError) return error;
  throw error;
}

/** Whether a message of kubectl says that the user lacks a permission. */
export function isForbidden(message: string): boolean {
  return /\(Forbidden\)| is forbidden: User /.test(message);
}
