const pageBytes = 16_384;
/** A lookup among 100,000 entries compares 50 hashes. */
const bucketsCount = 2_048;
/** The numbers of an entry: the hash of its key, the next entry of its bucket, and the addresses of its texts. */
const [hashField, nextField, keyField, valueField, fieldsCount] = [0, 1, 2, 3, 4];
const lengthBytes = 4;

export interface Packing<Value> {
  pack(value: Value): string;
  unpack(text: string, key: string): Value;
}

/**
 * A map that keeps its entries as UTF-8 outside the heap, in the order of insertion. An entry takes about 30 bytes
 * more than its texts. Each read creates a new value, and a value that grows leaves its old space unused.
 */
export class PackedMap<Value> {
  readonly #packing: Packing<Value>;
  readonly #buckets = new Int32Array(bucketsCount).fill(-1);
  readonly #pages: Buffer[] = [];
  #entries = new Int32Array(16 * fieldsCount);
  #size = 0;
  /** Of the last page. */
  #usedBytes = pageBytes;

  constructor(packing: Packing<Value>) {
    this.#packing = packing;
  }

  get size(): number {
    return this.#size;
  }

  get(key: string): Value | undefined {
    const entry = this.#find(key, hashOf(key));
    return entry < 0 ? undefined : this.#packing.unpack(this.#read(entry + valueField), key);
  }

  set(key: string, value: Value): void {
    const [hash, text] = [hashOf(key), this.#packing.pack(value)];
    const known = this.#find(key, hash);
    if (known < 0) this.#append(this.#add(key, hash) + valueField, text);
    else if (Buffer.byteLength(text) > this.#read(known + valueField).length) this.#append(known + valueField, text);
    else this.#write(known + valueField, text);
  }

  *keys(): Generator<string> {
    for (let i = 0; i < this.#size; i++) yield this.#read(i * fieldsCount + keyField);
  }

  *values(): Generator<Value> {
    for (let entry = 0; entry < this.#size * fieldsCount; entry += fieldsCount)
      yield this.#packing.unpack(this.#read(entry + valueField), this.#read(entry + keyField));
  }

  some(isWanted: (value: Value) => boolean): boolean {
    for (const value of this.values()) if (isWanted(value)) return true;
    return false;
  }

  /** Only the wanted values stay in the heap. */
  filter(isWanted: (value: Value) => boolean): Value[] {
    const wanted: Value[] = [];
    for (const value of this.values()) if (isWanted(value)) wanted.push(value);
    return wanted;
  }

  #find(key: string, hash: number): number {
    let entry = this.#buckets[hash % bucketsCount] as number;
    while (entry >= 0 && !(this.#entries[entry + hashField] === hash && this.#read(entry + keyField) === key))
      entry = this.#entries[entry + nextField] as number;
    return entry;
  }

  #add(key: string, hash: number): number {
    const entry = this.#size++ * fieldsCount;
    if (entry === this.#entries.length) {
      const grown = new Int32Array(2 * entry);
      grown.set(this.#entries);
      this.#entries = grown;
    }
    this.#entries[entry + hashField] = hash;
    this.#entries[entry + nextField] = this.#buckets[hash % bucketsCount] as number;
    this.#buckets[hash % bucketsCount] = entry;
    this.#append(entry + keyField, key);
    return entry;
  }

  #append(field: number, text: string): void {
    const bytes = lengthBytes + Buffer.byteLength(text);
    if (this.#usedBytes + bytes > pageBytes) {
      this.#pages.push(Buffer.allocUnsafeSlow(Math.max(pageBytes, bytes)));
      this.#usedBytes = 0;
    }
    this.#entries[field] = (this.#pages.length - 1) * pageBytes + this.#usedBytes;
    this.#usedBytes += bytes;
    this.#write(field, text);
  }

  #write(field: number, text: string): void {
    const [page, start] = this.#placeOf(field);
    page.writeUInt32LE(lengthBytes + page.write(text, start + lengthBytes), start);
  }

  #read(field: number): string {
    const [page, start] = this.#placeOf(field);
    return page.toString(undefined, start + lengthBytes, start + page.readUInt32LE(start));
  }

  #placeOf(field: number): [page: Buffer, start: number] {
    const address = this.#entries[field] as number;
    return [this.#pages[Math.floor(address / pageBytes)] as Buffer, address % pageBytes];
  }
}

function hashOf(key: string): number {
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = (Math.imul(hash, 31) + key.charCodeAt(i)) | 0;
  return hash & 0x7fff_ffff;
}
