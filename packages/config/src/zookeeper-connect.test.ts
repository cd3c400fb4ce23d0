import { expect, test } from 'vitest';
import { parseZooKeeperConnect } from './zookeeper-connect.ts';

test.each([
  ['localhost:2181', ['localhost:2181'], undefined],
  ['zk', ['zk:2181'], undefined],
  [':2182/', ['localhost:2182'], undefined],
  ['a:1, b:2,[::1]:3/kafka/one', ['a:1', 'b:2', '[::1]:3'], '/kafka/one'],
  ['a/kafka,b/kafka', ['a:2181', 'b:2181'], '/kafka'],
])('%s', (text, servers, chroot) => {
  const remarks = chroot === undefined ? [] : [expect.stringContaining(`the chroot ${chroot} has no effect`)];
  expect(parseZooKeeperConnect(text)).toEqual({ servers, remarks });
});

test.each(['', 'a:b', 'a:99999', 'http://a:2181'])("'%s' is rejected", (text) => {
  expect(() => parseZooKeeperConnect(text)).toThrow(`'${text}' is not the address of a coordinator`);
});
