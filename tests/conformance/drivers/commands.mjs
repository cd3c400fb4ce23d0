// The protocol of all drivers: {servers, commands} as JSON on standard input, one result for each command on standard
// output.

/**
 * `open` returns an object with a function for each command. A result {unsupported: why} means that the client does not
 * have the feature. The command `connect` opens another client, whose `access` has the protocol and the credentials.
 */
export async function runCommands(open) {
  let input = '';
  for await (const chunk of process.stdin) input += chunk;
  const { servers, commands } = JSON.parse(input);
  let client = await open({ servers });
  const results = [];
  for (const command of commands) {
    try {
      if (command.do === 'connect') {
        await client.close();
        client = await open(command);
        results.push({ value: null });
        continue;
      }
      const value = await client[command.do](command);
      results.push(value?.unsupported === undefined ? { value: value ?? null } : value);
    } catch (error) {
      results.push({ error: [error.message, ...(error.errors ?? []).map((e) => e.message)].join(': ') });
    }
  }
  await client.close();
  process.stdout.write(JSON.stringify(results));
  process.exit(0);
}

export const patienceMs = 25_000;

export async function until(holds) {
  for (const end = Date.now() + patienceMs; !holds(); ) {
    if (Date.now() > end) throw new Error('the expected assignment was not reached');
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}
