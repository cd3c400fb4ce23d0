import { describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  canonicalArguments,
  formatHelp,
  InformationRequest,
  keyValues,
  parseFlags,
  UsageError,
  wholeNumber,
} from './flags.ts';

const flags = {
  'bootstrap-server': { kind: 'value', doc: 'Where' },
  topic: { kind: 'value', required: true, doc: 'Which' },
  config: { kind: 'list', doc: 'Settings' },
  'producer-props': { kind: 'words', doc: 'Settings' },
  'producer.config': { kind: 'value', doc: 'File' },
  create: { kind: 'switch', doc: 'Create' },
  state: { kind: 'optional', doc: 'State' },
  time: { kind: 'value', default: '-1', doc: 'Time' },
} as const;

const parse = (...argv: string[]) => parseFlags(flags, argv).values;

describe('parseFlags', () => {
  test('an optional value may be omitted', () => {
    const state = (...argv: string[]) => parse('--topic', 't', ...argv).state;
    expect([
      state(),
      state('--state'),
      state('--state', '--create'),
      state('--state', 'x'),
      state('--state=x'),
    ]).toEqual([undefined, '', '', 'x', 'x']);
  });

  test('parses values, lists, switches, words and defaults', () => {
    expect(
      parse(
        '--topic',
        't',
        '--config',
        'a=1',
        '--config=b=2',
        '--create',
        '--producer-props',
        'x=1',
        'y=2',
        '--time',
        '-2',
      ),
    ).toEqual({
      topic: 't',
      config: ['a=1', 'b=2'],
      create: true,
      'producer-props': ['x=1', 'y=2'],
      time: '-2',
      'bootstrap-server': undefined,
      'producer.config': undefined,
    });
    expect(parse('--topic', 't').time).toBe('-1');
  });

  test('names may be abbreviated if that is unambiguous', () => {
    expect(parse('--top', 't', '--boot', 'h:1')['bootstrap-server']).toBe('h:1');
    expect(() => parse('--produc', 'x')).toThrow('--produc is ambiguous: --producer-props, --producer.config');
  });

  test.each([
    [['--topik', 't'], 'unknown flag --topik; did you mean --topic?'],
    [[], 'missing required flag --topic'],
    [['--topic'], '--topic needs a value'],
    [['--topic', '--create'], '--topic needs a value'],
    [['--topic', 't', '--create=yes'], '--create takes no value'],
    [['--topic', 't', 'stray'], "unexpected argument 'stray'"],
  ])('rejects %j', (argv, message) => {
    expect(() => parseFlags(flags, argv)).toThrow(UsageError);
    expect(() => parseFlags(flags, argv)).toThrow(message);
  });
});

describe("the forms of Kafka's parser and of its tutorials", () => {
  const table = {
    server: { kind: 'value', value: 'host:port[,…]', doc: 'Where' },
    topic: { kind: 'value', doc: 'Which' },
    'topics-with-overrides': { kind: 'switch', doc: 'Only some' },
    config: { kind: 'list', doc: 'Settings' },
    cluster: { kind: 'optional', doc: 'The cluster' },
    'num-records': { kind: 'value', doc: 'How many' },
    'new-consumer': { kind: 'switch', doc: 'There is only one', compatibility: 'ignored' },
    blacklist: { kind: 'value', doc: 'Removed; use --topic', compatibility: 'rejected' },
  } as const;

  function parseLine(line: string) {
    const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => written.mockRestore());
    return { ...parseFlags(table, line.split(' ')).values, remarks: written.mock.calls.join('') };
  }

  test.each([
    ['-topic t -num=-1', { topic: 't', 'num-records': '-1', remarks: '' }],
    ['–topic t —num-records 1', { topic: 't', 'num-records': '1' }],
    ['--topic -t', { topic: '-t' }],
    ['--cluster -topic t', { cluster: '', topic: 't' }],
    ['--cluster kafka-cluster', { cluster: 'kafka-cluster' }],
    ['--topics-with-overrides true', { 'topics-with-overrides': true }],
    ['--n 1', { 'num-records': '1' }],
    ['--new', { remarks: '--new-consumer has no effect: there is only one\n' }],
    ['--server a:1, b:2 c:3', { server: 'a:1,b:2,c:3', remarks: expect.stringContaining('with commas') }],
    ['--topic a --topic b', { topic: 'b', remarks: expect.stringContaining('--topic is repeated') }],
  ])('%s', (line, values) => {
    expect(parseLine(line)).toMatchObject(values);
  });

  test.each([
    ['--topics x', 'did you mean --topic?'],
    ['-- topic x', "remove the space after '--'"],
    ['topic x', 'did you mean --topic?'],
    ['--config a=1 b=2', 'repeat --config before each value'],
    ['--topic a, b', 'remove the space after the comma'],
    ['--topics-with-overrides=false', 'takes no value'],
    ['--blacklist x', '--blacklist: removed; use --topic'],
    ['-h', InformationRequest],
    ['-version', InformationRequest],
  ])('%s is explained', (line, problem) => {
    expect(() => parseLine(line)).toThrow(problem);
  });

  test('the canonical form has full names in the typed order', () => {
    expect(canonicalArguments(table, ['-con', 'a=1', '--topics'])).toEqual(['--config=a=1', '--topics-with-overrides']);
  });
});

test('errors for numbers and pairs have the name of the flag', () => {
  expect(wholeNumber('partitions', '3', 1)).toBe(3);
  expect(() => wholeNumber('partitions', '0', 1)).toThrow("--partitions must be a whole number of at least 1, not '0'");
  expect(() => wholeNumber('partitions', '3x', 1)).toThrow(UsageError);
  expect(keyValues('config', ['a=b=c'])).toEqual({ a: 'b=c' });
  expect(() => keyValues('config', ['a'])).toThrow("--config must be of the form key=value, not 'a'");
});

test('help shows every flag with its default', () => {
  const help = formatHelp('tool --topic <name>', 'A tool.', flags);
  for (const name of Object.keys(flags)) expect(help).toContain(`--${name}`);
  expect(help).toContain('Which (required)');
  expect(help).toContain('Time (default: -1)');
});
