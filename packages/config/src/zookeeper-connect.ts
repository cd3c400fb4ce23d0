import { ConfigError } from './config-error.ts';

export interface ZooKeeperConnect {
  /** `host:port` of each server. */
  readonly servers: string[];
  /** A line that says that the chroot has no effect, if there is one. */
  readonly remarks: string[];
}

/** Parses ZooKeeper's connection string, `host[:port],host[:port][/chroot]`. Throws a `ConfigError`. */
export function parseZooKeeperConnect(text: string): ZooKeeperConnect {
  const entries = text.split(/[\s,]+/).filter((entry) => entry !== '');
  // People often repeat the chroot after every host.
  const parsed = (entries.length === 0 ? [''] : entries).map((entry) => {
    const [, host, port = '2181', chroot] = /^(\[[^\]]+\]|[^:/]*)(?::(\d{1,5}))?(\/.*)?$/.exec(entry) ?? [];
    if (entry === '' || host === undefined || Number(port) > 65_535) {
      throw new ConfigError(
        'zookeeper.connect',
        `'${entry}' is not the address of a coordinator: it must be host:port`,
      );
    }
    return { address: `${host || 'localhost'}:${port}`, chroot };
  });
  const chroot = parsed.find((entry) => (entry.chroot ?? '/') !== '/')?.chroot;
  return {
    servers: parsed.map(({ address }) => address),
    remarks:
      chroot === undefined ? [] : [`the chroot ${chroot} has no effect: the coordinators store only one cluster`],
  };
}
