import process from 'node:process';

/** The limit for text that is buffered while a pipe is not being read. */
const waitingBytesMax = 1_048_576;

/**
 * The standard output and standard error of a node. A node keeps running if they cannot be written, for example on a
 * full disk. Its log has the same information.
 */
export class StandardStreams {
  /** Lines that could not be written. */
  lostCount = 0;

  constructor() {
    // A command-line tool exits when its output fails, but a node must keep running.
    for (const stream of [process.stdout, process.stderr]) stream.removeAllListeners('error').on('error', () => {});
  }

  out(line: string): void {
    this.#print(process.stdout, line);
  }

  error(line: string): void {
    this.#print(process.stderr, line);
  }

  #print(stream: NodeJS.WriteStream, line: string): void {
    if (stream.writableLength >= waitingBytesMax) {
      this.lostCount++;
      return;
    }
    stream.write(`${line}\n`, (error) => {
      if (error) this.lostCount++;
    });
  }
}
