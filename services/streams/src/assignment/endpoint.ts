/** The address at which an instance serves queries. An IPv6 address keeps its brackets. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** Returns undefined unless the text is `host:port`. */
export function parseEndpoint(text: string): Endpoint | undefined {
  const [, host, port] = /^([\w.-]{1,253}|\[[\da-fA-F:.]{2,45}\]):([1-9]\d{0,4})$/.exec(text) ?? [];
  return host === undefined || Number(port) > 65_535 ? undefined : { host, port: Number(port) };
}

export function endpointText({ host, port }: Endpoint): string {
  return `${host}:${port}`;
}
