import type { Readable } from 'node:stream';
import { TextDecoder } from 'node:util';
import { byteOrderMarkOf } from '@naru/runtime/text';
import { CommandError } from '../command.ts';

/**
 * Splits the input into lines like Java's readers: at LF, CR and CRLF only, so that U+2028 in a JSON document does not
 * end a line. The lines keep their bytes, whatever the encoding is. The exception is a byte-order mark, which is
 * skipped, and selects UTF-16, which PowerShell writes. The lines end with the input. If the input is destroyed, an
 * incomplete last line is dropped.
 */
export async function* inputLines(input: Readable): AsyncGenerator<Buffer> {
  /** The pieces of an incomplete line. They are joined once, so that long lines take linear time. */
  let incomplete: string[] = [];
  let hasSkippedReturn = false;
  try {
    for await (const chunk of withoutMark(input)) {
      // In Latin-1, each byte is one character.
      let text = chunk.toString('latin1');
      if (text === '') continue;
      if (hasSkippedReturn && text.startsWith('\n')) text = text.slice(1);
      hasSkippedReturn = text.endsWith('\r');
      const pieces = text.split(/\r\n|\r|\n/);
      const last = pieces.pop() as string;
      if (pieces.length > 0) {
        pieces[0] = incomplete.join('') + pieces[0];
        incomplete = [];
        for (const piece of pieces) yield Buffer.from(piece, 'latin1');
      }
      if (last !== '') incomplete.push(last);
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ERR_STREAM_PREMATURE_CLOSE') return;
    if (code !== 'ERR_ENCODING_INVALID_ENCODED_DATA') throw error;
    throw new CommandError('the input begins with the byte-order mark of UTF-16, but is not valid UTF-16');
  }
  if (incomplete.length > 0) yield Buffer.from(incomplete.join(''), 'latin1');
}

/** Removes a byte-order mark, and converts UTF-16 to UTF-8. */
async function* withoutMark(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  /** The first bytes, until they show whether there is a mark. */
  let head: Buffer | undefined = Buffer.alloc(0);
  let decoder: TextDecoder | undefined;
  for await (let chunk of input) {
    if (head !== undefined) {
      chunk = head = Buffer.concat([head, chunk]);
      if (/^(|ef|efbb|ff|fe)$/.test(head.toString('hex', 0, 3))) continue;
      const mark = byteOrderMarkOf(head);
      if (mark?.encoding === 'UTF-8') chunk = head.subarray(mark.length);
      else if (mark !== undefined) decoder = new TextDecoder(mark.encoding, { fatal: true });
      head = undefined;
    }
    yield decoder === undefined ? chunk : Buffer.from(decoder.decode(chunk, { stream: true }));
  }
  yield head ?? Buffer.from(decoder?.decode() ?? '');
}
