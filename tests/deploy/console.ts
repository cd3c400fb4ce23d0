import type { Results } from './part.ts';

/** Runs a curl that reaches the hosts and trusts their CA. */
export type Curl = (argv: readonly string[]) => Promise<{ readonly stdout: string; readonly stderr: string }>;

/** Signs in to the console of a secured broker, as a browser does. The cluster must have Connect and a registry. */
export async function checkConsole(results: Results, curl: Curl, host: string, password: string): Promise<void> {
  const origin = `https://${host}:9404`;
  const check = async (what: string, expected: RegExp, path: string, ...argv: string[]): Promise<string> => {
    const { stdout, stderr } = await curl(['-sSi', '--noproxy', '*', '-m', '50', `${origin}/console${path}`, ...argv]);
    results.check(`the console ${what}`, expected.test(stdout), `${stderr}${stdout}`);
    return stdout;
  };
  const signIn = (secret: string): string[] => [
    '-H',
    `origin: ${origin}`,
    '--json',
    JSON.stringify({ user: 'admin', password: secret }),
  ];
  await check('serves its page over HTTPS', /<script/, '', '--location');
  await check('shows nothing before the sign-in', /^\S+ 401/, '/api/overview');
  const response = await check('accepts the password of admin', /"User:admin"/, '/api/session', ...signIn(password));
  const cookie = ['-H', `cookie: ${/^set-cookie: ([^;]+)/im.exec(response)?.[1]}`];
  await check('shows the cluster', /^\S+ 200/, '/api/overview', ...cookie);
  await check('reaches Connect', /FileStreamSink/, '/api/connector-plugins', ...cookie);
  await check('reaches the schema registry', /^\S+ 200.*\r\n\[/s, '/api/subjects', ...cookie);
  await check('rejects a wrong password', /^\S+ 401/, '/api/session', ...signIn('wrong'));
}
