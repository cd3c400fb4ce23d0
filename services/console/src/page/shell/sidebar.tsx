import { Fragment, type VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import type { SessionState } from '../../api-types.ts';
import { post, session } from '../api.ts';
import { timeText } from '../format.ts';
import { address } from '../router.ts';
import { useStore } from '../store.ts';
import { preference, theme } from '../theme.ts';
import { DialogButton, dialog, Field, Icon, Name, notify, Options } from '../ui/index.ts';
import { freshness, reload } from '../use-api.ts';
import { useDestinations } from './destinations.ts';
import { Finder } from './finder.tsx';

const shortcuts = preference('shortcuts', 'on');

/** The navigation. In a narrow window, it is a bar with a menu. */
export function Sidebar({ current }: { readonly current: string }): VNode {
  const url = useStore(address);
  const [openedAt, setOpenedAt] = useState<URL>();
  const isOpen = openedAt === url;
  const links = useDestinations();
  useLayoutEffect(() => {
    document.addEventListener('keydown', onKey);
    return () => document.removeEventListener('keydown', onKey);
  }, []);
  return (
    <header class={isOpen ? 'sidebar open' : 'sidebar'}>
      <a class="brand" href="/console">
        <Icon name="logo" />
        Naru
      </a>
      <button type="button" class="find" onClick={() => dialog.set(<Finder />)}>
        <Icon name="search" />
        Go to<kbd>Ctrl K</kbd>
      </button>
      <button
        type="button"
        class="plain menu"
        aria-label="Menu"
        aria-expanded={isOpen}
        onClick={() => setOpenedAt(isOpen ? undefined : url)}
      >
        <Icon name={isOpen ? 'close' : 'menu'} />
      </button>
      <nav aria-label="Pages">
        {links.map(({ section, href, title, area, shortcut }, i) => (
          <Fragment key={href}>
            {area !== links[i - 1]?.area && <p>{area}</p>}
            <a href={href} aria-current={section === current ? 'page' : undefined} aria-keyshortcuts={shortcut}>
              <Icon name={section || 'cluster'} />
              {title}
            </a>
          </Fragment>
        ))}
      </nav>
      <Account />
    </header>
  );
}

function Account(): VNode {
  const state = useStore(session);
  const { timeMs = Date.now(), isStale } = useStore(freshness);
  const principal = state?.methods.length ? state.user?.principal : undefined;
  return (
    <div class="account">
      {principal && (
        <strong>
          <Name value={principal.replace(/^User:/, '')} />
        </strong>
      )}
      <small class={isStale ? 'freshness error' : 'freshness good'}>
        {isStale ? 'No response since' : 'Updated'} {timeText(timeMs)}
      </small>
      {!state?.isWritable && (
        <small>
          Read-only. To allow changes, set <code>console.write.enable</code>.
        </small>
      )}
      <div class="actions">
        <DialogButton title="Preferences">
          <Preferences />
        </DialogButton>
        {principal && (
          <button type="button" onClick={signOut}>
            Sign out
          </button>
        )}
      </div>
    </div>
  );
}

async function signOut(): Promise<void> {
  try {
    session.set(await post<SessionState>('session', {}, 'DELETE'));
    reload();
  } catch (error) {
    notify((error as Error).message, 'error');
  }
}

function Preferences(): VNode {
  return (
    <div class="stack">
      <Field label="Theme">
        <select value={useStore(theme)} onChange={(event) => theme.set(event.currentTarget.value)}>
          <Options of={{ system: 'Same as the system', light: 'Light', dark: 'Dark' }} />
        </select>
      </Field>
      <label class="check">
        <input
          type="checkbox"
          checked={useStore(shortcuts) === 'on'}
          onChange={(event) => shortcuts.set(event.currentTarget.checked ? 'on' : 'off')}
        />
        Single-key shortcuts
      </label>
      <p class="muted">
        <kbd>1</kbd> Cluster <kbd>2</kbd> Topics <kbd>3</kbd> Groups <kbd>4</kbd> Timeline <kbd>/</kbd> Search
      </p>
    </div>
  );
}

function onKey(event: KeyboardEvent): void {
  if (dialog.value !== null || event.altKey) return;
  const isCommand = event.ctrlKey || event.metaKey;
  const isTyping = event.target instanceof Element && event.target.matches('input, textarea, select');
  if (isCommand ? event.key !== 'k' : isTyping || shortcuts.value !== 'on') return;
  if (isCommand || event.key === '/') {
    event.preventDefault();
    const search = isCommand ? null : document.querySelector<HTMLInputElement>('input[type=search]');
    if (search === null) dialog.set(<Finder />);
    search?.focus();
    search?.select();
  }
  document.querySelector<HTMLElement>(`nav a[aria-keyshortcuts="${CSS.escape(event.key)}"]`)?.click();
}
