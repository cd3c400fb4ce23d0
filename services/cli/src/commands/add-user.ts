import { readFileSync } from 'node:fs';
import { readProperties } from '@naru/config';
import { type Command, CommandError } from '../command.ts';
import { hostSources } from '../config-providers.ts';
import { keyValues, parseFlags, UsageError } from '../flags.ts';
import { addedUser } from '../scram-text.ts';

const flags = {
  config: {
    kind: 'value',
    value: 'file',
    required: true,
    doc: 'Properties file of a broker, which names the coordinators',
  },
  override: { kind: 'words', value: 'key=value', doc: 'Settings that override the file' },
  'add-scram': {
    kind: 'list',
    value: 'SCRAM-SHA-256=[name=alice,password=…]',
    doc: 'The user, with SCRAM-SHA-256 or SCRAM-SHA-512; without a password, it is read from standard input',
  },
} as const;

export const command: Command<typeof flags> = {
  name: 'add-user',
  summary: 'Adds a user, such as the first user, without a running broker. The coordinators must be running.',
  usage: "naru add-user --config FILE --add-scram 'SCRAM-SHA-256=[name=alice,password=…]'",
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const users = values['add-scram'].map(addedUser);
    if (users.length === 0) throw new UsageError(`missing required flag --add-scram`);
    const [{ addUser, readBrokerConfig }, { createNodeRuntime }] = await Promise.all([
      import('@naru/broker'),
      import('@naru/runtime/node'),
    ]);
    // This command opens no port, and must also work with the file of a running broker of release 0.9.1.
    const file = { 'network.trusted': 'true', ...readProperties(readFileSync(values.config)).values };
    const config = readBrokerConfig({ file, overrides: keyValues('override', values.override) }, hostSources);
    for (const user of users) {
      await addUser(createNodeRuntime(), config, user).catch((error: Error) => {
        throw new CommandError(`could not add user ${user.name}: ${error.message}`, { cause: error });
      });
      process.stdout.write(`Added user ${user.name} with ${user.mechanism}.\n`);
    }
    return 0;
  },
};
