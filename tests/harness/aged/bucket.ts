import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { partitionKey, partitionsFolder } from '@naru/broker/backup';
import { History, type HistoryPlan, nameOf, type StoredObject } from './history.ts';
import { host } from './wire.ts';

/** Keeps AWS's library from looking for other credentials. */
export const bucketEnvironment = {
  AWS_ACCESS_KEY_ID: 'local',
  AWS_SECRET_ACCESS_KEY: 'local',
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_PROFILE: '',
};

export interface BucketRequest {
  readonly method: string;
  /** The prefix of a listing. */
  readonly key: string;
  readonly bytes: number;
}

const keysPerPage = 1_000;
const folderOf = (key: string): string => key.slice(0, key.lastIndexOf('/') + 1);

/**
 * The part of S3 that a backup uses. It derives the objects of a `History` on demand, and keeps all changes in a
 * directory, from which another process can continue.
 */
export class Bucket implements Disposable {
  readonly url: string;
  history: History | undefined;
  latencyMs = 0;
  onRequest: ((request: BucketRequest) => void) | undefined;
  readonly #port: number;
  readonly #paths: Readonly<Record<'objects' | 'deleted' | 'history', string>>;
  /** By folder and name, without the shared objects of the history. */
  readonly #folders = new Map<string, Map<string, StoredObject>>();
  readonly #historyFolders = new Set<string>();
  #deleted = new Set<string>();
  readonly #server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    // A broker may be killed during a request.
    void buffer(request).then(
      (body) => this.#serve(request, body, response),
      () => {},
    );
  });

  constructor(directory: string, port: number) {
    this.#paths = {
      objects: join(directory, 'objects'),
      deleted: join(directory, 'deleted'),
      history: join(directory, 'history.json'),
    };
    this.#port = port;
    this.url = `s3://bucket?endpoint=http://${host}:${port}`;
  }

  async open(): Promise<void> {
    const { objects, deleted, history } = this.#paths;
    mkdirSync(objects, { recursive: true });
    for (const file of readdirSync(objects)) this.#addFile(decodeURIComponent(file));
    if (existsSync(deleted)) this.#deleted = new Set(readFileSync(deleted, 'utf8').split('\n'));
    if (existsSync(history)) await this.addHistory(JSON.parse(readFileSync(history, 'utf8')));
    await once(this.#server.listen(this.#port, host), 'listening');
  }

  async addHistory(plan: HistoryPlan & { readonly backupId: string }): Promise<History> {
    writeFileSync(this.#paths.history, JSON.stringify(plan));
    this.history = await History.of(plan);
    for (let partition = 0; partition < plan.partitions; partition++) {
      const folder = `${plan.backupId}/${partitionsFolder}${partitionKey({ ...plan, partition })}/`;
      this.#historyFolders.add(folder);
      for (const manifest of this.history.manifestsOf(partition)) this.#add(folder + manifest.name, manifest);
    }
    return this.history;
  }

  find(key: string): StoredObject | undefined {
    if (this.#deleted.has(key)) return undefined;
    const [folder, name] = [folderOf(key), nameOf(key)];
    return this.#folders.get(folder)?.get(name) ?? this.#sharedIn(folder)?.get(name);
  }

  put(key: string, bytes: Uint8Array): void {
    writeFileSync(this.#fileOf(key), bytes);
    this.#addFile(key);
    if (this.#deleted.delete(key)) writeFileSync(this.#paths.deleted, [...this.#deleted].join('\n'));
  }

  delete(key: string): void {
    rmSync(this.#fileOf(key), { force: true });
    appendFileSync(this.#paths.deleted, `\n${key}`);
    this.#deleted.add(key);
  }

  *list(prefix: string, after = ''): Generator<string> {
    for (const folder of [...this.#folders.keys()].sort()) {
      if (!(folder.startsWith(prefix) || prefix.startsWith(folder)) || folder < folderOf(after)) continue;
      const names = new Set([...(this.#sharedIn(folder)?.keys() ?? []), ...(this.#folders.get(folder)?.keys() ?? [])]);
      for (const name of [...names].sort()) {
        const key = folder + name;
        if (key > after && key.startsWith(prefix) && !this.#deleted.has(key)) yield key;
      }
    }
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections();
  }

  #sharedIn(folder: string): History['shared'] | undefined {
    return this.#historyFolders.has(folder) ? this.history?.shared : undefined;
  }

  #fileOf(key: string): string {
    return join(this.#paths.objects, encodeURIComponent(key));
  }

  #addFile(key: string): void {
    this.#add(key, { size: statSync(this.#fileOf(key)).size, read: () => readFileSync(this.#fileOf(key)) });
  }

  #add(key: string, object: StoredObject): void {
    this.#folders.set(folderOf(key), (this.#folders.get(folderOf(key)) ?? new Map()).set(nameOf(key), object));
  }

  async #serve(
    { url = '', method = '', headers }: IncomingMessage,
    body: Buffer,
    response: ServerResponse,
  ): Promise<void> {
    if (this.latencyMs > 0) await sleep(this.latencyMs);
    const { pathname, searchParams: query } = new URL(url, `http://${host}`);
    const isListing = query.has('list-type');
    const key = query.get('prefix') ?? pathname.slice('/bucket/'.length);
    let content: Uint8Array | string = '';
    if (isListing) content = this.#listing(key, query.get('continuation-token') ?? query.get('start-after') ?? '');
    else if (method === 'PUT') this.put(key, body);
    else if (method === 'DELETE') this.delete(key);
    else {
      const [start = 0, end = Number.POSITIVE_INFINITY] = headers.range?.match(/\d+/g)?.map(Number) ?? [];
      const object = this.find(key);
      if (object === undefined) response.statusCode = 404;
      content = object?.read().subarray(start, end + 1) ?? '<Error><Code>NoSuchKey</Code></Error>';
    }
    this.onRequest?.({ method: isListing ? 'LIST' : method, key, bytes: body.length + content.length });
    response.end(content);
  }

  #listing(prefix: string, after: string): string {
    const keys = this.list(prefix, after).take(keysPerPage).toArray();
    const contents = keys.map((key) => `<Contents><Key>${key}</Key><Size>${this.find(key)?.size}</Size></Contents>`);
    const next = keys.length < keysPerPage ? '' : `<NextContinuationToken>${keys.at(-1)}</NextContinuationToken>`;
    return `<ListBucketResult><IsTruncated>${next !== ''}</IsTruncated>${next}${contents.join('')}</ListBucketResult>`;
  }
}
