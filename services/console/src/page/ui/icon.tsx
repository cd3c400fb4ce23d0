import type { VNode } from 'preact';

const ring = 'M10 2.5a7.5 7.5 0 1 0 .01 0z';

/** Strokes on a grid of 20 by 20. */
const paths = {
  logo: 'M4 5h12M4 10h7M4 15h12',
  cluster: 'M3 3h5.5v7H3zM11.5 3H17v4h-5.5zM3 13h5.5v4H3zM11.5 10H17v7h-5.5z',
  brokers: 'M3 3h14v6H3zM3 11h14v6H3zM6 6h.1M6 14h.1',
  rebalance: 'M3 6h13l-3-3M17 14H4l3 3',
  timeline: `${ring}M10 6v4l3 2`,
  topics: 'M10 3l7 3.5-7 3.5-7-3.5zM3 10l7 3.5 7-3.5M3 13.5l7 3.5 7-3.5',
  groups: 'M7.5 4a2.5 2.5 0 1 0 .01 0zM2.5 16c0-5.5 10-5.5 10 0M13 4c3 .5 3 4.5 0 5M15 12q2.5 1 2.5 4',
  scheduled: 'M3 4.5h14V17H3zM3 8.5h14M7 2.5v3M13 2.5v3',
  transactions: 'M6 3H3v14h3M14 3h3v14h-3M7 10l2 2 4-4',
  schemas: 'M7 3C3 3 7 10 3 10c4 0 0 7 4 7M13 3c4 0 0 7 4 7-4 0 0 7-4 7',
  flow: 'M2 8h4v4H2zM14 3h4v4h-4zM14 13h4v4h-4zM6 10h4M14 5h-4v10h4',
  streams: 'M2 7q4-5 8 0t8 0M2 13q4-5 8 0t8 0',
  connectors: 'M7 2v4M13 2v4M5 6h10v3a5 5 0 0 1-10 0zM10 14v4',
  acls: 'M10 2.5L16.5 5c0 6-1.5 10-6.5 12.5C5 15 3.5 11 3.5 5z',
  users: 'M10 3a3 3 0 1 0 .01 0zM4 17c0-6.5 12-6.5 12 0',
  quotas: 'M4 16a7.5 7.5 0 1 1 12 0zM10 12l3-4',
  search: 'M9 3a6 6 0 1 0 .01 0zM13.5 13.5L17 17',
  menu: 'M3 5h14M3 10h14M3 15h14',
  close: 'M5 5l10 10M15 5L5 15',
  good: `${ring}M7 10l2 2 4-4`,
  info: `${ring}M10 9.5v4M10 6.5v.1`,
  warning: 'M10 3l8 14H2zM10 8v4M10 14.5v.1',
  error: `${ring}M7.5 7.5l5 5M12.5 7.5l-5 5`,
} as const;

export function Icon({ name }: { readonly name: keyof typeof paths }): VNode {
  return (
    <svg class="icon" viewBox="0 0 20 20" aria-hidden="true">
      <path d={paths[name]} />
    </svg>
  );
}
