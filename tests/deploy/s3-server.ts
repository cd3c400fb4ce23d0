import { join } from 'node:path';
import { installMoto } from './aws/account.ts';

const port = 5000;
export const accessKey = { id: 'testing', secret: 'not-for-the-terminal' };

export interface S3Server {
  readonly command: readonly string[];
  /** A command that waits for the server and creates the bucket. */
  readonly createBucket: readonly string[];
  readonly backupUrl: string;
}

/** Describes moto's S3 server at an address in the network namespaces of a test. It accepts any credentials. */
export async function s3ServerAt(host: string): Promise<S3Server> {
  const endpoint = `http://${host}:${port}`;
  const patiently = ['--retry', '120', '--retry-delay', '1', '--retry-connrefused'];
  return {
    command: [join(await installMoto(), '..', 'moto_server'), '--host', host, '--port', String(port)],
    createBucket: ['curl', '-sSf', '--noproxy', '*', ...patiently, '-X', 'PUT', `${endpoint}/saved`],
    backupUrl: `s3://saved/naru?region=us-east-1&endpoint=${endpoint}`,
  };
}
