/**
 * The Node of the archives. It may be newer than the locked one, which must also exist for macOS in the npm registry.
 * An upgrade must not give a host older root certificates or an older OpenSSL, so this version never decreases.
 */
export const runtimeVersion = '24.24.0';

/** The processor architectures for which a release has native modules. */
export const processors = ['x64', 'arm64'] as const;
export type Processor = (typeof processors)[number];

/** The name of an archive and the platforms that it supports. */
export interface Target {
  readonly name: string;
  readonly processors: readonly Processor[];
  /** Whether the archive includes Node. */
  readonly hasRuntime: boolean;
}

export const targets: readonly Target[] = [
  { name: 'linux', processors, hasRuntime: false },
  ...processors.map((processor) => ({ name: `linux-${processor}`, processors: [processor], hasRuntime: true })),
];
