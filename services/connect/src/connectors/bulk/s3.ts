import type * as Aws from '@aws-sdk/client-s3';
import { isTransientS3Error } from '@naru/runtime/node';
import { type SinkConnector, sink } from '../../api/connector.ts';
import { ConnectError, RetriableError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import { loadDriver } from '../driver.ts';
import { forgetOffsets, RollingTask } from './rolling-task.ts';
import { onlyFalse, rollingSettings, validateRolling } from './settings.ts';
import type { Store } from './store.ts';

const settings = {
  's3.bucket.name': { type: 'string', required: true, doc: 'The bucket, which must exist.' },
  's3.region': { type: 'string', default: 'us-west-2', doc: 'The region of the bucket.' },
  'store.url': { type: 'string', doc: 'The URL of an S3-compatible server. The default is Amazon S3.' },
  's3.path.style.access.enabled': {
    type: 'boolean',
    default: true,
    doc: 'Whether URLs have the bucket in their path instead of their host name.',
  },
  'aws.access.key.id': {
    type: 'string',
    doc: "The access key. By default, the AWS SDK finds credentials in the worker's environment.",
  },
  'aws.secret.access.key': { type: 'string', isSecret: true, doc: 'The secret of the access key.' },
  's3.compression.type': {
    type: 'string',
    oneOf: ['none', 'gzip'],
    default: 'none',
    doc: 'The compression of the formats that write lines.',
  },
  's3.ssea.name': { type: 'string', oneOf: ['AES256', 'aws:kms'], doc: 'The algorithm of server-side encryption.' },
  's3.sse.kms.key.id': { type: 'string', doc: 'The key for the algorithm aws:kms.' },
  's3.acl.canned': { type: 'string', doc: 'The canned ACL of new objects, such as bucket-owner-full-control.' },
  's3.part.size': { type: 'int', withoutEffect: 'a file is uploaded in one request', doc: 'The size of a part.' },
  'store.kafka.keys': onlyFalse('copy the key into the value with a transform'),
  'store.kafka.headers': onlyFalse('copy the headers into the value with a transform'),
  ...rollingSettings,
} as const satisfies PluginSettings;

type Config = PluginConfig<typeof settings>;
type Call<T> = (options: { abortSignal: AbortSignal }) => Promise<T>;

/** Writes rolled files to Amazon S3 or a compatible store. */
export const S3Sink: SinkConnector = sink({
  defaults: { 'standstill.hold.timeout.ms': '-1' },
  config: settings,
  unsupported: {
    's3.credentials.provider.sts.': "assume the role in the AWS profile of the worker's environment",
    's3.sse.customer.key': 'use s3.ssea.name for encryption',
    's3.proxy.': 'the connector connects directly, so set store.url to a reverse proxy',
  },
  validate(config) {
    const { 'store.url': url, 'aws.access.key.id': id, 'aws.secret.access.key': secret } = config;
    const errors = validateRolling(config);
    if (url && !(URL.canParse(url) && /^https?:\/\/[^@]+$/.test(url))) {
      errors['store.url'] = 'store.url must be an http or https URL without credentials';
    }
    if (!id !== !secret) errors['aws.access.key.id'] = 'aws.access.key.id and aws.secret.access.key need each other';
    return errors;
  },
  async start(context) {
    const { config, signal } = context;
    const isGzipped = config['s3.compression.type'] === 'gzip';
    return RollingTask.start(context, { isGzipped, store: await S3Store.open(config, signal), namesLastOffset: false });
  },
  forgetOffsets: async (config, name, partitions) =>
    forgetOffsets(await S3Store.open(config), config, name, partitions),
});

class S3Store implements Store {
  readonly #s3: Aws.S3;
  readonly #config: Config;
  readonly #signal: AbortSignal | undefined;

  private constructor(s3: Aws.S3, config: Config, signal: AbortSignal | undefined) {
    this.#s3 = s3;
    this.#config = config;
    this.#signal = signal;
  }

  static async open(config: Config, signal?: AbortSignal): Promise<S3Store> {
    const { S3 } = await loadDriver<typeof Aws>('@aws-sdk/client-s3');
    const { 'store.url': endpoint, 'aws.access.key.id': accessKeyId, 'aws.secret.access.key': secret } = config;
    const s3 = new S3({
      region: config['s3.region'],
      forcePathStyle: config['s3.path.style.access.enabled'],
      // The worker retries, and keeps the consumer in its group meanwhile.
      maxAttempts: 1,
      // Not every compatible server knows the SDK's optional checksums.
      ...(endpoint ? { endpoint, requestChecksumCalculation: 'WHEN_REQUIRED' } : {}),
      ...(accessKeyId && secret ? { credentials: { accessKeyId, secretAccessKey: secret } } : {}),
    });
    return new S3Store(s3, config, signal);
  }

  async list(directory: string): Promise<string[]> {
    const request: Aws.ListObjectsV2Request = { Bucket: this.#config['s3.bucket.name'], Prefix: `${directory}/` };
    const names: string[] = [];
    do {
      const page = await this.#call('list', directory, (options) => this.#s3.listObjectsV2(request, options));
      for (const { Key = '' } of page.Contents ?? []) names.push(Key.slice(directory.length + 1));
      request.ContinuationToken = page.NextContinuationToken;
    } while (request.ContinuationToken);
    return names.sort();
  }

  read(path: string): Promise<string> {
    return this.#call('read', path, async (options) => {
      const { Body } = await this.#s3.getObject(this.#object(path), options);
      return Body?.transformToString() ?? '';
    });
  }

  async write(path: string, Body: Uint8Array): Promise<void> {
    await this.#call('write', path, (options) => this.#s3.putObject({ ...this.#newObject(path), Body }, options));
  }

  async writeIfAbsent(path: string, Body: Uint8Array): Promise<void> {
    await this.#call('write', path, (options) =>
      this.#s3.putObject({ ...this.#newObject(path), Body, IfNoneMatch: '*' }, options).catch((error) => {
        if (statusOf(error) !== 412) throw error;
      }),
    );
  }

  async publish(from: string, to: string): Promise<void> {
    const CopySource = [this.#config['s3.bucket.name'], ...from.split('/')].map(encodeURIComponent).join('/');
    await this.#call('write', to, (options) => this.#s3.copyObject({ ...this.#newObject(to), CopySource }, options));
  }

  async delete(path: string): Promise<void> {
    await this.#call('delete', path, (options) => this.#s3.deleteObject(this.#object(path), options));
  }

  close(): void {
    this.#s3.destroy();
  }

  #object(Key: string): { Bucket: string; Key: string } {
    return { Bucket: this.#config['s3.bucket.name'], Key };
  }

  #newObject(path: string): Aws.PutObjectRequest {
    return {
      ...this.#object(path),
      ServerSideEncryption: this.#config['s3.ssea.name'],
      SSEKMSKeyId: this.#config['s3.sse.kms.key.id'] || undefined,
      ACL: (this.#config['s3.acl.canned'] || undefined) as Aws.ObjectCannedACL | undefined,
    };
  }

  /** Applies the time limit, which includes the body of the response, and classifies the error. */
  async #call<T>(action: string, path: string, call: Call<T>): Promise<T> {
    this.#signal?.throwIfAborted();
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    const timer = setTimeout(abort, this.#config['store.timeout.ms']);
    this.#signal?.addEventListener('abort', abort);
    try {
      return await call({ abortSignal: controller.signal });
    } catch (error) {
      this.#signal?.throwIfAborted();
      const { name, message, code = '' } = error as NodeJS.ErrnoException;
      const status = statusOf(error) ?? 0;
      const { aborted } = controller.signal;
      const isBusy = status >= 500 || [408, 409, 429].includes(status) || isTransientS3Error(error as Error);
      const isTransient = aborted || /^E(?!RR_)/.test(code) || isBusy;
      const reason = aborted ? 'no response within store.timeout.ms' : `${code || name}: ${message}`;
      const text = `cannot ${action} s3://${this.#config['s3.bucket.name']}/${path}: ${reason}`;
      // The SDK's error is not the cause, because it can contain the signed request with its session token.
      throw new (isTransient ? RetriableError : ConnectError)(text);
    } finally {
      clearTimeout(timer);
      this.#signal?.removeEventListener('abort', abort);
    }
  }
}

function statusOf(error: unknown): number | undefined {
  return (error as Partial<Aws.S3ServiceException>).$metadata?.httpStatusCode;
}
