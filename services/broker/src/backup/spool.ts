import { gunzipSync, gzipSync } from 'node:zlib';
import type { Logger } from '@naru/observability';
import { type DiskFile, isDiskError, longWorkOf, type ObjectBody, type Runtime } from '@naru/runtime';
import { openTemporary } from '../log/files/temporary-file.ts';

/** Most clusters stay below this, so that their rounds need no disk. */
const keptBytesMax = 2 * 1024 * 1024;

export interface SpoolOptions {
  readonly runtime: Pick<Runtime, 'disk' | 'clock' | 'timers'>;
  readonly logger: Logger;
  /** See `openTemporary`. */
  readonly path: string;
}

interface FilePart {
  readonly file: DiskFile;
  readonly position: number;
  readonly length: number;
}

/**
 * Keeps chunks until they are uploaded: the first ones in memory, and the others in a file. They are compressed with
 * gzip, whose checksum also keeps a faulty disk from changing them.
 */
export class Spool implements ObjectBody {
  length = 0;
  readonly #options: SpoolOptions;
  readonly #parts: (Uint8Array | FilePart)[] = [];
  #keptBytes = 0;
  #file: DiskFile | undefined;
  #usesDisk = true;

  constructor(options: SpoolOptions) {
    this.#options = options;
  }

  append(chunk: Uint8Array): void {
    const packed = gzipSync(chunk, { level: 1 });
    const written = this.#usesDisk && this.#keptBytes >= keptBytesMax ? this.#write(packed) : undefined;
    if (written === undefined) this.#keptBytes += packed.length;
    // A short result of zlib is a view of a larger buffer.
    this.#parts.push(written ?? new Uint8Array(packed));
    this.length += chunk.length;
  }

  async *read(): AsyncGenerator<Uint8Array> {
    for (const [index, part] of this.#parts.entries()) {
      if (index > 0) await longWorkOf(this.#options.runtime).next();
      yield gunzipSync('file' in part ? await part.file.read(part.position, part.length) : part);
    }
  }

  close(): void {
    this.#usesDisk = false;
    this.#file?.close().catch(() => {});
  }

  #write(bytes: Uint8Array): FilePart | undefined {
    const { runtime, logger, path } = this.#options;
    try {
      this.#file ??= openTemporary(runtime.disk, path, logger);
      const part = { file: this.#file, position: this.#file.size, length: bytes.length };
      this.#file.append([bytes]);
      return part;
    } catch (err) {
      if (!isDiskError(err)) throw err;
      // A full disk must not fail the round, because only a point lets tiered records leave that disk.
      logger.warn({ err }, 'could not write a temporary file; keeping the compressed metadata of a point in memory');
      this.#usesDisk = false;
      return undefined;
    }
  }
}
