import { isIP } from 'node:net';
import { CommandError } from '../command.ts';

/** A certificate with the subject `CN=name`, for the given host names and IP addresses. */
export interface CertificateRequest {
  readonly name: string;
  readonly hosts: readonly string[];
}

/** Parses `NAME[=HOST[,HOST...]]`. */
export function parseRequest(argument: string): CertificateRequest {
  const [name = '', ...rest] = argument.split('=');
  if (!/^[A-Za-z0-9][\w.-]{0,63}$/.test(name) || name === 'ca') {
    throw new CommandError(
      `'${name}' cannot be the name of a certificate. Use up to 64 letters, digits, '.', '_' and '-', and not 'ca'`,
    );
  }
  const hosts = rest.length === 0 ? [] : rest.join('=').split(',');
  if (hosts.includes(''))
    throw new CommandError(`'${argument}' lacks a host. Write NAME=HOST,HOST with the names and addresses of the node`);
  const invalid = hosts.find((host) => !isHost(host));
  if (invalid === undefined) return { name, hosts };
  throw new CommandError(
    `'${invalid}' in '${argument}' is neither a host name nor an address. Write it without protocol and port`,
  );
}

export function isHost(host: string): boolean {
  // An IPv6 address is accepted only in hexadecimal form, without a zone.
  if (isIP(host) !== 0) return isIP(host) === 4 || !/[.%]/.test(host);
  const labels = host.replace(/^\*\./, '').split('.');
  return host.length <= 253 && labels.every((label) => /^\w([\w-]*\w)?$/.test(label)) && !/^[\d.]+$/.test(host);
}
