import { waitUntil } from '../../harness/wait.ts';
import { PodNetwork } from '../kubernetes/containers/network.ts';
import { type Engine, runFlags } from './engine.ts';

/** The fields of `docker-compose config` that the tests apply. */
export interface ComposeFile {
  readonly name: string;
  readonly services: Readonly<Record<string, ComposeService>>;
}

interface ComposeService {
  readonly image: string;
  readonly command?: readonly string[] | null;
  readonly environment?: Readonly<Record<string, string>>;
  readonly read_only?: boolean;
  readonly volumes?: readonly { readonly source: string; readonly target: string }[];
}

/** Runs the services of a Compose file in network namespaces that reach only each other. No port is published. */
export class Project implements AsyncDisposable {
  readonly engine: Engine;
  readonly names: readonly string[];
  readonly #file: ComposeFile;
  readonly #network = new PodNetwork('IPv4');
  readonly #namespaces: readonly string[];

  constructor(engine: Engine, file: ComposeFile) {
    this.engine = engine;
    this.#file = file;
    this.names = Object.keys(file.services);
    this.#namespaces = this.names.map((name) => this.#network.add(name));
  }

  /** Creates new containers with new addresses. Only the named volumes remain from earlier containers. */
  async up(): Promise<void> {
    const hosts = this.#namespaces.map(
      (namespace, i) => `--add-host=${this.names[i]}:${this.#network.renew(namespace)}`,
    );
    for (const [i, [name, service]] of Object.entries(this.#file.services).entries()) {
      await this.engine.podman(
        ...['run', '--detach', '--replace', ...runFlags, '--cap-drop=all', '--security-opt=no-new-privileges'],
        ...[`--name=${name}`, `--hostname=${name}`, `--network=ns:/run/netns/${this.#namespaces[i]}`, ...hosts],
        ...['--log-driver=k8s-file', '--http-proxy=false', `--read-only=${service.read_only === true}`],
        ...Object.entries(service.environment ?? {}).map(([key, value]) => `--env=${key}=${value}`),
        ...(service.volumes ?? []).map(({ source, target }) => `--volume=${this.#file.name}-${source}:${target}`),
        service.image,
        ...(service.command ?? []),
      );
    }
  }

  /** Throws with the end of the log if the image's health check does not pass in a container. */
  async untilHealthy(): Promise<void> {
    for (const name of this.names) {
      const isHealthy = async () => (await this.engine.attempt(['healthcheck', 'run', name])).status === 0;
      if (await waitUntil(isHealthy, 90_000, 1_000)) continue;
      throw new Error(`${name} is not healthy: ${(await this.log(name)).slice(-2_000)}`);
    }
  }

  async log(name: string): Promise<string> {
    const { stdout, stderr } = await this.engine.attempt(['logs', name]);
    return stdout + stderr;
  }

  shell(name: string, script: string): Promise<string> {
    return this.engine.podman('exec', name, 'sh', '-ec', script);
  }

  /** Stops all containers at once, within Docker's default grace period. Returns their exit statuses. */
  async stop(): Promise<readonly string[]> {
    await this.engine.podman('stop', '--time=10', ...this.names);
    return (await this.engine.podman('container', 'inspect', '--format={{.State.ExitCode}}', ...this.names)).split(
      '\n',
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.engine.attempt(['rm', '--force', '--time=0', ...this.names]);
    this.#network.remove();
  }
}
