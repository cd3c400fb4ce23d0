import { expect, test } from 'vitest';
import { command } from '../commands/transactions.ts';

const partition = ['--topic', 't', '--partition', '0'];

test.each([
  [[], 'a command is missing'],
  [['lst'], "did you mean 'list'?"],
  [['list', '--topic', 't'], 'list takes no --topic'],
  [['list', '--duration-filter', '1m'], '--duration-filter must be a whole number'],
  [['describe'], 'missing required flag --transactional-id'],
  [['describe-producers', '--topic', 't'], 'missing required flag --partition'],
  [['find-hanging'], 'needs --topic or --broker-id'],
  [['find-hanging', '--broker-id', '1', '--partition', '0'], '--partition needs --topic'],
  [['abort', ...partition], 'name the transaction by --start-offset'],
  [['abort', ...partition, '--producer-id', '7'], 'missing required flag --producer-epoch'],
  [['forceTerminateTransaction', '--transactionalId', ''], 'missing required flag --transactionalId'],
])('%j is rejected before any request is sent', async (argv, reason) => {
  await expect(command.run(argv)).rejects.toThrow(reason);
});
