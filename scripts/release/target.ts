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
