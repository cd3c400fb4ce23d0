import { expect, it } from 'vitest';
import { problemOf } from '../../data/values.ts';
import { parseUrl } from './connection.ts';

it.each([
  ['jdbc:postgresql://db/shop', { host: 'db', port: 5432, database: 'shop', user: undefined, sslmode: 'prefer' }],
  ['postgres://a:p%40ss@[::1]:6/my%20shop', { host: '::1', port: 6, database: 'my shop', user: 'a', password: 'p@ss' }],
  ['jdbc:postgresql://db/shop?ssl=true', { sslmode: 'verify-full' }],
  ['jdbc:mysql://db/shop?user=a&password=b#c&useSSL=false', { port: 3306, password: 'b#c', sslmode: 'disable' }],
  ['jdbc:mysql://db/shop?sslMode=VERIFY_IDENTITY', { sslmode: 'verify-full' }],
  ['jdbc:mariadb://db/shop?sslMode=trust', { sslmode: 'require' }],
])('parses %s', (url, login) => {
  expect(parseUrl(url)).toMatchObject({ login, unusedParameters: [] });
});

it('names the parameters that have no effect', () => {
  expect(parseUrl('jdbc:mysql://db/shop?autoReconnect=true').unusedParameters).toEqual(['autoreconnect']);
  expect(parseUrl('jdbc:sqlite:a b.db?mode=ro')).toEqual({
    product: 'sqlite',
    path: 'a b.db',
    unusedParameters: ['mode'],
  });
});

it.each([
  ['jdbc:oracle:thin:a/secret@db', 'use jdbc:postgresql'],
  ['jdbc:postgresql://one,two/shop?password=secret', 'use jdbc:postgresql'],
  ['jdbc:mysql://db/shop;password=secret', 'use jdbc:postgresql'],
  ['jdbc:mysql://db/shop?trustStorePassword=secret', 'truststorepassword is not supported'],
  ['jdbc:postgresql://db/shop?sslmode=secret', 'sslmode must be one of'],
  ['jdbc:mysql://127.0.0.1/shop?sslmode=verify-full', 'use a host name'],
  ['jdbc:sqlite::memory:', 'name a file'],
])('refuses %s without quoting it', (url, message) => {
  const problem = problemOf(() => parseUrl(url));
  expect(problem).toContain(message);
  expect(problem).not.toContain('secret');
});
