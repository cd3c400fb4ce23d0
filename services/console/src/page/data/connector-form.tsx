import type { VNode } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type {
  ConnectorDetail,
  ConnectorDraft,
  ConnectorField,
  ConnectorPlugin,
  ConnectorSettings,
} from '../../api/applications.ts';
import { post, queryOf } from '../api.ts';
import { navigate, useQuery } from '../router.ts';
import {
  ActionForm,
  Card,
  Dialog,
  dialog,
  Field,
  Loaded,
  Loading,
  Name,
  Notice,
  Page,
  Table,
  textIn,
  useSubmit,
} from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { AddSetting, SettingGroups } from './connector-fields.tsx';
import { connectorHref } from './parts.tsx';

/** Removes the package and the suffix from the name of a class. */
export const pluginTitle = (plugin: string): string => plugin.replace(/^[a-z\d.]+\.(?=[A-Z])|(?<=.)Connector$/g, '');

export function NewConnector(): VNode {
  const { plugin } = useQuery();
  const plugins = useApi<readonly ConnectorPlugin[]>(plugin ? null : 'connector-plugins', {}, 0);
  const choices = (title: string, all: readonly ConnectorPlugin[], type: string): VNode => (
    <Card title={title}>
      <div class="plugins">
        {all
          .filter((one) => one.type === type)
          .map((one) => (
            <a key={one.class} href={queryOf({ edit: true, plugin: one.class })}>
              <Name value={pluginTitle(one.class)} />
            </a>
          ))}
      </div>
    </Card>
  );
  return (
    <Page
      title={plugin ? `Create ${pluginTitle(plugin)} connector` : 'Create connector'}
      parent={['Connectors', '/console/connectors']}
    >
      {plugin ? (
        <ConnectorForm key={plugin} original={{ settings: { 'connector.class': plugin } }} />
      ) : (
        <Loaded from={plugins}>
          {(all) => [
            choices('Sources write to topics', all, 'source'),
            choices('Sinks read from topics', all, 'sink'),
            <OwnPlugin key="own" />,
          ]}
        </Loaded>
      )}
    </Page>
  );
}

/** Connect lists only its built-in plugins. */
function OwnPlugin(): VNode {
  const { onSubmit } = useSubmit(async (form) =>
    navigate(queryOf({ edit: true, plugin: textIn(form, 'plugin').trim() })),
  );
  return (
    <Card title="Your own connector">
      <form class="input-row" onSubmit={onSubmit}>
        <Field label="File or package">
          <input name="plugin" placeholder="./counter.ts" required />
        </Field>
        <button type="submit">Continue</button>
      </form>
    </Card>
  );
}

export function EditConnector({ name }: { readonly name: string }): VNode {
  const detail = useApi<ConnectorDetail>('connector', { name }, 0);
  return (
    <Page title="Edit connector" parent={[name, connectorHref(name)]}>
      <Loaded from={detail}>
        {({ settings, revision }) => <ConnectorForm key={revision} original={{ settings, revision }} />}
      </Loaded>
    </Page>
  );
}

/** These settings select plugins, which add their own settings to the form. */
const structural = /^(transforms|predicates)(\.[^.]+\.type)?$|\.converter$/;
const typingMs = 400;

function ConnectorForm({ original }: { readonly original: ConnectorDraft }): VNode {
  const [settings, setSettings] = useState(original.settings);
  const [fields, setFields] = useState<readonly ConnectorField[]>();
  const [problem, setProblem] = useState<string>();
  const [showsErrors, setShowsErrors] = useState(false);
  const requests = useRef(0);
  const validate = async (): Promise<readonly ConnectorField[]> => {
    const own = ++requests.current;
    setProblem(undefined);
    const found = await post<ConnectorField[]>('connector-form', { ...original, settings });
    if (own === requests.current) setFields(found);
    return found;
  };
  useLayoutEffect(() => {
    const timer = setTimeout(
      () => validate().catch((error: Error) => setProblem(error.message)),
      fields ? typingMs : 0,
    );
    return () => clearTimeout(timer);
  }, [JSON.stringify(Object.entries(settings).filter(([name]) => structural.test(name)))]);
  const {
    isBusy,
    error = problem,
    onSubmit,
  } = useSubmit(async () => {
    const found = await validate();
    const invalid = found.filter(({ errors }) => errors.length > 0).map(({ name }) => name);
    setShowsErrors(true);
    if (invalid.length > 0) throw new Error(`Correct these settings: ${invalid.join(', ')}.`);
    dialog.set(<Review original={original} settings={settings} fields={found} />);
  });
  const onChange = (name: string, value: string | undefined): void =>
    setSettings(({ [name]: _, ...others }) => (value === undefined ? others : { ...others, [name]: value }));
  if (fields === undefined) return error ? <Notice tone="error">{error}</Notice> : <Loading />;
  return (
    <form class="connector-form" autocomplete="off" onSubmit={onSubmit}>
      <SettingGroups {...{ fields, settings, original, showsErrors, onChange }} />
      <AddSetting onAdd={(name) => onChange(name, settings[name] ?? '')} />
      <footer>
        {error && <Notice tone="error">{error}</Notice>}
        <button type="submit" class="primary" aria-busy={isBusy}>
          Review
        </button>
      </footer>
    </form>
  );
}

interface ReviewProps {
  readonly original: ConnectorDraft;
  readonly settings: ConnectorSettings;
  readonly fields: readonly ConnectorField[];
}

function Review({ original, settings, fields }: ReviewProps): VNode {
  const isNew = original.revision === undefined;
  const before = isNew ? {} : original.settings;
  const changed = Object.keys({ ...before, ...settings })
    .filter((name) => before[name] !== settings[name])
    .sort();
  const shown = (from: ConnectorSettings) => (name: string) =>
    from[name] && fields.some((one) => one.name === name && one.isSecret) ? '••••••••' : (from[name] ?? '(default)');
  const run = async (): Promise<string> => {
    const { name } = await post<{ name: string }>('connector', { ...original, settings });
    navigate(connectorHref(name));
    return `The connector was ${isNew ? 'created' : 'changed'}.`;
  };
  return (
    <Dialog title={isNew ? 'Create connector' : 'Change connector'}>
      <ActionForm submit={isNew ? 'Create' : 'Save'} isDisabled={changed.length === 0} run={run}>
        <p>{isNew ? 'The connector starts immediately.' : 'The tasks restart with the new settings.'}</p>
        <Table
          label="Changes"
          empty="Nothing has changed."
          rows={changed}
          columns={[
            { title: 'Setting', cell: (name) => name },
            !isNew && { title: 'Before', cell: shown(before) },
            { title: isNew ? 'Value' : 'After', cell: shown(settings) },
          ]}
        />
      </ActionForm>
    </Dialog>
  );
}
