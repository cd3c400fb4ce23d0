import { X509Certificate } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { readOid } from './asn1.ts';
import { CertificateAuthority } from './authority.ts';
import { subjectOf } from './subject.ts';

/** A certificate from OpenSSL with two attributes in one relative distinguished name. Only its subject is read. */
const twoInOne =
  'MIIB9jCCAZ2gAwIBAgIUWB/fiFA8uycCi9kefJ3p5ug5Os0wCgYIKoZIzj0EAwIwUTELMAkGA1UEBhMCREUxCzAJBgNVBAgMAkJ5MQwwCgYDVQQHDANNw7wxDzANBgNVBAoMBkEsIEluYzEWMAgGA1UECwwBeDAKBgNVBAMMA2EgYjAeFw0yNjEyMjAxNTEyMTRaFw0yNjEyMjMxNTEyMTRaMFExCzAJBgNVBAYTAkRFMQswCQYDVQQIDAJCeTEMMAoGA1UEBwwDTcO8MQ8wDQYDVQQKDAZBLCBJbmMxFjAIBgNVBAsMAXgwCgYDVQQDDANhIGIwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAQWeAyqhyMsdiLfP8fueo+1Smbhtoci+5wl0tcAs/Sa9BJ4Gm71EkUdfCw1WksX2o8iSTumC0SyVT1uhS/bUHH3o1MwUTAdBgNVHQ4EFgQUVdPbWtA0NFTlk8BtqngkG1CuZ7wwHwYDVR0jBBgwFoAUVdPbWtA0NFTlk8BtqngkG1CuZ7wwDwYDVR0TAQH/BAUwAwEB/zAKBggqhkjOPQQDAgNHADBEAiA/eF1Upa0RvqLwqI/vnnATU/KhM0L+7F3xqZjyuQpGewIgHpb3ibWo760tF6WBY5nqNLa3WRZswliVHG5mf8doFLk=';

describe("the subject of a certificate, as Java 17's X500Principal.getName() writes it", () => {
  const authority = new CertificateAuthority();

  test.each([
    [
      [
        ['0.9.2342.19200300.100.1.25', 'org'],
        ['0.9.2342.19200300.100.1.1', 'u1'],
        ['CN', 'q"q;<>\\z'],
      ],
      'CN=q\\"q\\;\\<\\>\\\\z,UID=u1,DC=org',
    ],
    [
      [
        ['O', ' lead '],
        ['CN', '#hash'],
      ],
      'CN=\\#hash,O=\\ lead\\ ',
    ],
    [
      [
        ['1.2.840.113549.1.9.1', 'a@b.c'],
        ['CN', 'x=y'],
      ],
      'CN=x\\=y,1.2.840.113549.1.9.1=#0c056140622e63',
    ],
    [
      [
        ['2.5.4.9', 'S 1'],
        ['2.5.4.42', 'G'],
        ['CN', 'n'],
      ],
      'CN=n,2.5.4.42=#0c0147,STREET=S 1',
    ],
    [[['CN', '日本語 😀']], 'CN=日本語 😀'],
    [[['CN', 'a\0b']], 'CN=a\\00b'],
    [[], ''],
  ] as const)('%j', (subject, expected) => {
    const { certificate } = authority.issue({ subject });
    expect(subjectOf(new X509Certificate(certificate).raw)).toBe(expected);
  });

  test('two attributes in one part of the name', () => {
    expect(subjectOf(Buffer.from(twoInOne, 'base64'))).toBe('OU=x+CN=a b,O=A\\, Inc,L=Mü,ST=By,C=DE');
  });

  test('a certificate that is truncated anywhere causes an error', () => {
    const bytes = Buffer.from(twoInOne, 'base64');
    for (let length = 0; length < 200; length++) {
      expect(() => subjectOf(Buffer.from(bytes.subarray(0, length)))).toThrow(RangeError);
    }
  });
});

test('identifiers based on a UUID are exact', () => {
  const uuid = (last: string): Buffer => Buffer.from(`698282fda3e1b8d3b4a9e6d0c7b2a1e4f3${last}`, 'hex');
  const [one, other] = [readOid(uuid('01')), readOid(uuid('02'))];
  expect(one).toMatch(/^2\.25\.\d{30,}$/);
  expect(BigInt(other.slice('2.25.'.length)) - BigInt(one.slice('2.25.'.length))).toBe(1n);
  expect(() => readOid(Buffer.alloc(1_000, 0x81))).toThrow('too long');
});
