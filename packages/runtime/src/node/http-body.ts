import { isUtf8 } from 'node:buffer';
import type { IncomingHttpHeaders } from 'node:http';
import { promisify } from 'node:util';
import { brotliDecompress, unzip } from 'node:zlib';
import { decodeText, TextError } from '../text.ts';

export interface HttpBody {
  /** The text in the response's content encoding and charset. */
  readonly body: string;
  /** Why `body` is not the text that was sent, if so. A caller that stores the text must check this. */
  readonly problem?: string;
  /** Whether the problem only replaces some characters. */
  readonly isLegible?: boolean;
}

type Decompress = (bytes: Buffer, options: { maxOutputLength: number }) => Promise<Buffer>;

const inflate: Decompress = promisify(unzip);
const decompressors = new Map<string, Decompress>([
  ['gzip', inflate],
  ['x-gzip', inflate],
  ['deflate', inflate],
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
    else
      return {
        body: '',
        problem: `the response's content encoding ${name} is ${result ? 'damaged' : 'not supported'}`,
      };
  }
  return textOf(bytes, /;\s*charset\s*=\s*"?([^\s";]+)/i.exec(headers['content-type'] ?? '')?.[1] ?? 'UTF-8');
}

function textOf(bytes: Buffer, charset: string): HttpBody {
  // Many servers declare Latin-1 by default and send UTF-8, which would be garbled without an error.
  const encoding =
    /^(iso.?8859.1|latin1|(us-)?ascii|(windows-|cp)1252)$/i.test(charset) && isUtf8(bytes) ? 'UTF-8' : charset;
  try {
    return { body: decodeText(bytes, { encoding }) };
  } catch (error) {
    const isKnown = error instanceof TextError;
    return {
      body: decodeText(bytes, { encoding: isKnown ? encoding : 'UTF-8', isLossy: true }),
      problem: isKnown ? `the response is not valid ${charset}` : `the response's charset ${charset} is not supported`,
      isLegible: true,
    };
  }
}
