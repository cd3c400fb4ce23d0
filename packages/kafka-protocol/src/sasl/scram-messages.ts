/**
 * The four messages of SCRAM (RFC 5802 §7). The parsers return undefined for anything that does not follow the grammar.
 */

/** The only header in use: no channel binding and no separate authorization identity. */
const gs2Header = 'n,,';

export interface ClientFirst {
  readonly user: string;
  readonly nonce: string;
  /** Everything up to the second comma. The final message repeats it. */
  readonly header: string;
  /** The remainder of the message, which is part of the signed text. */
  readonly bare: string;
  /** The client requests authentication with a delegation token. */
  readonly isToken: boolean;
}

export interface ServerFirst {
  readonly nonce: string;
  readonly salt: Uint8Array;
  readonly iterations: number;
}

export interface ClientFinal {
  readonly header: string;
  readonly nonce: string;
  readonly proof: Uint8Array;
  /** The message up to the proof, which is part of the signed text. */
  readonly withoutProof: string;
}

/** With `isToken`, the user is the id of a delegation token (KIP-48). */
export function formatClientFirst(user: string, nonce: string, isToken = false): ClientFirst {
  const bare = `n=${escapeName(user)},r=${nonce}${isToken ? ',tokenauth=true' : ''}`;
  return { user, nonce, header: gs2Header, bare, isToken };
}

const name = '(?:[^,=\\0]|=2C|=3D)+';
const printable = '[!-+\\--~]+';
const extensions = '(?:,[A-Za-z]=[^,\\0]*)*';
const clientFirst = new RegExp(
  `^(?<header>n,(?:a=(?<authorized>${name}))?,)(?<bare>n=(?<user>${name}),r=(?<nonce>${printable})(?<more>(?:,[^,=\\0]+=[^,\\0]+)*))$`,
);

export function parseClientFirst(bytes: Uint8Array): ClientFirst | undefined {
  const { header, authorized, bare, user, nonce, more } = clientFirst.exec(utf8(bytes) ?? '')?.groups ?? {};
  if (header === undefined || bare === undefined || user === undefined || nonce === undefined) return undefined;
  if (authorized !== undefined && authorized !== user) return undefined;
  return { user: unescapeName(user), nonce, header, bare, isToken: `${more},`.includes(',tokenauth=true,') };
}

export function formatServerFirst({ nonce, salt, iterations }: ServerFirst): string {
  return `r=${nonce},s=${Buffer.from(salt).toString('base64')},i=${iterations}`;
}

const serverFirst = new RegExp(
  `^r=(?<nonce>${printable}),s=(?<salt>[^,]+),i=(?<iterations>[1-9][0-9]{0,8})${extensions}$`,
);

export function parseServerFirst(text: string): ServerFirst | undefined {
  const { nonce, salt = '', iterations } = serverFirst.exec(text)?.groups ?? {};
  const bytes = base64(salt);
  if (nonce === undefined || bytes === undefined) return undefined;
  return { nonce, salt: bytes, iterations: Number(iterations) };
}

/** The client's final message without its proof. */
export function formatClientFinal(header: string, nonce: string): string {
  return `c=${Buffer.from(header).toString('base64')},r=${nonce}`;
}

const clientFinal = new RegExp(
  `^(?<withoutProof>c=(?<header>[^,]+),r=(?<nonce>${printable})${extensions}),p=(?<proof>[^,]+)$`,
);

export function parseClientFinal(bytes: Uint8Array): ClientFinal | undefined {
  const { withoutProof, header = '', nonce, proof = '' } = clientFinal.exec(utf8(bytes) ?? '')?.groups ?? {};
  const [headerBytes, proofBytes] = [base64(header), base64(proof)];
  if (withoutProof === undefined || nonce === undefined) return undefined;
  if (headerBytes === undefined || proofBytes === undefined) return undefined;
  const headerText = utf8(headerBytes);
  return headerText === undefined ? undefined : { header: headerText, nonce, proof: proofBytes, withoutProof };
}

export function formatServerFinal(signature: Uint8Array): string {
  return `v=${Buffer.from(signature).toString('base64')}`;
}

/** Returns the signature, or undefined when the server reports an error. */
export function parseServerFinal(text: string): Uint8Array | undefined {
  const [, signature] = /^v=([^,]+)(?:,|$)/.exec(text) ?? [];
  return signature === undefined ? undefined : base64(signature);
}

/** Returns the text that both the client and the server sign. */
export function authMessageOf(clientFirstBare: string, serverFirstText: string, withoutProof: string): string {
  return `${clientFirstBare},${serverFirstText},${withoutProof}`;
}

function escapeName(text: string): string {
  return text.replaceAll('=', '=3D').replaceAll(',', '=2C');
}

function unescapeName(text: string): string {
  return text.replaceAll('=2C', ',').replaceAll('=3D', '=');
}

const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Returns undefined for invalid UTF-8, because two different invalid names could decode to the same string. */
export function utf8(bytes: Uint8Array): string | undefined {
  try {
    return strictUtf8.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Node ignores characters that are not base64; here they are an error. */
function base64(text: string): Buffer | undefined {
  const bytes = Buffer.from(text, 'base64');
  return bytes.toString('base64') === text ? bytes : undefined;
}
