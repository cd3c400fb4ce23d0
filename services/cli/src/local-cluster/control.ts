import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { quoted } from '@naru/observability';
import { CommandError } from '../command.ts';
import { type ClusterLayout, defaultDataDirectory, type NodeKind, readLayout } from './layout.ts';
import type { NodeStatus } from './node-process.ts';

/**
 * A request from another terminal to the process that runs the cluster. It is sent over a Unix socket that only the
 * same user can open.
 */
export type ControlRequest =
  | { readonly command: 'status' }
  | { readonly command: 'stop' }
  | { readonly command: 'add'; readonly kind: NodeKind }
  | { readonly command: 'restart' | 'stop-node' | 'remove' | 'replace'; readonly node: string };

export interface ControlSuccess {
  readonly ok: true;
  /** The process that runs the cluster. */
  readonly pid: number;
  readonly layout: ClusterLayout;
  readonly nodes: readonly NodeStatus[];
  /** The steps of a change of the nodes. */
  readonly lines?: readonly string[];
}

export type ControlResponse = ControlSuccess | { readonly ok: false; readonly message: string };

/**
 * The socket of the cluster in this directory. Socket paths are limited to about 100 bytes, so the socket of a deeply
 * nested directory is in the temporary directory.
 */
function controlSocket(dataDirectory: string): string {
  const inside = join(resolve(dataDirectory), 'cluster.sock');
  if (Buffer.byteLength(inside) < 100) return inside;
  return join(tmpdir(), `naru-${createHash('sha256').update(inside).digest('hex').slice(0, 16)}.sock`);
}

export async function serveControl(
  dataDirectory: string,
  handle: (request: ControlRequest) => Promise<ControlResponse>,
): Promise<{ close(): void }> {
  const path = controlSocket(dataDirectory);
  rmSync(path, { force: true });
  const server: Server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    createInterface({ input: socket }).once('line', (line) => {
      void Promise.resolve()
        .then(() => handle(JSON.parse(line) as ControlRequest))
        .catch((error: unknown) => ({ ok: false, message: error instanceof Error ? error.message : String(error) }))
        .then((response) => socket.end(`${JSON.stringify(response)}\n`));
    });
  });
  const mask = process.umask(0o077);
  try {
    await new Promise<void>((listening, failed) => server.once('error', failed).listen(path, listening));
  } finally {
    process.umask(mask);
  }
  // The open server also keeps this process alive when all nodes are down, so that they can be restarted.
  return {
    close: () => {
      server.close();
      rmSync(path, { force: true });
    },
  };
}

/** Resolves with the response, or with undefined if no cluster is running in this directory. */
export function askControl(dataDirectory: string, request: ControlRequest): Promise<ControlResponse | undefined> {
  return new Promise((resolveResponse) => {
    const socket = connect(controlSocket(dataDirectory));
    let line = '';
    socket.setEncoding('utf8');
    socket.once('connect', () => socket.write(`${JSON.stringify(request)}\n`));
    socket.on('data', (text) => {
      line += text;
    });
    socket.once('error', () => resolveResponse(undefined));
    socket.once('close', () => resolveResponse(line === '' ? undefined : (JSON.parse(line) as ControlResponse)));
  });
}

/** Throws a `CommandError` if there is no response, or if it reports a failure. */
export function successOf(response: ControlResponse | undefined, dataDirectory: string): ControlSuccess {
  if (response?.ok) return response;
  if (response !== undefined) throw new CommandError(response.message);
  const problem =
    readLayout(dataDirectory) === undefined
      ? `no cluster was ever started in ${dataDirectory}; start one`
      : `the cluster in ${dataDirectory} is not running; start it`;
  throw new CommandError(`${problem} with: naru cluster start${dataDirFlag(dataDirectory)}`);
}

/** The flag that a suggested command needs for this directory. */
export function dataDirFlag(dataDirectory: string): string {
  return dataDirectory === defaultDataDirectory ? '' : ` --data-dir ${quoted(dataDirectory)}`;
}
