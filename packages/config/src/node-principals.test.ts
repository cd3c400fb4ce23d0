import { describe, expect, test } from 'vitest';
import { parsePrincipals, suggestPrincipals } from './node-principals.ts';

describe('broker.principals', () => {
  const some = parsePrincipals('broker.principals', ' User:CN=broker-{id},O=Example ; 7=User:CN=host-c,O=Example;');

  test.each([
    ['User:CN=broker-3,O=Example', 3, true],
    ['User:CN=broker-3,O=Example', undefined, true],
    ['User:CN=broker-3,O=Example', 4, false],
    ['User:CN=broker-3,O=Example', 30, false],
    ['User:CN=broker-03,O=Example', 3, false],
    ['User:CN=broker-03,O=Example', undefined, false],
    ['User:CN=broker-3,O=Other', undefined, false],
    ['User:CN=broker-,O=Example', undefined, false],
    ['User:CN=broker-{id},O=Example', undefined, false],
    ['User:CN=broker-undefined,O=Example', undefined, false],
    ['User:CN=host-c,O=Example', 7, true],
    ['User:CN=host-c,O=Example', undefined, true],
    ['User:CN=host-c,O=Example', 3, false],
    ['User:ANONYMOUS', undefined, false],
    ['', undefined, false],
  ])('%s as broker %s: %s', (principal, brokerId, expected) => {
    expect(some?.includes(principal, brokerId)).toBe(expected);
  });

  test('one certificate for all brokers', () => {
    const shared = parsePrincipals('broker.principals', 'User:CN=brokers');
    expect(shared?.includes('User:CN=brokers', 5)).toBe(true);
    expect(shared?.includes('User:CN=brokers')).toBe(true);
    expect(shared?.includes('User:CN=brokers2')).toBe(false);
  });

  test('the same number twice', () => {
    const twice = parsePrincipals('broker.principals', 'User:CN=b{id},OU=b{id}');
    expect(twice?.includes('User:CN=b12,OU=b12')).toBe(true);
    expect(twice?.includes('User:CN=b12,OU=b1')).toBe(false);
  });

  test('is undefined without entries, and rejects an invalid principal', () => {
    expect(parsePrincipals('broker.principals', ' ; ')).toBeUndefined();
    expect(() => parsePrincipals('broker.principals', 'CN=broker-1')).toThrow("'broker.principals' has 'CN=broker-1'");
  });

  test('suggests a line that accepts the principal', () => {
    expect(suggestPrincipals('broker.principals', 'User:CN=broker-3,O=E', 3)).toBe(
      'broker.principals=User:CN=broker-{id},O=E',
    );
    expect(suggestPrincipals('broker.principals', 'User:CN=host-33', 3)).toBe('broker.principals=3=User:CN=host-33;…');
  });
});
