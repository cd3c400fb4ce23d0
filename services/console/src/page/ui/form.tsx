import { type ComponentChildren, cloneElement, type VNode } from 'preact';
import { useId, useState } from 'preact/hooks';
import { setQuery, useQuery } from '../router.ts';
import { Icon } from './icon.tsx';

interface FieldProps {
  readonly label: ComponentChildren;
  readonly hint?: ComponentChildren;
  /** One input, select or textarea. */
  readonly children: VNode;
}

export function Field({ label, hint, children }: FieldProps): VNode {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {cloneElement(children, { id, 'aria-describedby': hint ? `${id}-hint` : undefined })}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

/** The options of a select, as a list of values or as titles by value. */
export function Options({ of }: { readonly of: readonly string[] | Readonly<Record<string, string>> }): VNode {
  const entries = Array.isArray(of) ? of.map((value) => [value, value]) : Object.entries(of);
  return (
    <>
      {entries.map(([value, title]) => (
        <option key={value} value={value}>
          {title}
        </option>
      ))}
    </>
  );
}

/** Edits the `search` parameter of the URL. */
export function Search({ label }: { readonly label: string }): VNode {
  const { search = '' } = useQuery();
  return (
    <search>
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        value={search}
        onInput={(event) => setQuery({ search: event.currentTarget.value, from: '' })}
      />
    </search>
  );
}

/** Returns a test of whether one of the texts contains the `search` parameter of the URL. */
export function useMatch(): (...texts: (string | null | undefined)[]) => boolean {
  const search = useQuery().search?.toLowerCase() ?? '';
  return (...texts) => texts.some((text) => (text ?? '').toLowerCase().includes(search));
}

export interface Submission {
  readonly isBusy: boolean;
  readonly error: string | undefined;
  readonly onSubmit: (event: Event) => void;
}

/** Runs the action of a form, one submission at a time. */
export function useSubmit(action: (form: FormData) => Promise<void>): Submission {
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<string>();
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    if (isBusy) return;
    setBusy(true);
    setError(undefined);
    action(new FormData(event.currentTarget as HTMLFormElement))
      .catch((failure: Error) => setError(failure.message))
      .finally(() => setBusy(false));
  };
  return { isBusy, error, onSubmit };
}

export const textIn = (form: FormData, name: string): string => String(form.get(name) ?? '');

/** Every form accepts a user as `alice` or as `User:alice`. */
export const userIn = (form: FormData, name: string): string =>
  textIn(form, name)
    .replace(/^\s*User:/i, '')
    .trim();

/** Returns the named fields that are not empty, as numbers. */
export function numbersIn<Name extends string>(form: FormData, ...names: Name[]): Partial<Record<Name, number>> {
  const given = names.filter((name) => textIn(form, name) !== '');
  return Object.fromEntries(given.map((name) => [name, Number(form.get(name))])) as Partial<Record<Name, number>>;
}
