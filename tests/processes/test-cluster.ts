import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Client } from '@naru/client';
import { afterAll, beforeAll, expect } from 'vitest';
import { type LocalCluster, type LocalClusterOptions, startLocalCluster } from '../harness/local-cluster.ts';
import { type Output, runTool } from '../harness/processes.ts';

/**
 * A cluster of real processes for one test file. It starts before the first test, and is stopped and deleted after the
 * last.
 */
export class TestCluster {
  #cluster: LocalCluster | undefined;
  #client: Client | undefined;
  readonly #folder = mkdtempSync(join(tmpdir(), 'naru-tools-'));

  constructor(options: Omit<LocalClusterOptions, 'dataDirectory'>) {
    beforeAll(async () => {
      this.#cluster = await startLocalCluster({ name: basename(expect.getState().testPath ?? 'test'), ...options });
      this.#client = new Client({ bootstrapServers: this.bootstrapServers });
    }, 60_000);
    afterAll(async () => {
      await this.#client?.close();
      await this.#cluster?.[Symbol.asyncDispose]();
      rmSync(this.#folder, { recursive: true, force: true });
    }, 60_000);
  }

  get local(): LocalCluster {
    if (this.#cluster === undefined)
      throw new Error('the cluster starts before the first test, not while tests are collected');
    return this.#cluster;
  }

  get client(): Client {
    if (this.#client === undefined) throw new Error('the client is not available before the first test');
    return this.#client;
  }

  get bootstrapServers(): string {
    return this.local.bootstrapServers;
  }

  /** Path for a file of the test. */
  path(name: string): string {
    return join(this.#folder, name);
  }

  /** Writes an input file for a tool. Returns its path. */
  file(name: string, content: string | Uint8Array): string {
    writeFileSync(this.path(name), content);
    return this.path(name);
  }

  /** Runs a command in `bin/` to completion, with the cluster's bootstrap servers. */
  run(name: string, argv: readonly string[], input = ''): Promise<Output> {
    return runTool(name, ['--bootstrap-server', this.bootstrapServers, ...argv], { input });
  }

  /** Returns a function that runs a launcher with the given arguments. */
  tool(name: string): (...argv: string[]) => Promise<Output> {
    return (...argv) => this.run(name, argv);
  }
}
