import { createHash } from 'node:crypto';
import process from 'node:process';
import { addAbortSignal, Readable } from 'node:stream';
import { setImmediate, setTimeout } from 'node:timers/promises';
import type * as Aws from '@aws-sdk/client-s3';
import type { ListingPage, StoreBackend } from '../../object-store/guarded-store.ts';
import type { StoreLocation } from '../../object-store/location.ts';
import {
  type ByteRange,
  chunksOfBody,
  type ObjectBody,
  ObjectStoreError,
  wholeBody,
} from '../../object-store/object-store.ts';
import { importPeer } from '../import-peer.ts';
import { isTransientS3Error } from './s3-errors.ts';

/** Hashing this much occupies the event loop for less than a millisecond. */
const hashSliceBytes = 128 * 1024;
/** Resolving credentials can take requests of its own, which a lack of permissions must not multiply. */
const renewalMsMin = 1_000;
/** A smaller body is sent in one piece, as a data object is. */
const streamedBytesMin = 4 * 1024 * 1024;
/** The library tries other requests as often, but cannot repeat a stream. */
const streamAttempts = 3;
const archiveClasses = ['GLACIER', 'DEEP_ARCHIVE'];

/** A bucket of Amazon S3 or a compatible server. AWS's library finds the credentials in the environment. */
export class S3Backend implements StoreBackend {
  readonly #location: StoreLocation;
  readonly #prefix: string;
  #library: typeof Aws | undefined;
  #client: Aws.S3 | undefined;
  #renewedMs = Number.NEGATIVE_INFINITY;

  constructor(location: StoreLocation) {
    this.#location = location;
    this.#prefix = location.path.slice(1);
  }

  /** Some servers would create a misspelled bucket at the first write, without the operator's protections. */
  async prepare(abortSignal: AbortSignal): Promise<void> {
    await this.list('', undefined, abortSignal);
  }

  async put(key: string, body: Uint8Array | ObjectBody, abortSignal: AbortSignal): Promise<void> {
    const Body = 'read' in body && body.length < streamedBytesMin ? await wholeBody(body) : body;
    const request = { ...this.#object(key), ContentLength: Body.length, ContentMD5: await md5Of(Body) };
    await this.#call('s3:PutObject', (client) =>
      'read' in Body
        ? putStream(client, request, Body, abortSignal)
        : client.putObject({ ...request, Body }, { abortSignal }),
    );
  }

  get(key: string, range: ByteRange | undefined, abortSignal: AbortSignal): Promise<Buffer> {
    const request = { ...this.#object(key), Range: range && `bytes=${range.start}-${range.start + range.length - 1}` };
    return this.#call('s3:GetObject and s3:ListBucket', async (client) => {
      try {
        const { Body, ContentLength } = await client.getObject(request, { abortSignal });
        return await bytesOf(addAbortSignal(abortSignal, Body as Readable), ContentLength);
      } catch (error) {
        // The range starts beyond the end of the object.
        if (statusOf(error) === 416) return Buffer.alloc(0);
        throw error;
      }
    });
  }

  async list(
    prefix: string,
    token: string | undefined,
    abortSignal: AbortSignal,
    afterKey?: string,
  ): Promise<ListingPage> {
    const request = {
      Bucket: this.#location.bucket,
      Prefix: this.#prefix + prefix,
      ContinuationToken: token,
      StartAfter: token === undefined && afterKey ? this.#prefix + afterKey : undefined,
    };
    const page = await this.#call('s3:ListBucket', (client) => client.listObjectsV2(request, { abortSignal }));
    const { Contents = [], IsTruncated, NextContinuationToken } = page;
    // The library reads any web page as an empty listing.
    if (IsTruncated === undefined || (IsTruncated && !NextContinuationToken)) {
      throw new ObjectStoreError('misconfigured', 'the response is not a listing of S3; check the endpoint');
    }
    return {
      objects: Contents.map(({ Key = '', Size = 0, StorageClass = '', ETag = '' }) => ({
        key: Key.slice(this.#prefix.length),
        size: Size,
        isArchived: archiveClasses.includes(StorageClass),
        version: ETag,
      })),
      next: IsTruncated ? NextContinuationToken : undefined,
    };
  }

  async delete(key: string, abortSignal: AbortSignal): Promise<void> {
    await this.#call('s3:DeleteObject', (client) => client.deleteObject(this.#object(key), { abortSignal }));
  }

  close(): void {
    this.#client?.destroy();
  }

  #object(key: string): { Bucket: string | undefined; Key: string } {
    return { Bucket: this.#location.bucket, Key: this.#prefix + key };
  }

  async #call<Result>(permission: string, call: (client: Aws.S3) => Promise<Result>): Promise<Result> {
    this.#library ??= await importPeer<typeof Aws>('@aws-sdk/client-s3', {
      missing: (message) => new ObjectStoreError('misconfigured', message),
    });
    this.#client ??= createClient(this.#library, this.#location);
    for (let isRetry = false; ; isRetry = true) {
      const client: Aws.S3 = this.#client;
      try {
        return await call(client);
      } catch (cause) {
        const error = toStoreError(cause as Error, permission);
        if (error.code !== 'denied' || isRetry) throw error;
        // The keys may have been rotated. A client keeps its first ones.
        if (this.#client !== client) continue;
        if (performance.now() - this.#renewedMs < renewalMsMin) throw error;
        this.#renewedMs = performance.now();
        this.#client = createClient(this.#library, this.#location, client);
      }
    }
  }
}

