import type { VNode } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { ConnectorDraft, ConnectorField, ConnectorSettings } from '../../api/applications.ts';
import { plural } from '../format.ts';
import { Field, Name, Options, Text } from '../ui/index.ts';

interface FieldsProps {
  readonly fields: readonly ConnectorField[];
  readonly settings: ConnectorSettings;
  readonly original: ConnectorDraft;
  readonly showsErrors: boolean;
  /** Undefined restores the default. */
  onChange(name: string, value: string | undefined): void;
}

const main = 'Main settings';
/** The group of the plugin's own settings, which Connect lists after the common ones. */
const own = 'Connector';
const other = 'Other';
const undeclared = { group: other, doc: '', isRequired: false, defaultValue: null, choices: [], errors: [] };

/** Shows the settings that the connector needs or already has, followed by the plugin's groups of optional ones. */
export function SettingGroups(props: FieldsProps): VNode {
  const { fields, settings, original } = props;
  // A field must stay in its place while the user types.
  const [first] = useState(() =>
    fields.filter(({ isRequired, errors }) => isRequired || errors.length > 0).map(({ name }) => name),
  );
  const added = useRef(new Set<string>()).current;
  const declared = new Set(fields.map(({ name }) => name));
  for (const name of Object.keys(settings)) if (!declared.has(name)) added.add(name);
  const extra = [...added]
    .filter((name) => !declared.has(name))
    .map((name) => ({ ...undeclared, name, isSecret: /password|secret|token/i.test(name) }));
  const groups = new Map<string, ConnectorField[]>([
    [main, []],
    [own, []],
  ]);
  for (const field of [...fields, ...extra]) {
    if (field.name === 'connector.class' && field.errors.length === 0) continue;
    const title = first.includes(field.name) || Object.hasOwn(original.settings, field.name) ? main : field.group;
    groups.set(title, [...(groups.get(title) ?? []), field]);
  }
  return (
    <>
      {Array.from(groups, ([title, members]) => (
        <SettingGroup key={title} {...props} title={title} fields={members} />
      ))}
    </>
  );
}

function SettingGroup({ title, ...props }: FieldsProps & { readonly title: string }): VNode | null {
  const { fields, showsErrors } = props;
  const isOpen = useRef([main, own, other].includes(title));
  isOpen.current ||= showsErrors && fields.some(({ errors }) => errors.length > 0);
  if (fields.length === 0) return null;
  return (
    <details class="card" open={isOpen.current}>
      <summary>
        <Text value={title} /> <small>{plural(fields.length, 'setting')}</small>
      </summary>
      <div>
        {fields.map((field) => (
          <SettingInput key={field.name} {...props} field={field} />
        ))}
      </div>
    </details>
  );
}

function SettingInput({
  field,
  settings,
  original,
  showsErrors,
  onChange,
}: FieldsProps & { readonly field: ConnectorField }): VNode {
  const { name, doc, isRequired, isSecret, defaultValue, choices } = field;
  const value = settings[name] ?? '';
  const error = showsErrors ? field.errors.join(' ') : '';
  const common = {
    value,
    'aria-required': isRequired,
    'aria-invalid': error !== '',
    onInput: (event: Event) => onChange(name, (event.target as HTMLInputElement).value || undefined),
  };
  const text = {
    ...common,
    spellcheck: false,
    autocomplete: 'off',
    placeholder: defaultValue ?? (isRequired ? 'Required' : ''),
  };
  const hasLines =
    /query$|\.(keystore\.key|certificates|certificate\.chain)$/.test(name) || original.settings[name]?.includes('\n');
  const hint = (
    <>
      {error && (
        <strong>
          <Text value={error} />
        </strong>
      )}
      <Text value={doc.replaceAll('`', '')} />
    </>
  );
  return (
    <Field label={<Name value={name} />} hint={hint}>
      {choices.length > 0 ? (
        <select {...common}>
          <option value="">{defaultValue ? `Default (${defaultValue})` : 'Not set'}</option>
          <Options of={[...new Set([...choices, value])].filter(Boolean)} />
        </select>
      ) : hasLines ? (
        <textarea {...text} rows={3} />
      ) : isSecret ? (
        <input
          {...text}
          type="password"
          autocomplete="new-password"
          onFocus={(event) => event.currentTarget.select()}
        />
      ) : (
        <input {...text} readOnly={name === 'name' && original.revision !== undefined} />
      )}
    </Field>
  );
}

/** Plugins accept settings that they do not declare, such as those that begin with `consumer.override.`. */
export function AddSetting({ onAdd }: { onAdd(name: string): void }): VNode {
  const [name, setName] = useState('');
  const add = (event: Event): void => {
    event.preventDefault();
    if (name.trim() !== '') onAdd(name.trim());
    setName('');
  };
  return (
    <div class="input-row">
      <Field label="Another setting">
        <input
          value={name}
          placeholder="consumer.override.max.poll.records"
          onInput={(event) => setName(event.currentTarget.value)}
          onKeyDown={(event) => event.key === 'Enter' && add(event)}
        />
      </Field>
      <button type="button" onClick={add}>
        Add
      </button>
    </div>
  );
}
