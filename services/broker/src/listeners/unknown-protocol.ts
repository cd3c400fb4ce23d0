const httpMethods = ['GET ', 'HEAD', 'POST', 'PUT ', 'DELE', 'OPTI', 'PATC', 'CONN', 'TRAC'];
/** First bytes of a TLS record of type handshake, in any version. */
const tlsHandshake = 0x16;
const tlsMajorVersion = 3;

export function isTlsHandshake(head: Uint8Array): boolean {
  return head[0] === tlsHandshake && head[1] === tlsMajorVersion;
}

/** Guesses from the first bytes which other protocol a client uses, for the log. */
export function guessProtocol(head: Uint8Array): string | undefined {
  if (isTlsHandshake(head)) return 'a TLS handshake';
  const start = Buffer.from(head.subarray(0, 4)).toString('latin1');
  return httpMethods.includes(start) ? 'an HTTP request' : undefined;
}