/** The client shares the connections of `previous`, whose requests may still be running. */
function createClient({ S3 }: typeof Aws, location: StoreLocation, previous?: Aws.S3): Aws.S3 {
  const { env } = process;
  const endpoint = location.endpoint || env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL;
  const client = new S3({
    region: location.region || env.AWS_REGION || env.AWS_DEFAULT_REGION || 'us-east-1',
    followRegionRedirects: true,
    // The library would report a failed stream on the console, outside the node's log.
    logger: { debug() {}, info() {}, warn() {}, error() {} },
    // Content-MD5 protects uploads, and not every compatible server knows the newer checksums.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    ...(endpoint ? { endpoint, forcePathStyle: true } : {}),
    // Without `ignoreCache`, the library reads a file of credentials once per process.
    ...(previous && { requestHandler: previous.config.requestHandler, ignoreCache: true }),
  });
  // The signature covers Content-MD5. The library would hash the body again, and block the event loop meanwhile.
  client.middlewareStack.add(
    (next) => (call) => {
      const { headers } = call.request as { headers: Record<string, string> };
      if ('ContentMD5' in call.input) headers['x-amz-content-sha256'] = 'UNSIGNED-PAYLOAD';
      return next(call);
    },
    { step: 'build' },
  );
  return client;
}

/** Chunks that were kept until the end would survive the young generation, and stay until a full collection. */
async function bytesOf(body: Readable, length: number | undefined): Promise<Buffer> {
  if (length === undefined) return Buffer.concat(await body.toArray());
  const bytes = Buffer.allocUnsafe(length);
  let filled = 0;
  for await (const chunk of body as AsyncIterable<Buffer>) {
    bytes.set(chunk, filled);
    filled += chunk.length;
  }
  if (filled < length) throw new Error(`the response has ended after ${filled} of ${length} bytes`);
  return bytes;
}

async function putStream(
  client: Aws.S3,
  request: Aws.PutObjectCommandInput,
  body: ObjectBody,
  signal: AbortSignal,
): Promise<unknown> {
  for (let attempt = 1; ; attempt++) {
    signal.throwIfAborted();
    // The library would keep the connection of a stream that has ended early.
    const failure = new AbortController();
    const Body = addAbortSignal(signal, Readable.from(body.read(), { objectMode: false }));
    Body.on('error', (error) => failure.abort(error));
    signal.addEventListener('abort', () => failure.abort(signal.reason));
    try {
      return await client.putObject({ ...request, Body }, { abortSignal: failure.signal });
    } catch (error) {
      failure.signal.throwIfAborted();
      failure.abort();
      Body.destroy();
      if (attempt === streamAttempts || (statusOf(error) ?? 500) < 500) throw error;
    }
    await setTimeout(100 * attempt);
  }
}

async function md5Of(body: Uint8Array | ObjectBody): Promise<string> {
  const hash = createHash('md5');
  for await (const bytes of chunksOfBody(body)) {
    for (let start = 0; start < bytes.length; start += hashSliceBytes) {
      if (start > 0) await setImmediate();
      hash.update(bytes.subarray(start, start + hashSliceBytes));
    }
  }
  return hash.digest('base64');
}

function toStoreError(error: NodeJS.ErrnoException, permission: string): ObjectStoreError {
  const { name, code = name, message } = error;
  // A status of 404 alone may come from a proxy, and is no evidence that the object is missing.
  if (name === 'NoSuchKey') return new ObjectStoreError('not-found', 'the object does not exist');
  if (name === 'NoSuchBucket') return new ObjectStoreError('no-store', 'the bucket does not exist; check its name');
  if (name === 'InvalidObjectState') {
    const advice = 'retrieve it, copy it to the standard storage class, and remove the rule that archives objects';
    return new ObjectStoreError('archived', `the object is archived; ${advice}`);
  }
  if (name === 'CredentialsProviderError') {
    const advice = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the host a role';
    return new ObjectStoreError('denied', `no credentials were found; ${advice}`);
  }
  const isRefused = (statusOf(error) === 401 || statusOf(error) === 403) && !isTransientS3Error(error);
  if (isRefused || name === 'ExpiredToken' || name === 'InvalidToken') {
    return new ObjectStoreError('denied', `${name}; check that the credentials are valid and permit ${permission}`);
  }
  return new ObjectStoreError('unavailable', `${code}: ${message.split('\n')[0]}`);
}

function statusOf(error: unknown): number | undefined {
  return (error as Partial<Aws.S3ServiceException>).$metadata?.httpStatusCode;
}
