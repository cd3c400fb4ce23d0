/** The user data of a member or of an assignment cannot be read. */
export class UserDataError extends Error {
  override readonly name = 'UserDataError';
}

/**
 * Limits the total number of list elements in a message, so that a faulty member cannot exhaust the leader's memory.
 */
const elementsMax = 1_000_000;
/** Java's `Long.MAX_VALUE`, which stands for "never". */
const longMax = 2n ** 63n - 1n;
const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Reads big-endian fields. Throws `UserDataError`. */
export class FieldReader {
  readonly #bytes: Buffer;
  #position = 0;
  #elements = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  get isAtEnd(): boolean {
    return this.#position === this.#bytes.length;
  }

  bytes(length: number): Buffer {
    const end = this.#position + length;
    if (length < 0 || end > this.#bytes.length) throw new UserDataError('a field extends beyond the end of the data');
    const bytes = this.#bytes.subarray(this.#position, end);
    this.#position = end;
    return bytes;
  }

  int(size: 1 | 2 | 4): number {
    return this.bytes(size).readIntBE(0, size);
  }

  /** A partition, or the number of a sub-topology. */
  index(): number {
    const value = this.int(4);
    if (value < 0) throw new UserDataError(`${value} is negative`);
    return value;
  }

  long(): number {
    const value = this.bytes(8).readBigInt64BE();
    if (value === longMax) return Number.POSITIVE_INFINITY;
    if (!Number.isSafeInteger(Number(value))) throw new UserDataError(`${value} is too large`);
    return Number(value);
  }

  text(lengthSize: 2 | 4): string {
    const bytes = this.bytes(this.int(lengthSize));
    try {
      return utf8.decode(bytes);
    } catch (cause) {
      throw new UserDataError('a string is not valid UTF-8', { cause });
    }
  }

  taskId(): string {
    return `${this.index()}_${this.index()}`;
  }

  list<T>(read: () => T): T[] {
    const length = this.index();
    this.#elements += length;
    if (this.#elements > elementsMax) throw new UserDataError(`the lists have more than ${elementsMax} elements`);
    const elements: T[] = [];
    while (elements.length < length) elements.push(read());
    return elements;
  }
}

/** Writes what `FieldReader` reads. */
export class FieldWriter {
  readonly #chunks: Uint8Array[] = [];

  bytes(bytes: Uint8Array): this {
    this.#chunks.push(bytes);
    return this;
  }

  int(size: 1 | 2 | 4, value: number): this {
    const bytes = Buffer.allocUnsafe(size);
    bytes.writeIntBE(value, 0, size);
    return this.bytes(bytes);
  }

  long(value: number): this {
    const bytes = Buffer.allocUnsafe(8);
    bytes.writeBigInt64BE(value === Number.POSITIVE_INFINITY ? longMax : BigInt(value));
    return this.bytes(bytes);
  }

  text(lengthSize: 2 | 4, text: string): this {
    return this.int(lengthSize, Buffer.byteLength(text)).bytes(Buffer.from(text));
  }

  taskId(id: string): this {
    for (const part of id.split('_')) this.int(4, Number(part));
    return this;
  }

  list<T>(elements: Iterable<T>, write: (element: T) => void): this {
    const all = [...elements];
    this.int(4, all.length);
    for (const element of all) write(element);
    return this;
  }

  finish(): Buffer {
    return Buffer.concat(this.#chunks);
  }
}
