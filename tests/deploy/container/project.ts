import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Container } from './container.ts';
import type { Engine } from './engine.ts';
import { Network } from './network.ts';

/** The fields of `docker-compose config` that the tests apply. */
export interface ComposeFile {
  readonly name: string;
  readonly services: Readonly<Record<string, ComposeService>>;
}

interface ComposeService {
  readonly image: string;
  readonly command?: readonly string[] | null;
  readonly environment?: Readonly<Record<string, string>>;
  /** Files to copy into the container, by path. Compose has no such field. */
  readonly files?: Readonly<Record<string, string | Uint8Array>>;
  readonly read_only?: boolean;
  readonly volumes?: readonly { readonly source: string; readonly target: string }[];
}

/** Runs the services of a Compose file in network namespaces that reach only each other. No port is published. */
export class Project implements AsyncDisposable {
  readonly engine: Engine;
  readonly names: readonly string[];
  readonly #file: ComposeFile;
  readonly #network = new Network();
  readonly #namespaces: readonly string[];
  readonly #containers = new Map<string, Container>();
  #hosts = '';

  constructor(engine: Engine, file: ComposeFile) {
    this.engine = engine;
    this.#file = file;
    this.names = Object.keys(file.services);
    this.#namespaces = this.names.map((name) => this.#network.add(name));
  }

  /** Creates new containers with new addresses. Only the named volumes remain from earlier containers. */
  async up(): Promise<void> {
    const hosts = this.#namespaces.map((namespace, i) => `${this.#network.renew(namespace)} ${this.names[i]}\n`);
    this.#hosts = `127.0.0.1 localhost\n${hosts.join('')}`;
    for (const name of this.names) await this.start(name);
  }

  async start(name: string): Promise<void> {
    const service = this.#file.services[name] as ComposeService;
    const { root, image } = await this.engine.mount(service.image);
    writeFileSync(join(root, 'etc/hosts'), this.#hosts);
    for (const [path, content] of Object.entries(service.files ?? {}))
      writeFileSync(join(root, path), content, { mode: 0o755 });
    const volumePrefix = join(this.engine.folder, this.#file.name);
    const container = new Container({
      name,
      image,
      root,
      networkNamespace: this.#namespaces[this.names.indexOf(name)] as string,
      isReadOnly: service.read_only === true,
      volumes: (service.volumes ?? []).map(({ source, target }) => `${volumePrefix}-${source}:${target}`),
      environment: service.environment ?? {},
      command: service.command ?? undefined,
    });
    this.#containers.set(name, container);
    await container.entered();
  }

  container(name: string): Container {
    return this.#containers.get(name) as Container;
  }

  /** Throws if the image's health check does not pass in a container. */
  async untilHealthy(): Promise<void> {
    for (const [name, container] of this.#containers) {
      await container.program.waitUntilReady(name, () => container.isHealthy(), 120_000, 500);
    }
  }

  log(name: string): string {
    return this.container(name).program.output;
  }

  /** Returns the standard output. Throws if the script fails. */
  async shell(name: string, script: string): Promise<string> {
    const { status, stdout, stderr } = await this.container(name).exec(['sh', '-ec', script]);
    if (status !== 0) throw new Error(`${script}: ${stderr}`);
    return stdout.trim();
  }

  /** Stops all containers at once, with the grace period of the Compose files. Returns their exit statuses. */
  stop(): Promise<readonly (number | null)[]> {
    return Promise.all(this.names.map((name) => this.container(name).stop(30_000)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { program } of this.#containers.values()) await program.kill();
    this.#network.remove();
  }
}
