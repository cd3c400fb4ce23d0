import { request } from 'node:https';

/** An object of the API, of which a test reads a few fields. */
export interface ApiObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly deletionTimestamp?: string;
  };
}

export interface ApiResponse<T> {
  readonly status: number;
  readonly body: T;
}

/** Calls a Kubernetes API server on this machine. */
export class ApiClient {
  readonly #port: number;
  readonly #token: string;

  constructor(port: number, token: string) {
    this.#port = port;
    this.#token = token;
  }

  async list<T extends ApiObject>(path: string): Promise<readonly T[]> {
    return (await this.call<{ readonly items: readonly T[] }>('GET', path)).body.items ?? [];
  }

  /** Also resolves if the server returns an error status. */
  call<T>(method: string, path: string, body?: object): Promise<ApiResponse<T>> {
    const type = method === 'PATCH' ? 'application/strategic-merge-patch+json' : 'application/json';
    const text = body === undefined ? '' : JSON.stringify(body);
    const options = {
      host: '127.0.0.1',
      port: this.#port,
      path,
      method,
      // The server generates a self-signed certificate for this run.
      rejectUnauthorized: false,
      headers: {
        authorization: `Bearer ${this.#token}`,
        'content-type': type,
        // Node does not add this header to a DELETE request, and without it the server ignores the body.
        'content-length': Buffer.byteLength(text),
      },
    };
    return new Promise((resolve, reject) => {
      const calling = request(options, async (response) => {
        const chunks: Uint8Array[] = [];
        for await (const chunk of response) chunks.push(chunk);
        const received = Buffer.concat(chunks).toString();
        const isJson = response.headers['content-type']?.startsWith('application/json') ?? false;
        resolve({ status: response.statusCode ?? 0, body: isJson ? JSON.parse(received) : received });
      });
      calling.on('error', reject);
      calling.end(text);
    });
  }
}
