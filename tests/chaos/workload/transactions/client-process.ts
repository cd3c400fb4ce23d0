/**
 * One process of the transactional workload, which runs writers, the copier or the readers. It writes each event to a
 * file before the next step, so that SIGKILL loses no event.
 */

import { openSync, writeSync } from 'node:fs';
import { Client } from '@naru/client';
import { serveRequests } from '../../../harness/faults/agent.ts';
import { Copier, type CopierOptions } from './copier.ts';
import { Readers, type ReadersOptions } from './readers.ts';
import { Writer, type WriterOptions } from './writer.ts';

export interface ProcessOptions {
  readonly servers: string;
  readonly historyFile: string;
}

export type ProcessRequest =
  /** Responds when the writers or the copier have stopped. Fails when another process has replaced them. */
  | { readonly id: number; readonly command: 'write'; readonly process: ProcessOptions; readonly role: WriterOptions }
  | { readonly id: number; readonly command: 'copy'; readonly process: ProcessOptions; readonly role: CopierOptions }
  | { readonly id: number; readonly command: 'loaded' }
  /** Responds when the writers or the copier have ended a transaction. */
  | { readonly id: number; readonly command: 'working' }
  | { readonly id: number; readonly command: 'stop' }
  | { readonly id: number; readonly command: 'read'; readonly process: ProcessOptions; readonly role: ReadersOptions }
  | { readonly id: number; readonly command: 'finish'; readonly timeoutMs: number }
  | { readonly id: number; readonly command: 'read-again'; readonly timeoutMs: number };

let working: Writer | Copier | undefined;
let readers: Readers | undefined;

function clientFor(servers: string): Client {
  return new Client({
    'bootstrap.servers': servers,
    'request.timeout.ms': 5_000,
    'reconnect.backoff.max.ms': 200,
    'retry.backoff.max.ms': 200,
  });
}

function writerOf(historyFile: string): (event: object) => void {
  const file = openSync(historyFile, 'a');
  return (event) => writeSync(file, `${JSON.stringify(event)}\n`);
}

async function handle(request: ProcessRequest): Promise<void> {
  switch (request.command) {
    case 'write':
      working = new Writer(clientFor(request.process.servers), request.role, writerOf(request.process.historyFile));
      return working.run();
    case 'copy':
      working = new Copier(clientFor(request.process.servers), request.role);
      return working.run();
    case 'loaded':
      return;
    case 'working':
      return working?.working;
    case 'stop':
      return working?.stop();
    case 'read':
      readers = new Readers(clientFor(request.process.servers), request.role, writerOf(request.process.historyFile));
      return readers.start();
    case 'finish':
      return readers?.finish(request.timeoutMs);
    case 'read-again':
      return readers?.readAgain(request.timeoutMs);
  }
}

serveRequests(handle);
