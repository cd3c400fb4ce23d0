import type { VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import type { SessionState } from '../../api-types.ts';
import { post, session } from '../api.ts';
import { useStore } from '../store.ts';
import { Field, Icon, Notice, useSubmit } from '../ui/index.ts';
import { reload } from '../use-api.ts';

/** Replaces any view until the user has signed in. The URL is kept, so a link leads to its target afterwards. */
export function SignIn(): VNode {
  const { methods = [], hasEnded } = useStore(session) ?? {};
  const [method, setMethod] = useState(methods[0]);
  const other = methods.find((each) => each !== method);
  const { isBusy, error, onSubmit } = useSubmit(async (form) => {
    session.set(await post<SessionState>('session', Object.fromEntries(form)));
    // This discards a pending description of the previous session.
    reload();
  });
  useLayoutEffect(() => {
    document.title = 'Sign in – Naru';
    document.querySelector('input')?.focus();
  }, [method]);
  return (
    <main class="entrance">
      <p class="brand">
        <Icon name="logo" />
        Naru
      </p>
      <form key={method} class="card stack" method="post" onSubmit={onSubmit}>
        <h1>Sign in</h1>
        <p class="muted">Use your credentials for this cluster. The console acts with your permissions.</p>
        {hasEnded && <Notice tone="info">Your session has ended. Sign in to continue.</Notice>}
        {method === 'token' ? (
          <Field label="Token">
            <input name="token" type="password" autocomplete="off" required />
          </Field>
        ) : (
          <>
            <Field label="User">
              <input name="user" autocomplete="username" autocapitalize="off" spellcheck={false} required />
            </Field>
            <Field label="Password">
              <input name="password" type="password" autocomplete="current-password" required />
            </Field>
          </>
        )}
        {error !== undefined && <Notice tone="error">{error}</Notice>}
        <button type="submit" class="primary" aria-busy={isBusy}>
          Sign in
        </button>
        {other && (
          <button type="button" class="plain" onClick={() => setMethod(other)}>
            Use a {other}
          </button>
        )}
      </form>
    </main>
  );
}
