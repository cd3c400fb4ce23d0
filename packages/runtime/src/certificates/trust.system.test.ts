// Tests of trust decisions, with certificates and keystores that `openssl` creates.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { httpRequest } from '../node/http-request.ts';
import { createNodeRuntime } from '../node/index.ts';
import { type BerValue, readBer } from './asn1.ts';
import { RenewableTls } from './renewable-tls.ts';
import { SslError, type SslValues } from './ssl-values.ts';

const folder = mkdtempSync(join(tmpdir(), 'naru-trust-'));
const { network } = createNodeRuntime();
const host = '127.0.0.1';
const textOf = (...files: string[]): string => files.map((file) => readFileSync(join(folder, file), 'utf8')).join('');

function openssl(command: string, input = ''): void {
  execFileSync('openssl', command.split(' '), { cwd: folder, input, stdio: 'pipe' });
}

function issue(name: string, issuer: string | undefined, isCa: boolean): void {
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
  const extensions = `-addext basicConstraints=critical,CA:${isCa ? 'TRUE' : 'FALSE'} -addext subjectAltName=IP:${host}`;
  const signer = issuer === undefined ? '' : ` -CA ${issuer}.crt -CAkey ${issuer}.key`;
  openssl(`req -x509 ${key} -subj /CN=${name} ${extensions} -out ${name}.crt${signer}`);
}

/** The keystore of `node`, with its CAs in the wrong order and one unrelated CA. */
function pkcs12(password = 'secret', options = ''): SslValues {
  const command = `pkcs12 -export -inkey node.key -passout pass:${password} -out node.p12 ${options}`;
  openssl(command.trim(), textOf('node.crt', 'root.crt', 'other.crt', 'issuing.crt'));
  return { 'ssl.keystore.location': join(folder, 'node.p12'), 'ssl.keystore.password': password };
}

function pem(name: string, ...chain: string[]): SslValues {
  const certificates = textOf(...[name, ...chain].map((one) => `${one}.crt`));
  return { 'ssl.keystore.certificate.chain': certificates, 'ssl.keystore.key': textOf(`${name}.key`) };
}

const trusting = (name: string): SslValues => ({ 'ssl.truststore.location': join(folder, `${name}.crt`) });

/** Whether both ends accept the connection. */
async function connects(server: SslValues, client: SslValues): Promise<boolean> {
  const { promise: isAccepted, resolve } = Promise.withResolvers<boolean>();
  const listener = await network.listen({ host, port: 0 }, (connection) => onTestFinished(() => connection.destroy()), {
    tls: new RenewableTls(server).source,
    onHandshake: () => (error) => resolve(error === undefined),
  });
  const connection = await network.connect(listener.address, { tls: new RenewableTls(client).source }).catch(() => {});
  const result = (await isAccepted) && connection !== undefined;
  connection?.destroy();
  void listener.close();
  return result;
}

beforeAll(() => {
  for (const name of ['root', 'other']) issue(name, undefined, true);
  for (const name of ['issuing', 'sibling']) issue(name, 'root', true);
  for (const name of ['node', 'colleague']) issue(name, 'issuing', false);
  issue('cousin', 'sibling', false);
  issue('customer', 'other', false);
});
afterAll(() => rmSync(folder, { recursive: true }));

test.each(['required', 'requested'])('a listener does not trust the CAs of its keystore (%s)', async (auth) => {
  const server = { ...pkcs12(), ...trusting('sibling'), 'ssl.client.auth': auth };
  // The client knows only the root, so the listener must still present its whole chain.
  const from = (identity: SslValues): Promise<boolean> => connects(server, { ...identity, ...trusting('root') });
  expect(await from(pem('cousin'))).toBe(true);
  expect(await from(pem('colleague', 'issuing'))).toBe(false);
  expect(await from(pem('customer'))).toBe(false);
});

