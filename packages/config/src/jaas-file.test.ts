import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ConfigError, jaasFileOf, readJaasFile, readProperties, remarksOnJava } from './index.ts';

const text = `// für den Broker
KafkaServer {
  a.b.PlainLoginModule required /* the users */
    user_jörg="p//w;}"
    user_b='say "x"' user_c=word;
};
"KafkaClient" { a.ScramLoginModule Required password="\${secret}"; }
`;

test.each([
  ['UTF-8', Buffer.from(text)],
  ['UTF-8 with a mark, CRLF and trailing spaces', Buffer.from(`\uFEFF${text.replaceAll('\n', ' \r\n')}`)],
  ['UTF-16', Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ['ISO-8859-1', Buffer.from(text, 'latin1')],
])('a JAAS file is read in %s', (_, bytes) => {
  const sections = readJaasFile(bytes, new Map([['secret', 'a"b']]));
  expect([...sections].map(([name, modules]) => [name, ...modules.map((module) => module.text)])).toEqual([
    ['KafkaServer', 'a.b.PlainLoginModule required user_jörg="p//w;}" user_b="say \\"x\\"" user_c="word";'],
    ['KafkaClient', 'a.ScramLoginModule Required password="a\\"b";'],
  ]);
});

test.each([
  ['A {\n M required p="secret"\n};', "line 3: expected an option, or ';'"],
  ['A {\n M required p=“secret”;\n};', 'line 2 has an unexpected character'],
  ['A { M required p="secret";', 'the end of the file'],
])('the error for %j names the place and not the password', (file, message) => {
  expect(() => readJaasFile(Buffer.from(file))).toThrow(message);
  expect(() => readJaasFile(Buffer.from(file))).not.toThrow('secret');
});

test('any input is read or rejected with a ConfigError', () => {
  const part = fc.constantFrom('A', ' ', '{', '}', ';', '=', '"', "'", '\\', '/*', '*/', '//', '\n', 'M required ');
  const check = (file: string): void => {
    try {
      readJaasFile(Buffer.from(file));
    } catch (error) {
      expect(error).toBeInstanceOf(ConfigError);
    }
  };
  fc.assert(fc.property(fc.string({ unit: part, maxLength: 30 }), check), { seed: 1, numRuns: 300 });
});

test.each(['=/a b/j', '==/a b/j', '=file:///a b/j'])('KAFKA_OPTS names the file with %s', (rest) => {
  const environment = { KAFKA_OPTS: `-Xss1m "-Djava.security.auth.login.config${rest}"` };
  expect(jaasFileOf({ environment, readFile: () => new Uint8Array() })?.path).toBe('/a b/j');
});

test('one line reports the heap limit and the options for Java, without their values', () => {
  const environment = {
    KAFKA_HEAP_OPTS: '-Xmx400m -Xms400m',
    NARU_HEAP_OPTION: '-Xmx400m',
    NODE_OPTIONS: '--max-old-space-size=400',
    KAFKA_OPTS: '-Djava.security.auth.login.config=j -Dpassword=secret -javaagent:a.jar=secret',
    JMX_PORT: '9999',
  };
  expect(remarksOnJava(environment, { readsJaas: true })).toEqual([
    'KAFKA_HEAP_OPTS limits the JavaScript heap to 400 MiB; without effect: JMX_PORT, -Xms400m in KAFKA_HEAP_OPTS, -Dpassword -javaagent in KAFKA_OPTS (there is no Java virtual machine)',
  ]);
  expect(remarksOnJava({}, { readsJaas: true })).toEqual([]);
});

test.each([
  ['ssl.truststore.location=C:\\certs\\trust.jks', ['Windows path']],
  ['sasl.jaas.config=M required \\ \n', ['is not continued']],
  ['log.dirs=C:\\\\data\nkey.separator=\\ \nlog.dir=a\\ b', []],
])('backslashes in the properties %j cause the remarks %j', (file, remarks) => {
  expect(readProperties(file).remarks).toEqual(remarks.map((part) => expect.stringContaining(part)));
});
