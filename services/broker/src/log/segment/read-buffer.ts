import type { DiskFile } from '@naru/runtime';

/**
 * The memory of a reader that goes through files piece by piece. A new buffer for each read would cause page faults and
 * full garbage collections.
 */
export class ReadBuffer {
  #bytes: Uint8Array = new Uint8Array(0);

  /** Like `DiskFile.read`, but the result is valid only until the next call. Calls must not overlap. */
  read(file: DiskFile, position: number, length: number): Promise<Uint8Array> {
    const available = Math.max(0, Math.min(length, file.size - position));
    if (available > this.#bytes.length) this.#bytes = Buffer.allocUnsafeSlow(available);
    const reading = file.read(position, available, this.#bytes);
    // A read that was abandoned on a hung disk may still write to the buffer.
    reading.catch(() => {
      this.#bytes = new Uint8Array(0);
    });
    return reading;
  }
}
