import { describe, expect, it } from 'vitest';
import { parseJsonText } from './json-text.ts';
import { formatProperties, readProperties } from './properties.ts';

describe('a strict reading of properties', () => {
  const read = (text: string): unknown =>
    readProperties(Buffer.from(text, 'latin1'), {
      kindOf: (key) => (key === 'list' ? 'list' : key === 'password' ? 'free text' : 'other'),
    }).values;

  it.each([
    ['list=a\nlist=b', 'different values on lines 1 and 2'],
    ['list=ssn # private', 'has a comment'],
    ['list=a,\\\n  #b,\\\n  c', 'has a comment'],
    ['file=app.log # the log', 'has a comment'],
    ['list=a,\n  b', "line 2 has no '='"],
    ['list=a,\\ \nb=c', 'blanks follow the backslash'],
    ['regex=shop\\.t\\d+', 'escapes nothing'],
    ['file=C:\\temp\\new', 'escapes nothing'],
    ['# M\xe4rz\nname=M\xc3\xa4rz', 'save the file as UTF-8'],
  ])('refuses %j', (text, message) => expect(() => read(text)).toThrow(message));

  it('accepts what it reads as it was meant', () => {
    const text = 'a=1\na=1\nb=x#y \\#z\nc=\\\\d\\t\\:\nd=M\xe4rz\ne=\npassword=p # q\n';
    expect(read(text)).toEqual({ a: '1', b: 'x#y #z', c: '\\d\t:', d: 'März', e: '', password: 'p # q' });
    expect(read(formatProperties({ 'a b': 'C:\\temp\\.ä' }))).toEqual({ 'a b': 'C:\\temp\\.ä' });
  });
});

describe('JSON', () => {
  const read = (text: string): unknown => parseJsonText(Buffer.from(text, 'latin1'), 'the file');

  it.each([
    ['{"config": {"a": "1",\n"\\u0061": "2"}}', "'a' has different values on lines 1 and 2"],
    ['{"config": {"a": 1}, "config": {"b": 1}}', "'config' has different values"],
    ['{"a": "M\xe4rz"}', 'not valid UTF-8'],
    ['{"a": "http://b",\n// c\n"d": 1}', 'line 2 has a comment'],
    ['{"a": "\\\\d",\n"b": "\\d"}', 'line 2 has a backslash'],
    ['{"a": 1,}', 'a comma before'],
    ['{"a": hunter2}', /line 1 has text without double quotation marks$/],
    ['{"a": 1 "b": 2}', 'at position 8'],
  ])('is refused with the cause: %j', (text, message) => expect(() => read(text)).toThrow(message));

  it('may have a key in several objects, or twice with one value', () => {
    const text = '{"a": {"a": 1, "b": "\\":{"}, "b": [{"a": 2}, {"a": 3}], "c": 1, "c": 1}';
    expect(read(`\xef\xbb\xbf${text}`)).toEqual(JSON.parse(text));
  });
});
