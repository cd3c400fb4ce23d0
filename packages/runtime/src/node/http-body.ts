import { isUtf8 } from 'node:buffer';
import type { IncomingHttpHeaders } from 'node:http';
import { promisify } from 'node:util';
import { brotliDecompress, inflateRaw, unzip } from 'node:zlib';

export interface HttpBody {
  /** The text in the response's content encoding and charset. */
  readonly body: string;
  /** Why `body` is not the text that was sent, if so. A caller that stores the text must check this. */
  readonly problem?: string;
  /** Whether the problem only replaces some characters. */
  readonly isLegible?: boolean;
}

type Decompress = (bytes: Buffer, options: { maxOutputLength: number }) => Promise<Buffer>;

const gunzip: Decompress = promisify(unzip);
const decompressors = new Map<string, Decompress>([
  ['gzip', gunzip],
  ['x-gzip', gunzip],
  // Some servers omit the header of zlib, whose first byte names method 8.
  ['deflate', (bytes, options) => ((bytes[0] as number) % 16 === 8 ? gunzip : promisify(inflateRaw))(bytes, options)],
  ['br', promisify(brotliDecompress)],
]);

/** Never rejects, because the status of a response counts even if its body is unreadable. */
export async function decodeBody(sent: Buffer, headers: IncomingHttpHeaders, bytesMax: number): Promise<HttpBody> {
  const names = (headers['content-encoding'] ?? '').toLowerCase().match(/[^\s,]+/g) ?? [];
  let bytes = sent;
  for (const name of sent.length === 0 ? [] : names.filter((one) => one !== 'identity').reverse()) {
    const result = await decompressors
      .get(name)?.(bytes, { maxOutputLength: bytesMax })
      .catch((error: Error) => error);
    if (result instanceof Buffer) bytes = result;
    else if ((result as NodeJS.ErrnoException | undefined)?.code === 'ERR_BUFFER_TOO_LARGE')
      return { body: '', problem: `the response is longer than ${bytesMax} bytes after its decompression` };
    // Misconfigured servers put other values into this header, such as the charset.
    else if (!isUtf8(bytes))
      return {
        body: '',
        problem: `the response's content encoding ${name} is ${result ? 'damaged' : 'not supported'}`,
      };
  }
  return textOf(bytes, /;\s*charset\s*=\s*"?([^\s";]+)/i.exec(headers['content-type'] ?? '')?.[1] ?? 'UTF-8');
}

function textOf(bytes: Buffer, charset: string): HttpBody {
  const encoding = encodingOf(charset);
  // Many servers declare Latin-1 by default and send UTF-8. Real Latin-1 text is valid UTF-8 only if it is ASCII.
  if ([undefined, 'utf-8', 'windows-1252'].includes(encoding) && isUtf8(bytes)) return { body: bytes.toString() };
  if (encoding === undefined)
    return { body: bytes.toString(), problem: `the response's charset ${charset} is not supported`, isLegible: true };
  const decode = (fatal: boolean): string => {
    const decoder = new TextDecoder(encoding, { fatal });
    // Without `stream`, some versions of Node decode windows-1252 as Latin-1, and lose the euro sign.
    return decoder.decode(bytes, { stream: true }) + decoder.decode();
  };
  try {
    return { body: decode(true) };
  } catch {
    return { body: decode(false), problem: `the response is not valid ${charset}`, isLegible: true };
  }
}

function encodingOf(charset: string): string | undefined {
  try {
    return new TextDecoder(charset).encoding;
  } catch {
    return undefined;
  }
}
