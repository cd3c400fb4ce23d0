import { waitUntil } from '../harness/wait.ts';
import type { Results } from './part.ts';

/** Two deployed workers and a registry. */
export interface DeployedServices {
  /** Runs a curl that reaches the hosts and trusts their CA. */
  curl(argv: readonly string[]): Promise<{ readonly stdout: string; readonly stderr: string }>;
  readonly workers: readonly [string, string];
  readonly registry: string;
  /** The host of one instance of the registry, if `registry` leads only to the port of the REST API. */
  readonly registryInstance?: string;
  /** Returns the password of the REST API's user admin. */
  passwordOf(service: 'connect' | 'schema-registry'): string;
  readonly broker: string;
  /** The password of the cluster's user schema-registry, which no file of users lists. */
  readonly registryPassword: string;
  readonly metricsToken: string;
  /** A source connector that writes at least one record. */
  readonly source: Readonly<Record<string, string>>;
  readonly sinkFile: string;
}

/** Uses the services, which shows that their certificates, passwords and ACLs fit together. */
export async function checkRestApis(results: Results, deployed: DeployedServices): Promise<void> {
  const send = async (url: string, ...argv: string[]): Promise<string> => {
    const { stdout, stderr } = await deployed.curl([
      '-sS',
      '--noproxy',
      '*',
      '-m',
      '50',
      '-w',
      ' %{http_code}',
      url,
      ...argv,
    ]);
    return stdout + stderr;
  };
  const check = (what: string, response: string, expected: RegExp) =>
    results.check(what, expected.test(response), response);
  const json = (body: object) => ['-H', 'content-type: application/json', '-d', JSON.stringify(body)];
  const [first = '', second = ''] = deployed.workers.map((host) => `https://${host}:8083/connectors`);
  const versions = `https://${deployed.registry}:8081/subjects/lines-value/versions`;
  for (const url of [first, versions]) check(`${url} needs a password`, await send(url), / 401$/);
  const schema = [`-uadmin:${deployed.passwordOf('schema-registry')}`, ...json({ schema: '"string"' })];
  check('the registry stores a schema', await send(versions, ...schema), /"id":1\b.* 200$/);

  // One of the two workers is not the leader, and forwards its request.
  const user = `-uadmin:${deployed.passwordOf('connect')}`;
  const source = { name: 'in', config: { ...deployed.source, topic: 'lines' } };
  const sink = {
    name: 'out',
    config: { 'connector.class': 'FileStreamSink', topics: 'lines', file: deployed.sinkFile },
  };
  check('one worker accepts a source', await send(first, user, ...json(source)), / 201$/);
  check('the other worker accepts a sink', await send(second, user, ...json(sink)), / 201$/);
  const hasRead = await waitUntil(
    async () => (await send(`${first}/out/topics`, user)).includes('lines'),
    120_000,
    500,
  );
  results.check('records pass from the source to the sink', hasRead, await send(`${first}?expand=status`, user));
  await checkAccess(results, deployed, send);
}

type Send = (url: string, ...argv: string[]) => Promise<string>;

async function checkAccess(results: Results, deployed: DeployedServices, send: Send): Promise<void> {
  const check = (what: string, response: string, expected: RegExp) =>
    results.check(what, expected.test(response), response);
  const first = `https://${deployed.workers[0]}:8083/connectors`;
  const { registryInstance = deployed.registry } = deployed;
  const restricted = `-uschema-registry:${deployed.registryPassword}`;
  const subjects = `https://${deployed.registry}:8081/subjects`;
  check(
    "the registry accepts a user of the cluster, and hides others' subjects",
    await send(subjects, restricted),
    /^\[\]\s* 200$/,
  );
  check(
    'a worker accepts that user, who may not delete a connector',
    await send(`${first}/in`, restricted, '-XDELETE'),
    / 403$/,
  );
  for (const url of [`http://${deployed.workers[0]}:9406/connectors`, `http://${registryInstance}:9407/subjects`]) {
    check(`${url} is not served`, await send(url, restricted), / 404$/);
  }
  const ports = [
    `${deployed.broker}:9404`,
    `${registryInstance}:9407`,
    ...deployed.workers.map((host) => `${host}:9406`),
  ];
  const scrape = (...argv: string[]) => Promise.all(ports.map((port) => send(`http://${port}/metrics`, ...argv)));
  const namesIn = (pages: string[]): string =>
    [
      pages.every((page) => page.endsWith(' 200')),
      ...['topic="lines"', 'connector="out"'].map((name) => pages.join().includes(name)),
    ].join();
  check('anonymous metrics name no topic or connector', namesIn(await scrape()), /^true,false,false$/);
  check(
    'with the token, they name both',
    namesIn(await scrape('--oauth2-bearer', deployed.metricsToken)),
    /^true,true,true$/,
  );
  check('the timeline needs a user', await send(`http://${deployed.broker}:9404/v1/timeline`), / 40[13]$/);
}