test('a client does not trust the CAs of its keystore, with or without a truststore', async () => {
  const server = { ...pem('colleague', 'issuing'), ...trusting('root'), 'ssl.client.auth': 'required' };
  expect(await connects(server, { ...pkcs12(), ...trusting('root') })).toBe(true);
  expect(await connects(server, { ...pkcs12(), ...trusting('sibling') })).toBe(false);
  expect(await connects(server, pkcs12())).toBe(false);
});

test('a request for a token follows the same rules', async () => {
  const identity = { cert: textOf('colleague.crt', 'issuing.crt'), key: textOf('colleague.key') };
  const server = createServer(identity, (_, response) => response.end('token'));
  await new Promise<void>((resolve) => server.listen(0, host, resolve));
  onTestFinished(() => void server.close());
  const url = new URL(`https://${host}:${(server.address() as AddressInfo).port}`);
  const ask = (values: SslValues) =>
    httpRequest(url, { tls: new RenewableTls(values).source(), timeoutMs: 30_000, responseBytesMax: 100 });
  expect(await ask({ ...pkcs12(), ...trusting('issuing') })).toMatchObject({ status: 200, body: 'token' });
  await expect(ask({ ...pkcs12(), ...trusting('sibling') })).rejects.toThrow('not signed by a trusted CA');
  await expect(ask(pkcs12())).rejects.toThrow('not signed by a trusted CA');
});

test.each([
  ['issuing', pem.bind(null, 'colleague'), true],
  ['issuing', pem.bind(null, 'colleague', 'issuing', 'root'), true],
  ['issuing', pem.bind(null, 'cousin', 'sibling', 'root'), false],
  ['colleague', pem.bind(null, 'colleague', 'issuing'), true],
  ['colleague', pem.bind(null, 'node', 'issuing'), false],
])(
  'every certificate of a truststore is a trust anchor, and nothing above it: %s, case %#',
  async (anchor, peer, is) => {
    const own = { ...pem('customer'), ...trusting(anchor) };
    const other = { ...peer(), ...trusting('other') };
    expect(await connects({ ...own, 'ssl.client.auth': 'required' }, other)).toBe(is);
    expect(await connects(other, own)).toBe(is);
  },
);

test('a chain that contains a trust anchor lacks no CA', () => {
  const missing = (anchor: string) => new RenewableTls({ ...pem('node', 'issuing'), ...trusting(anchor) }).certificate;
  expect([missing('issuing')?.missingAuthority, missing('other')?.missingAuthority]).toEqual([undefined, 'CN=root']);
});

const tripleDes = '-keypbe PBE-SHA1-3DES -certpbe PBE-SHA1-3DES -macalg sha1';

test.each([
  ['secret', ''],
  ['', ''],
  ['pässwört', '-keypbe aes-128-cbc -certpbe des-ede3-cbc'],
  ['pässwört', tripleDes],
  ['', tripleDes],
  ['secret', '-keypbe NONE -certpbe NONE'],
])(
  "a keystore with the password '%s' and the options '%s' gives its key and its chain in order",
  (password, options) => {
    const { certificate, key } = new RenewableTls(pkcs12(password, options)).source();
    expect([certificate, key]).toEqual([textOf('node.crt', 'issuing.crt', 'root.crt'), textOf('node.key')]);
  },
);

test('a wrong password is named', () => {
  const open = () => new RenewableTls({ ...pkcs12(), 'ssl.keystore.password': 'wrong' });
  expect(open).toThrow(
    new SslError('ssl.keystore.password', "'ssl.keystore.password' is not the password of the keystore"),
  );
});

test('values of indefinite length are read, and malformed values are rejected', () => {
  const read = (hex: string): BerValue => readBer(Buffer.from(hex, 'hex'));
  expect(read('30802480040161040162000002010500000500').fields.map(({ bytes }) => bytes.toString('hex'))).toEqual([
    '24800401610401620000',
    '020105',
  ]);
  for (const hex of ['', '3005', '3080020105', '04800000', '3080'.repeat(100)])
    expect(() => read(hex)).toThrow(RangeError);
});
