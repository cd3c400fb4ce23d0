import assert from 'node:assert';
import { type JaasEntry, parseJaas } from '@naru/kafka-protocol';
import { type FuzzTarget, textSeeds } from '../target.ts';

/** `sasl.jaas.config`, as users write it. */
export const target: FuzzTarget = {
  isLocal: true,
  seeds: textSeeds(
    format({
      module: 'PlainLoginModule',
      options: new Map([
        ['username', 'alice'],
        ['password', 'a"\\\n b'],
      ]),
    }),
    "org.apache.kafka.common.security.scram.ScramLoginModule required\n username=alice password='x\\101\\n';",
  ),
  check: (input) => {
    const entry = parseJaas(input.toString());
    if (entry === undefined) return false;
    assert.deepStrictEqual(parseJaas(format(entry)), entry);
    return true;
  },
};

function format({ module, options }: JaasEntry): string {
  const parts = [...options].map(([name, value]) => ` ${name}="${quoted(value)}"`);
  return `${module} required${parts.join('')};`;
}

function quoted(value: string): string {
  return value.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n').replaceAll('\r', '\\r');
}
