import assert from 'node:assert';
import { parseClusterFile } from '../../../services/cli/src/apply/cluster-file.ts';
import { type FuzzTarget, textSeeds } from '../target.ts';

/** The files of `naru apply`. Every rejection is a mistake on a line of the file. */
export const target: FuzzTarget = {
  isLocal: true,
  bytesMax: 2_000,
  seeds: textSeeds(
    'x-a: &a {partitions: 2}\ntopics:\n  - name: a\n    <<: *a\n    configs:\n      cleanup.policy: [compact]\n',
    'users:\n- {name: a, passwordEnv: A, iterations: 4096}\n---\nquotas:\n- ip: null\n  connection_creation_rate: 1\n',
    '{"acls": [{"principal": "User:a", "topic": "*", "operations": ["Read"], "host": "::1/64"}]}',
  ),
  check: (input) => {
    const text = input.toString();
    const { mistakes } = parseClusterFile(text, () => 'secret');
    const lines = text.split(/\r\n?|\n/).length;
    for (const { line, message } of mistakes)
      assert(line >= 1 && line <= lines && message !== '', `${line}: ${message}`);
    return mistakes.length === 0;
  },
};
