import { CertificateAuthority, SslError } from '@naru/runtime/certificates';
import { inspectTls } from '../../../packages/runtime/src/certificates/inspect.ts';
import { readSslValues } from '../../../packages/runtime/src/certificates/stores.ts';
import { decoded, type FuzzTarget } from '../target.ts';

const authority = new CertificateAuthority();
const { certificate, key } = authority.issue({ subject: [['CN', 'broker']], names: ['localhost'] });
const values = { 'ssl.keystore.location': 'store', 'ssl.truststore.location': 'store' };

/** The file of `ssl.keystore.location`: PEM, PKCS #12 or something else. */
export const target: FuzzTarget = {
  seeds: [Buffer.from(key + certificate + authority.certificate)],
  check: (input) => {
    const settings = decoded(() => readSslValues(values, () => input), SslError);
    return settings !== undefined && decoded(() => inspectTls(settings, values), SslError) !== undefined;
  },
};
