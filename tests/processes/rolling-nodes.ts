import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CertificateAuthority } from '@naru/runtime/certificates';
import { keepLogs } from '../harness/logs.ts';
import { type NodeKind, NodeProcess, type Settings, writeProperties } from '../harness/node-process.ts';
import { launcher } from '../harness/processes.ts';
import { waitUntil } from '../harness/wait.ts';

interface RollingNode {
  readonly process: NodeProcess;
  readonly httpPort: number;
}

/** Nodes that are restarted one at a time, as an operator would restart them, with new settings or another release. */
export class RollingNodes {
  readonly folder = mkdtempSync(join(tmpdir(), 'naru-rolling-'));
  readonly authority = new CertificateAuthority();
  readonly #nodes = new Map<string, RollingNode>();

  constructor() {
    writeFileSync(join(this.folder, 'authority.pem'), this.authority.certificate);
  }

  /** Writes a PEM file with a new certificate and its key, and returns its path. */
  keystore(commonName: string): string {
    const names = ['localhost', '127.0.0.1'];
    const { certificate, key } = this.authority.issue({ subject: [['CN', commonName]], names });
    const path = join(this.folder, `${commonName}.pem`);
    writeFileSync(path, certificate + key, { mode: 0o600 });
    return path;
  }

  /** Returns the settings for a new certificate and for the CA. */
  tls(commonName: string): Settings {
    return {
      'ssl.keystore.location': this.keystore(commonName),
      'ssl.truststore.location': join(this.folder, 'authority.pem'),
    };
  }

  /** Writes a properties file and returns its path. */
  file(name: string, settings: Settings): string {
    return writeProperties(join(this.folder, `${name}.properties`), settings);
  }

  /** Starts a node and waits until it is ready. A running node is stopped first, once the cluster can tolerate that. */
  async restart(
    kind: NodeKind,
    id: number,
    settings: Settings,
    signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM',
    command = launcher('naru'),
  ): Promise<void> {
    const name = `${kind}-${id}`;
    await this.stopSafely(kind, id, signal);
    const process = new NodeProcess(this.folder, name, { command: [command, kind], settings });
    const node = { process, httpPort: Number(settings['metrics.port']) };
    this.#nodes.set(name, node);
    await process.start();
    await untilOk(node, 'readyz');
  }

  /** Stops a node once the cluster can tolerate that. Returns false if it was not running. */
  async stopSafely(kind: NodeKind, id: number, signal: 'SIGTERM' | 'SIGKILL'): Promise<boolean> {
    const node = this.#nodes.get(`${kind}-${id}`);
    if (node === undefined) return false;
    await untilOk(node, 'v1/can-restart');
    await (signal === 'SIGTERM' ? this.stop(kind, id) : this.kill(kind, id));
    return true;
  }

  /** Kills a node without checking whether the cluster can tolerate that. */
  async kill(kind: NodeKind, id: number): Promise<void> {
    await this.#nodes.get(`${kind}-${id}`)?.process.kill();
    this.#nodes.delete(`${kind}-${id}`);
  }

  signal(kind: NodeKind, id: number, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#nodes.get(`${kind}-${id}`)?.process.signal(signal);
  }

  /** Like `kill`, with a clean shutdown. */
  async stop(kind: NodeKind, id: number): Promise<void> {
    await this.#nodes.get(`${kind}-${id}`)?.process.stop();
    this.#nodes.delete(`${kind}-${id}`);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#nodes.values()].map(({ process }) => process.kill()));
    keepLogs(this.folder);
    rmSync(this.folder, { recursive: true, force: true });
  }
}

async function untilOk({ process, httpPort }: RollingNode, path: string): Promise<void> {
  let last = '';
  const isOk = async (): Promise<boolean> => {
    if (!process.isUp) throw new Error(`${process.name} ${process.reason}`);
    try {
      const response = await fetch(`http://127.0.0.1:${httpPort}/${path}`);
      last = await response.text();
      return response.ok;
    } catch (error) {
      last = String((error as Error).cause ?? error);
      return false;
    }
  };
  if (!(await waitUntil(isOk, 60_000, 100))) throw new Error(`/${path} of ${process.name} still fails: ${last}`);
}
