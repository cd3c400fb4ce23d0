import type { VNode } from 'preact';
import { useEffect, useErrorBoundary, useLayoutEffect } from 'preact/hooks';
import type { SessionState } from '../../api-types.ts';
import { session } from '../api.ts';
import { usePath, useQuery } from '../router.ts';
import { useStore } from '../store.ts';
import { Card, dialog, Empty, Loaded, Notice, Page, toast } from '../ui/index.ts';
import { useApi, useMay } from '../use-api.ts';
import { type Destination, destinations } from './destinations.ts';
import { Sidebar } from './sidebar.tsx';
import { SignIn } from './sign-in.tsx';

export function App(): VNode {
  const state = useStore(session);
  // The user's permissions can change, and another tab can sign in or out.
  const latest = useApi<SessionState>('session');
  useLayoutEffect(() => {
    if (latest.data === undefined) return;
    const hasEnded = latest.data.user === null && Boolean(session.value?.user ?? session.value?.hasEnded);
    const next = { ...latest.data, hasEnded };
    if (JSON.stringify(next) !== JSON.stringify(session.value)) session.set(next);
  }, [latest.data]);
  if (state === undefined)
    return (
      <main class="entrance">
        <Loaded from={latest}>{() => null}</Loaded>
      </main>
    );
  return state.user === null ? <SignIn /> : <Shell key={state.user.principal} />;
}

function Shell(): VNode {
  const [section = '', item] = usePath();
  const { id, name, subject } = useQuery();
  const may = useMay();
  const current = (section === '' && !may('describe') ? 'topics' : section) as keyof typeof destinations;
  const key = JSON.stringify([current, item, id, name, subject]);
  useLayoutEffect(() => () => dialog.set(null), [key]);
  return (
    <div class="shell">
      <a class="skip" href="#content">
        Skip to the content
      </a>
      <Sidebar current={current} />
      <main id="content" tabIndex={-1}>
        <Content key={key} {...destinations[current]} />
      </main>
      <Overlays />
    </div>
  );
}

function Content({ title, View, needs }: Destination): VNode {
  const [error] = useErrorBoundary((failure) => reportError(failure));
  const may = useMay();
  if (error)
    return (
      <Page title={title}>
        <Notice tone="error">{`This view failed; reload the page. ${error}`}</Notice>
      </Page>
    );
  if (needs === undefined || may(needs)) return <View />;
  return (
    <Page title={title}>
      <Card>
        <Empty>
          This page requires the permission <code>{needs}</code> on the cluster.
        </Empty>
      </Card>
    </Page>
  );
}

function Overlays(): VNode {
  const message = useStore(toast);
  useEffect(() => {
    const timer = setTimeout(() => toast.set(null), message?.tone === 'error' ? 30_000 : 8_000);
    return () => clearTimeout(timer);
  }, [message]);
  useLayoutEffect(() => () => toast.set(null), []);
  return (
    <>
      {useStore(dialog)}
      <div class="toast" role="status">
        {message && <Notice tone={message.tone}>{message.text}</Notice>}
      </div>
    </>
  );
}
