import { describe, expect, test } from 'vitest';
import { ConfigError, closest, defineConfig, formatValue, ProblemCollector } from './index.ts';

const definition = defineConfig({
  'linger.ms': { type: 'int', default: 5, min: 0, doc: 'How long to wait for more records' },
  'compression.type': { type: 'string', default: 'none', oneOf: ['none', 'lz4'], doc: 'Codec' },
  'enable.idempotence': { type: 'boolean', default: true, doc: 'No duplicates' },
  'bootstrap.servers': { type: 'list', doc: 'Addresses of brokers' },
  'retention.ms': { type: 'long', default: -1, min: -1, doc: 'Age' },
  policy: { type: 'list', default: ['delete'], oneOf: ['delete', 'compact'], doc: 'Cleanup' },
  ratio: { type: 'double', default: 0.5, min: 0, max: 1, doc: 'Share' },
  rate: { type: 'double', default: 1, min: 1, doc: 'Bytes per second' },
  'remote.storage.enable': {
    type: 'boolean',
    default: false,
    refuse: (wanted) => (wanted ? 'there is no tiered storage' : undefined),
    doc: 'Tiered storage',
  },
  protocol: {
    type: 'string',
    default: 'classic',
    oneOf: ['classic', 'consumer'],
    anyCase: true,
    doc: 'Group protocol',
  },
});

describe('parse', () => {
  test('applies defaults and accepts both spellings and text values', () => {
    const config = definition.parse({ lingerMs: '7', 'bootstrap.servers': 'a:1, b:2', 'enable.idempotence': 'FALSE' });
    expect(config).toEqual({
      'linger.ms': 7,
      'compression.type': 'none',
      'enable.idempotence': false,
      'bootstrap.servers': ['a:1', 'b:2'],
      'retention.ms': -1,
      policy: ['delete'],
      ratio: 0.5,
      rate: 1,
      'remote.storage.enable': false,
      protocol: 'classic',
    });
  });

  test.each([
    [{ 'linger.msx': 1 }, "unknown configuration key 'linger.msx'; did you mean 'linger.ms'?"],
    [{ lingerMS: 1 }, "unknown configuration key 'lingerMS'; did you mean 'linger.ms'?"],
    [{ 'zookeeper.connect': 'x' }, "unknown configuration key 'zookeeper.connect'"],
    [{ 'linger.ms': -1 }, "invalid value -1 for configuration 'linger.ms': it must be a whole number of at least 0"],
    [{ 'linger.ms': '' }, 'invalid value "" for'],
    [{ 'linger.ms': 1.5 }, 'it must be a whole number'],
    [{ 'linger.ms': 3e9 }, 'it must be a whole number'],
    [{ 'linger.ms': '2147483648' }, 'a whole number from 0 to 2147483647'],
    [{ 'retention.ms': '9223372036854775808' }, 'a whole number from -1 to 9223372036854775807'],
    [{ 'retention.ms': '-9223372036854775809' }, 'a whole number of at least -1'],
    [{ 'retention.ms': '1.5' }, 'a whole number of at least -1'],
    [{ rate: '2E308' }, 'a number from 1 to 1.7976931348623157E308'],
    [{ 'remote.storage.enable': 'true' }, "'remote.storage.enable' cannot be used: there is no tiered storage"],
    [{ protocol: 'streams' }, 'it must be one of classic, consumer'],
    [{ 'compression.type': 'LZ4' }, 'it must be one of none, lz4'],
    [{ 'linger.ms': '"5"' }, 'a whole number of at least 0, without quotes'],
    [{ ratio: 2 }, 'it must be a number from 0 to 1'],
    [{ 'compression.type': 'lz5' }, 'it must be one of none, lz4'],
    [{ policy: 'compact, shred' }, 'it must be one or more of delete, compact'],
    [{ policy: '' }, 'it must be one or more of delete, compact'],
    [{ 'enable.idempotence': 'yes' }, 'it must be true or false'],
    [{ lingerMs: 1, 'linger.ms': 2 }, "'linger.ms' is given twice, as 'linger.ms' and 'lingerMs': remove one of them"],
  ])('rejects %j', (input, message) => {
    expect(() => definition.parse(input)).toThrow(ConfigError);
    expect(() => definition.parse(input)).toThrow(message);
  });

  test('isGiven accepts both spellings and ignores undefined values', () => {
    expect(definition.isGiven('linger.ms', { lingerMs: 5 })).toBe(true);
    expect(definition.isGiven('linger.ms', { 'linger.ms': undefined, ratio: 1 })).toBe(false);
  });

  test('a list accepts several of its choices', () => {
    expect(definition.parse({ policy: 'compact, delete' }).policy).toEqual(['compact', 'delete']);
  });

  test('one error lists all problems', () => {
    const input = { 'linger.msx': 1, ratio: 2, 'enable.idempotence': 'yes', 'retention.ms': 5 };
    const { values, problems } = definition.check(input);
    expect(problems.map(({ key }) => key)).toEqual(['linger.msx', 'ratio', 'enable.idempotence']);
    expect(values).toMatchObject({ ratio: 0.5, 'retention.ms': 5 });
    const error = (() => {
      try {
        return definition.parse(input);
      } catch (thrown) {
        return thrown as ConfigError;
      }
    })();
    expect(error).toBeInstanceOf(ConfigError);
    expect(error).toMatchObject({ key: 'linger.msx', problems });
    expect((error as ConfigError).message).toBe(
      `3 settings cannot be used:\n${problems.map(({ message }, i) => `(${i + 1}) ${message}`).join('\n')}`,
    );
  });

  test('keys that are not in the table are looked up by a function', () => {
    const open = defineConfig({ a: { type: 'int', doc: 'A number' } }, (key) =>
      key.startsWith('vendor.') ? { type: 'string', doc: 'Not ours' } : undefined,
    );
    expect([open.has('a'), open.has('vendor.x'), open.has('b')]).toEqual([true, true, false]);
    expect(open.parseValue('vendor.x' as never, ' 1 ')).toBe('1');
  });

  test("keys of Object's prototype are unknown keys", () => {
    expect(() => definition.parse({ constructor: 1 })).toThrow("unknown configuration key 'constructor'");
    expect(definition.has('toString')).toBe(false);
  });
});

