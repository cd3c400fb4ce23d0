import { readFileSync } from 'node:fs';
import { CertificateAuthority, SslError } from '@naru/runtime/certificates';
import { readTls } from '../../../packages/runtime/src/certificates/read-tls.ts';
import { storeFile } from '../../../packages/runtime/src/certificates/testing/store-files.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const authority = new CertificateAuthority();
const { certificate, key } = authority.issue({ subject: [['CN', 'broker']], names: ['localhost'] });
const uses = [
  { 'ssl.keystore.location': 'store', 'ssl.key.password': 'secret' },
  { 'ssl.truststore.location': 'store' },
];
/**
 * Without a password of the store, no checksum hides the changed bytes from the decoders. These stores have no
 * iteration counts, whose valid values can take seconds.
 */
const stores = ['rsa.jks', 'trust-open.p12', 'chain.p7b'];

/** A file that is read as a keystore and as a truststore: PEM, JKS, PKCS #12 or something else. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: [
    Buffer.from(key + certificate + authority.certificate),
    ...stores.map((name) => readFileSync(storeFile(name))),
  ],
  check: (input) => uses.map((values) => decoded(() => readTls(values, () => input), SslError)).some(Boolean),
};
