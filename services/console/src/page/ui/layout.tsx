import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { Name } from './text.tsx';

export interface Children {
  readonly children?: ComponentChildren;
}

interface PageProps extends Children {
  readonly title: string;
  /** The list to which the page belongs. */
  readonly parent?: readonly [title: string, href: string];
  /** Shown beside the title. */
  readonly status?: ComponentChildren;
  readonly actions?: ComponentChildren;
}

export function Page({ title, parent, status, actions, children }: PageProps): VNode {
  useLayoutEffect(() => {
    document.title = `${title} – Naru`;
  }, [title]);
  return (
    <>
      <header class="page-head">
        {parent && (
          <a class="parent" href={parent[1]}>
            {parent[0]}
          </a>
        )}
        <h1>
          <Name value={title} />
        </h1>
        {status}
        <div class="actions">{actions}</div>
      </header>
      {children}
    </>
  );
}

export function Card({
  title,
  actions,
  children,
}: Children & { readonly title?: string; readonly actions?: ComponentChildren }): VNode {
  return (
    <section class="card">
      {title !== undefined && (
        <header>
          <h2>{title}</h2>
          <div class="actions">{actions}</div>
        </header>
      )}
      {children}
    </section>
  );
}

/** A row of `Stat`. */
export function Stats({ children }: Children): VNode {
  return <dl class="stats">{children}</dl>;
}

export function Stat({
  label,
  note,
  children,
}: Children & { readonly label: string; readonly note?: ComponentChildren }): VNode {
  return (
    <div>
      <dt>{label}</dt>
      <dd>{children}</dd>
      {note && <dd class="note">{note}</dd>}
    </div>
  );
}

interface TabsProps {
  readonly tabs: readonly (readonly [title: string, href: string] | false)[];
  /** The address of the selected tab. */
  readonly current: string;
}

/** Each tab has its own URL, so tabs are links. */
export function Tabs({ tabs, current }: TabsProps): VNode {
  return (
    <nav class="tabs" aria-label="Sections">
      {tabs.map(
        (tab) =>
          tab && (
            <a key={tab[1]} href={tab[1]} aria-current={tab[1] === current ? 'page' : undefined}>
              {tab[0]}
            </a>
          ),
      )}
    </nav>
  );
}