describe("Java's numbers", () => {
  const { settings, parseValue } = definition;

  test.each([
    ['9223372036854775807', Number.MAX_SAFE_INTEGER],
    [' 9007199254740993 ', Number.MAX_SAFE_INTEGER],
    [9223372036854775807n, Number.MAX_SAFE_INTEGER],
    [2 ** 63, Number.MAX_SAFE_INTEGER],
    ['9007199254740990', 9007199254740990],
    ['-1', -1],
  ])('the long %s', (value, number) => {
    expect(parseValue('retention.ms', value)).toBe(number);
  });

  test('the largest numbers are formatted as in Kafka and can be parsed again', () => {
    for (const [key, text] of [
      ['retention.ms', '9223372036854775807'],
      ['rate', '1.7976931348623157E308'],
    ] as const) {
      expect(formatValue(settings[key], parseValue(key, text))).toBe(text);
    }
    expect(formatValue(settings.policy, ['delete', 'compact'])).toBe('delete,compact');
    expect(formatValue(settings.ratio, 0.5)).toBe('0.5');
    expect(formatValue(undefined, undefined)).toBe('');
  });
});

test('case-insensitive choices are normalized, and text is trimmed', () => {
  expect(definition.parse({ protocol: ' CONSUMER ', 'compression.type': 'lz4 ' })).toMatchObject({
    protocol: 'consumer',
    'compression.type': 'lz4',
  });
});

test('a collector keeps configuration errors and lets other errors pass through', () => {
  const collector = new ProblemCollector();
  collector.throwIfAny();
  expect(collector.attempt(() => 1)).toBe(1);
  expect(collector.attempt(() => definition.parse({ ratio: 2 }))).toBeUndefined();
  expect([collector.concerns(['ratio', 'rate']), collector.concerns(['rate'])]).toEqual([true, false]);
  expect(() => collector.throwIfAny()).toThrow("for configuration 'ratio'");
  expect(() =>
    collector.attempt(() => {
      throw new TypeError('a bug');
    }),
  ).toThrow('a bug');
});

test('closest finds a similar word and ignores others', () => {
  expect(closest('bootstrap.server', ['bootstrap.servers', 'client.id'])).toBe('bootstrap.servers');
  expect(closest('abcdef', ['uvwxyz'])).toBeUndefined();
});

test('unsupported items of a list are left out with a remark, unless no item remains', () => {
  const isUnsupported = (item: string): boolean => item.startsWith('old');
  const lists = defineConfig({
    closed: { type: 'list', oneOf: ['a', 'b'], isUnsupported, doc: '' },
    open: { type: 'list', isUnsupported, doc: '' },
  });
  expect(lists.check({ closed: 'old1, a,old2', open: ['x'] })).toEqual({
    values: { closed: ['a'], open: ['x'] },
    problems: [],
    remarks: ["without effect: old1, old2 in 'closed' (not supported; the other entries are used)"],
  });
  expect(() => lists.parse({ closed: 'old1' })).toThrow('it must be one or more of a, b');
  expect(() => lists.parse({ closed: 'a,typo' })).toThrow('it must be one or more of a, b');
  expect(() => lists.parse({ open: 'old1' })).toThrow('at least one supported entry');
  expect(lists.parse({ open: '' }).open).toEqual([]);
});
