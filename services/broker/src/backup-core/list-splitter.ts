import { ZnodeDecodeError } from '../metadata/znode-fields.ts';

/** More than the largest znode needs if each of its bytes is escaped. */
const pieceBytesMax = 8 * 1024 * 1024;
/** The depth within the document and one of its lists. */
const listDepth = 2;

/**
 * Takes the objects out of the lists of a JSON document that arrives in chunks, so that each can be parsed by itself.
 * It follows only strings and brackets, and leaves the validation to the parser. Throws `ZnodeDecodeError`.
 */
export class ListSplitter {
  readonly #onItem: (list: string, item: Uint8Array) => void;
  /** The document so far, with empty lists. */
  #rest: Buffer = Buffer.alloc(0);
  /** The start of an item that continues in the next chunk. */
  #begun: Buffer = Buffer.alloc(0);
  #list: string | undefined;
  #depth = 0;
  #state: 'structure' | 'string' | 'escape' = 'structure';

  constructor(onItem: (list: string, item: Uint8Array) => void) {
    this.#onItem = onItem;
  }

  get rest(): Uint8Array {
    return this.#rest;
  }

  push(chunk: Uint8Array): void {
    let from = 0;
    for (let at = this.#nextBracket(chunk, 0); at < chunk.length; at = this.#nextBracket(chunk, at + 1)) {
      const opens = chunk[at] === 0x5b || chunk[at] === 0x7b;
      const depth = opens ? ++this.#depth : this.#depth--;
      if (this.#list === undefined) {
        if (depth !== listDepth || chunk[at] !== 0x5b) continue;
        this.#rest = joined(this.#rest, chunk.subarray(from, at + 1));
        this.#list = /"(\w+)"\s*:\s*\[$/.exec(this.#rest.subarray(-64).toString())?.[1] ?? '';
      } else if (depth === listDepth) [this.#list, from] = [undefined, at];
      else if (depth > listDepth + 1) continue;
      else if (opens) from = at;
      else this.#endItem(this.#list, chunk.subarray(from, at + 1));
    }
    if (this.#list === undefined) this.#rest = joined(this.#rest, chunk.subarray(from));
    else if (this.#depth > listDepth) this.#begun = joined(this.#begun, chunk.subarray(from));
  }

  #endItem(list: string, end: Uint8Array): void {
    const begun = this.#begun;
    if (begun.length > 0) this.#begun = Buffer.alloc(0);
    this.#onItem(list, begun.length > 0 ? joined(begun, end) : end);
  }

  /** The position of the next bracket or brace outside a string, or the length of the chunk. */
  #nextBracket(chunk: Uint8Array, from: number): number {
    let state = this.#state;
    let at = from;
    for (; at < chunk.length; at++) {
      const byte = chunk[at];
      if (state === 'escape') state = 'string';
      else if (byte === 0x22) state = state === 'string' ? 'structure' : 'string';
      else if (state === 'string') state = byte === 0x5c ? 'escape' : 'string';
      else if (byte === 0x5b || byte === 0x5d || byte === 0x7b || byte === 0x7d) break;
    }
    this.#state = state;
    return at;
  }
}

function joined(start: Uint8Array, end: Uint8Array): Buffer {
  if (start.length + end.length <= pieceBytesMax) return Buffer.concat([start, end]);
  throw new ZnodeDecodeError('invalid content', `an entry has more than ${pieceBytesMax} bytes`);
}
