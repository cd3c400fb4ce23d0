import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Store } from '../store.ts';
import { reload } from '../use-api.ts';
import { Field, useSubmit } from './form.tsx';
import { Icon } from './icon.tsx';
import type { Children } from './layout.tsx';
import { Notice } from './status.tsx';
import { Text, visibleText } from './text.tsx';

/** The shell renders the open dialog, so that a refresh of the view below it cannot discard the user's input. */
export const dialog = new Store<VNode | null>(null);
export const toast = new Store<{ readonly text: string; readonly tone: 'good' | 'error' } | null>(null);

export const notify = (text: string, tone: 'good' | 'error' = 'good'): void => toast.set({ text, tone });

export function Dialog({ title, children }: Children & { readonly title: string }): VNode {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    element.current?.showModal();
    element.current?.querySelector<HTMLElement>('input:not([hidden]), select, textarea')?.focus();
    return () =>
      queueMicrotask(() =>
        (opener?.isConnected ? opener : document.querySelector('main'))?.focus({ preventScroll: true }),
      );
  }, []);
  const close = (): void => dialog.set(null);
  return (
    <dialog ref={element} aria-label={title} onCancel={close} onClose={close}>
      <h2>
        <Text value={title} />
      </h2>
      {children}
      <button type="button" class="plain close" aria-label="Close" onClick={close}>
        <Icon name="close" />
      </button>
    </dialog>
  );
}

interface ActionFormProps extends Children {
  /** The label of the button. */
  readonly submit: string;
  /** The text that the user must type before a destructive action. */
  readonly confirmation?: string | null;
  readonly isDisabled?: boolean;
  /** A returned message is announced, closes the dialog and reloads the view. An error is shown in the form. */
  readonly run: (form: FormData) => Promise<string | undefined>;
  readonly onBack?: (() => void) | undefined;
}

/** The form of a dialog. */
export function ActionForm({ submit, confirmation = null, isDisabled, run, onBack, children }: ActionFormProps): VNode {
  const [typed, setTyped] = useState('');
  const { isBusy, error, onSubmit } = useSubmit(async (form) => {
    const own = dialog.value;
    const message = await run(form).catch((failure: Error) => {
      // The user has closed the dialog during the request, and must still learn of the failure.
      if (dialog.value !== own) notify(failure.message, 'error');
      throw failure;
    });
    if (message === undefined) return;
    if (dialog.value === own) dialog.set(null);
    notify(message);
    reload();
  });
  return (
    <form class="stack" autocomplete="off" onSubmit={onSubmit}>
      {children}
      {confirmation !== null && (
        <Field
          label={
            <>
              Type{' '}
              <code>
                <Text value={confirmation} />
              </code>{' '}
              to confirm
            </>
          }
        >
          <input autocapitalize="off" spellcheck={false} onInput={(event) => setTyped(event.currentTarget.value)} />
        </Field>
      )}
      {error !== undefined && <Notice tone="error">{error}</Notice>}
      <footer>
        <button type="button" onClick={onBack ?? (() => dialog.set(null))}>
          {onBack ? 'Back' : 'Cancel'}
        </button>
        <button
          type="submit"
          class={confirmation === null ? 'primary' : 'primary danger'}
          aria-busy={isBusy}
          disabled={isDisabled || (confirmation !== null && typed !== visibleText(confirmation))}
        >
          {submit}
        </button>
      </footer>
    </form>
  );
}

export interface DialogButtonProps extends Children {
  readonly title: string;
  /** The text of the button, if it is shorter than the title. */
  readonly label?: string;
  readonly look?: 'primary' | 'danger';
}

/** A button that opens its children in a dialog. */
export function DialogButton({ title, label = title, look, children }: DialogButtonProps): VNode {
  const open = (): void => dialog.set(<Dialog title={title}>{children}</Dialog>);
  return (
    <button type="button" class={look} aria-label={title} aria-haspopup="dialog" onClick={open}>
      {label}
    </button>
  );
}
