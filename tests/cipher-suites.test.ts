import { defineConfig, sslSettings } from '@naru/config';
import { expect, test } from 'vitest';
import { opensslName } from '../packages/runtime/src/certificates/cipher-suites.ts';

// The table of settings cannot ask Node, so it has its own description of the supported suites.
test('the settings keep the cipher suites that Node supports, and name the others', () => {
  const ciphers = ['AES_128_GCM_SHA256', 'AES_256_GCM_SHA384', 'CHACHA20_POLY1305_SHA256'];
  const older = ['AES_128_CBC_SHA', 'AES_128_CBC_SHA256', 'AES_256_CBC_SHA', '3DES_EDE_CBC_SHA', 'RC4_128_SHA'];
  const suites = ['RSA', 'ECDHE_RSA', 'ECDHE_ECDSA', 'ECDH_RSA', 'DHE_RSA', 'DHE_DSS']
    .flatMap((exchange) => [...ciphers, ...older].map((cipher) => `TLS_${exchange}_WITH_${cipher}`))
    .concat(ciphers.map((cipher) => `TLS_${cipher}`))
    .concat(
      'TLS_EMPTY_RENEGOTIATION_INFO_SCSV',
      'TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA384',
      'ECDHE-RSA-AES128-GCM-SHA256',
    );
  const { values, remarks } = defineConfig(sslSettings).check({ 'ssl.cipher.suites': suites });
  expect(values['ssl.cipher.suites']).toEqual(suites.filter((suite) => opensslName(suite) !== undefined));
  expect(remarks).toEqual([expect.stringContaining('TLS_DHE_RSA_WITH_AES_128_GCM_SHA256')]);
});
