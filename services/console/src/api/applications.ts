export type Condition = 'good' | 'idle' | 'warning' | 'error';

/** A connector or one of its tasks. */
export interface ConnectorState {
  /** As Connect names it, for example `RUNNING`. */
  readonly state: string;
  readonly worker: string;
  /** A running task has an error while it retries. */
  readonly error: string | null;
}

/** `GET connectors` lists the connectors, or returns null if Connect is not configured. */
export interface Connector extends ConnectorState {
  readonly name: string;
  readonly type: string;
  readonly plugin: string;
  /** Describes the connector together with its tasks. */
  readonly summary: string;
  readonly condition: Condition;
  readonly tasks: readonly (ConnectorState & { readonly id: number })[];
  readonly warnings: readonly ConnectorWarning[];
}

/** A lasting problem that does not stop a connector, such as a copy that differs from its source. */
export interface ConnectorWarning {
  /** `POST connector-dismiss?name=NAME&id=ID` hides the warning until its text changes. */
  readonly id: string;
  readonly message: string;
  /** What to do, in this order. The kinds are `sql`, `setting`, `command` and `manual`. */
  readonly steps: readonly { readonly kind: string; readonly text: string }[];
  /** The `tables` for `POST connector-repair?name=NAME` after the steps. An empty list stands for all. */
  readonly repair?: readonly string[];
}

export type ConnectorSettings = Readonly<Record<string, string>>;

/** Replaces a secret. A value that is submitted as it was shown keeps its secrets. */
export const hiddenSecret = '[hidden]';

/** `GET connector?name=NAME`. */
export interface ConnectorDetail extends Connector {
  readonly settings: ConnectorSettings;
  /** Changes with the settings. */
  readonly revision: string;
  readonly topics: readonly string[];
}

/** `GET connector-plugins`. */
export interface ConnectorPlugin {
  readonly class: string;
  readonly type: string;
}

/** The body of `POST connector-form`, which validates, and of `POST connector`, which saves. */
export interface ConnectorDraft {
  /** Includes `name` and `connector.class`. */
  readonly settings: ConnectorSettings;
  /** The revision that is being edited. Absent for a new connector. */
  readonly revision?: string | undefined;
}

/** An item in the response to `POST connector-form`. */
export interface ConnectorField {
  readonly name: string;
  readonly group: string;
  readonly doc: string;
  readonly isRequired: boolean;
  readonly isSecret: boolean;
  readonly defaultValue: string | null;
  readonly choices: readonly string[];
  readonly errors: readonly string[];
}

/** `POST connector-action?name=NAME&action=ACTION`. `restart` takes `task`, and `delete` needs `confirmation=NAME`. */
export const connectorActions = ['restart', 'pause', 'resume', 'delete'] as const;

/** `GET subjects` lists the subjects, or returns null if no registry is configured. */
export interface SubjectSummary {
  readonly name: string;
  readonly topic: string | null;
}

/** `GET subject?name=NAME&version=N`. The default is the latest version. */
export interface SubjectDetail extends SubjectSummary {
  readonly versions: readonly number[];
  /** The name of the topic whose ACLs apply. The topic need not exist. */
  readonly aclTopic: string;
  readonly compatibility: string;
  readonly version: number;
  readonly id: number;
  readonly type: 'AVRO' | 'PROTOBUF' | 'JSON';
  readonly schema: string;
  readonly references: readonly { readonly name: string; readonly subject: string; readonly version: number }[];
}

/** `GET streams` lists the applications, and `GET streams-application?id=ID` returns one. */
export interface StreamsApplication {
  readonly id: string;
  readonly summary: string;
  readonly condition: Condition;
  readonly instances: number;
  readonly threads: number;
  /** Without the application's internal topics. */
  readonly inputs: readonly string[];
  readonly outputs: readonly string[];
  readonly subtopologies: readonly Subtopology[];
  readonly tasks: readonly StreamsTask[];
}

export interface Subtopology {
  readonly id: string;
  readonly inputs: readonly string[];
  readonly outputs: readonly string[];
  readonly stores: readonly string[];
}

export interface StreamsTask {
  readonly id: string;
  /** `assigned` is an active task whose thread does not report its state. */
  readonly state: 'running' | 'restoring' | 'standby' | 'assigned';
  readonly thread: string;
  readonly host: string;
  /** The progress in changelog offsets. Both are 0 if there is nothing to restore, or if that is not known. */
  readonly restored: number;
  readonly total: number;
}

/** `GET flow`. */
export interface Flow {
  readonly nodes: readonly FlowNode[];
  /** Pairs of indexes into `nodes`, in the direction of the data. */
  readonly edges: readonly (readonly [from: number, to: number])[];
  /** Why parts of the picture are missing. */
  readonly problems: readonly string[];
}

export interface FlowNode {
  readonly kind: 'connector' | 'topic' | 'application' | 'group';
  readonly name: string;
  readonly summary: string;
  readonly condition: Condition;
}
