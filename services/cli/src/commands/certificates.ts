import { CertificateDirectory } from '../certificates/directory.ts';
import { parseRequest } from '../certificates/request.ts';
import type { Command } from '../command.ts';
import { parseFlags, UsageError, wholeNumber } from '../flags.ts';

const flags = {
  days: {
    kind: 'value',
    value: 'days',
    default: '730',
    doc: 'Validity period of new certificates. A certificate is renewed in the last third of this period',
  },
  'dry-run': { kind: 'switch', doc: 'Check the files and list those that would be made, but write nothing' },
} as const;

export const command: Command<typeof flags> = {
  name: 'certificates',
  summary: `Creates a CA and issues a certificate for each NAME. When it runs again, the command creates missing files,
renews certificates that expire soon or lack a HOST, and changes nothing else.`,
  usage: `naru certificates [--days DAYS] [--dry-run] DIR NAME[=HOST[,HOST...]] ...

  DIR/ca.pem     The certificate of the CA, which all nodes and clients must trust
  DIR/ca.key     The private key of the CA. Keep it on this machine
  DIR/NAME.pem   A certificate and its private key, with the subject CN=NAME, for the names and addresses HOST

To use your own CA, put ca.pem and the NAME.pem files in DIR, without ca.key. The command then only checks the key,
the expiry date and the names of each certificate, and that the CA in ca.pem has signed it.

Example: naru certificates certificates broker-1=logs-1.example.com,10.0.0.1 broker-2=logs-2.example.com operator`,
  flags,
  run: async (argv) => {
    const { values, positional } = parseFlags(flags, argv, Number.POSITIVE_INFINITY);
    const [path, ...names] = positional;
    if (path?.startsWith('-')) throw new UsageError(`unknown flag ${path}`);
    if (!path || names.length === 0)
      throw new UsageError('specify a directory and at least one certificate as NAME=HOST');
    const days = wholeNumber('days', values.days, 1, 9999);
    await new CertificateDirectory(path.replace(/(?<=.)\/$/, ''), days).update(
      names.map(parseRequest),
      values['dry-run'],
    );
    return 0;
  },
};
