import type { Runtime } from '@naru/runtime';
import { SimulatedSpace } from '@naru/runtime/simulated';

/** How the nodes of a cluster are distributed over its hosts. Coordinator N runs on host N. */
export interface Layout {
  readonly brokers: number;
  readonly hostOfBroker: (id: number) => number;
  /** `broker.rack` names the host. */
  readonly hasRacks?: true;
}

/** The installations that the manual describes. */
export const layouts = {
  /** `naru server` on each of three hosts. A fault of the host stands for a fault of that process. */
  server: { brokers: 3, hostOfBroker: (id) => id },
  /** The Ansible playbook on three large hosts. */
  playbook: { brokers: 6, hostOfBroker: (id) => ((id - 1) % 3) + 1, hasRacks: true },
  /** An installation by hand, with consecutive broker ids on each host. */
  manual: { brokers: 6, hostOfBroker: (id) => Math.ceil(id / 2) },
  /** One large host has most of the brokers. */
  uneven: { brokers: 5, hostOfBroker: (id) => Math.max(1, id - 2) },
} as const satisfies Record<string, Layout>;

export type LayoutName = keyof typeof layouts;
export const layoutNames = Object.keys(layouts) as readonly LayoutName[];

/** The number of the host of a node such as `b4` or `c1`. */
export function hostOfNode(layout: Layout, node: string): number {
  const id = Number(node.slice(1));
  return node.startsWith('b') ? layout.hostOfBroker(id) : id;
}

/** The nodes of a host share a kernel. No layout sets `host.id`, so that its default is tested. */
export function onHost(layout: Layout, node: string, runtime: Runtime): Runtime {
  return { ...runtime, machineId: `host-${hostOfNode(layout, node)}` };
}

export function rackSetting(layout: Layout, node: string): Readonly<Record<string, string>> {
  return layout.hasRacks ? { 'broker.rack': `host-${hostOfNode(layout, node)}` } : {};
}

/** The file system of each host, which all its nodes share. */
export class HostSpaces {
  readonly #layout: Layout;
  readonly #spaces = new Map<number, SimulatedSpace>();

  constructor(layout: Layout) {
    this.#layout = layout;
  }

  of(node: string): SimulatedSpace {
    const host = hostOfNode(this.#layout, node);
    const space = this.#spaces.get(host) ?? new SimulatedSpace(2 ** 30);
    this.#spaces.set(host, space);
    return space;
  }
}
