import type { ComponentChildren, VNode } from 'preact';
import { timeText } from '../format.ts';
import type { Resource } from '../use-api.ts';
import { Icon } from './icon.tsx';
import type { Children } from './layout.tsx';
import { Text } from './text.tsx';

export type Tone = 'good' | 'warning' | 'error' | 'info' | 'neutral';

/** Shows a state as text. The colour carries no additional information. */
export function Badge({ tone = 'neutral', children }: Children & { readonly tone?: Tone }): VNode {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Notice({ tone, children }: Children & { readonly tone: Exclude<Tone, 'neutral'> }): VNode {
  return (
    <div class={`notice ${tone}`} role={tone === 'error' ? 'alert' : undefined}>
      <Icon name={tone} />
      <div>{typeof children === 'string' ? <Text value={children} /> : children}</div>
    </div>
  );
}

export function Empty({ children }: Children): VNode {
  return <p class="empty">{children}</p>;
}

export function Loading(): VNode {
  return (
    <p class="empty loading" role="status">
      Loading…
    </p>
  );
}

interface ProgressProps {
  readonly label: string;
  readonly value: number;
  readonly max: number;
  readonly tone?: Tone;
}

export function Progress({ label, value, max, tone = 'info' }: ProgressProps): VNode {
  return <progress class={tone} aria-label={label} value={String(value)} max={max || 1} />;
}

interface LoadedProps<Data> {
  readonly from: Resource<Data>;
  readonly children: (data: Data) => ComponentChildren;
}

/** Shows data, its absence while it loads, or the reason why it is missing or out of date. */
export function Loaded<Data>({ from: { data, error, timeMs }, children }: LoadedProps<Data>): VNode {
  const age = timeMs === undefined ? '' : ` (The state is as of ${timeText(timeMs)}.)`;
  return (
    <>
      {error && <Notice tone="error">{error.message + age}</Notice>}
      {data === undefined ? !error && <Loading /> : children(data)}
    </>
  );
}
