import { createHash } from 'node:crypto';
import { encodeJson, ZnodeDecodeError, ZnodeFields } from '../metadata/znode-fields.ts';

/** The latest stored format. Every document carries the number of the first format that could express it. */
export const backupFormat = 2;
/** The largest footer or manifest. */
export const documentBytesMax = 256 * 1024 * 1024;

/** An object that the backup names cannot be used. A store that cannot be reached throws its own errors instead. */
export class BackupObjectError extends Error {
  override readonly name = 'BackupObjectError';
  readonly code: 'missing' | 'archived' | 'damaged' | 'unsupported';
  readonly key: string;

  constructor(code: BackupObjectError['code'], key: string, reason: string) {
    super(`the backup object ${key} is ${code}: ${reason}`);
    this.code = code;
    this.key = key;
  }
}

/** For callers that can do without an object that is missing or damaged. */
export function unlessUnusable(error: unknown): undefined {
  if (error instanceof BackupObjectError) return undefined;
  throw error;
}

/** Identifies an object within its folder. */
export interface ObjectId {
  /** The round that wrote the object. */
  readonly round: number;
  /** The hash of the document. For a data object, that is its footer. */
  readonly hash: string;
}

/** The first 128 bits of the SHA-256, in hexadecimal. */
export function hashOf(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex').slice(0, 32);
}

/** Like `hashOf`, for a document in chunks. `visit` receives each of them. */
export async function hashOfChunks(
  chunks: AsyncIterable<Uint8Array>,
  visit?: (chunk: Uint8Array) => void,
): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of chunks) {
    hash.update(chunk);
    visit?.(chunk);
  }
  return hash.digest('hex').slice(0, 32);
}

/** A document is a JSON object, so that an operator can read a backup without Naru. */
export function encodeDocument(content: object, format = 1): Uint8Array {
  return encodeJson({ format, ...content });
}

/** Throws `BackupObjectError`. */
export function decodeDocument<T>(key: string, bytes: Uint8Array, read: (fields: ZnodeFields) => T): T {
  if (bytes.length > documentBytesMax) {
    throw new BackupObjectError('damaged', key, `it has more than ${documentBytesMax} bytes`);
  }
  try {
    const fields = ZnodeFields.parse('invalid content', bytes);
    const format = fields.integer('format', 1);
    if (format <= backupFormat) return read(fields);
    throw new BackupObjectError('unsupported', key, `it has format ${format}, which needs a later release of Naru`);
  } catch (error) {
    throw error instanceof ZnodeDecodeError ? new BackupObjectError('damaged', key, error.message) : error;
  }
}

export function longOf(fields: ZnodeFields, name: string, min = 0): number {
  return fields.integer(name, min, Number.MAX_SAFE_INTEGER);
}

/** Reads a string that becomes part of a key, and therefore must not lead to another folder. */
export function keyPartOf(fields: ZnodeFields, name: string): string {
  const text = fields.text(name);
  return /^[\w-]{1,64}$/.test(text) ? text : fields.fail(`${name} is not an identifier`);
}

export function objectIdOf(fields: ZnodeFields): ObjectId {
  return { round: longOf(fields, 'round'), hash: keyPartOf(fields, 'hash') };
}
