import { isDeepStrictEqual } from 'node:util';
import type { SourceItem } from '../../api/connector.ts';
import { ConnectError } from '../../api/errors.ts';
import { escapedUnit } from '../../data/name-adjustment.ts';
import { type Predecessor, whyUncertain } from '../../earlier/capture-offsets.ts';
import { inheritanceOf } from '../../earlier/capture-schemas.ts';
import type { Capture } from './capture.ts';
import { fullName } from './catalog.ts';
import { disturbedBy, layoutOf, whyOutdated, whyRowsRemain, whyUnobserved } from './layout.ts';
import type { Relation } from './pgoutput.ts';
import { isCaught } from './publication.ts';
import { type Config, takesSnapshots } from './settings.ts';
import type { Survey, SurveyedTable } from './survey.ts';
import { TableState } from './table-state.ts';

/** Debezium's name of a topic, which several tables can share. */
const plainTopic = (config: Config, table: string): string =>
  `${config['topic.prefix']}.${table}`.replace(/[^\w.-]/g, '_');
const escapedTopic = (config: Config, table: string): string =>
  `${config['topic.prefix']}.${table}`.replace(/[^\w.-]/g, escapedUnit);

/** Knows the captured tables, and decides which of them need a snapshot. */
export class Roster {
  /** Identifies the last snapshot of all tables. The progress of a table belongs to one epoch. */
  readonly epoch: number;
  readonly predecessor: Predecessor;
  /** The selected tables that have disappeared, until the status has taken them. */
  readonly departures: string[] = [];
  /** The new tables that were published after their creation, until the status has taken them. */
  readonly latecomers: TableState[] = [];
  readonly #capture: Capture;
  /** The topics of tables that are no longer captured. */
  readonly #formerTopics = new Map<string, string>();
  readonly #states = new Map<string, TableState>();
  readonly #changed = new Set<TableState>();
  /** The names whose stored offset has been looked up. */
  readonly #loaded = new Set<string>();
  /** The tables that have each topic, or that would have it under Debezium's rule. */
  readonly #claims = new Map<string, Set<string>>();

  constructor(capture: Capture, epoch: number, predecessor: Predecessor) {
    this.predecessor = predecessor;
    this.#capture = capture;
    this.epoch = epoch;
  }

  get states(): TableState[] {
    return [...this.#states.values()];
  }

  /** Returns the topic of a table that is or was captured. */
  topicOf(table: string): string | undefined {
    return this.#find(table)?.memory.topic ?? this.#formerTopics.get(table);
  }

  /** Returns the tables whose records end up in the same topic as those of the given one. */
  writersOf(topic: string): TableState[] {
    const route = this.#capture.repairs.routeOf(topic) ?? topic;
    return this.states.filter((state) => state.route === route);
  }

  /**
   * Loads the stored states. `all` asks for a snapshot of each table that has had none in this epoch, and `none`
   * accepts the tables as they are. With `new`, the next reconciliation finds the tables that were added.
   */
  load(survey: Survey, snapshots: 'all' | 'none' | 'new'): void {
    for (const table of survey.all) this.#find(fullName(table));
    this.#claimAll(survey);
    for (const table of survey.captured) {
      const { definition, columns } = table;
      const known = this.#find(fullName(definition));
      if (known === undefined && snapshots === 'new') continue;
      const state = known ?? this.#add(definition);
      if (known === undefined && this.predecessor !== 'none') {
        const names = columns.map(({ name }) => name);
        const inherited = this.predecessor === '0.3.0' ? inheritanceOf(this.#capture.config, names) : undefined;
        state.remember({ inherited });
      }
      const isDue = snapshots !== 'none' && known?.storedEpoch !== this.epoch && takesSnapshots(this.#capture.config);
      // A snapshot of all tables does not remove the rows that DDL has taken away since the last run.
      if (isDue && known) this.#compare(this.#stateOf(definition), table, survey.lsn, []);
      if (isDue || known === undefined) {
        state.remember({ id: definition.id, layout: layoutOf(this.#capture, table), lsn: survey.lsn });
        if (isDue) state.joinInitial();
        else state.admit('done');
      } else if (state.snapshot === 'initial' && !takesSnapshots(this.#capture.config) && !state.isInRepair)
        state.cancelSnapshot();
      if (known === undefined && !isDue) state.remember({ fields: columns.map((one) => [one.name, one.isRequired]) });
      if (state.storedEpoch !== this.epoch) this.#changed.add(state);
      state.surveyed = table;
    }
  }

  /** Appends the offsets of the tables whose state has changed. */
  drain(items: SourceItem[]): SourceItem[] {
    this.#capture.names.drain(items);
    if (this.#changed.size === 0) return items;
    for (const state of this.#changed)
      items.push(this.#states.get(state.name) === state ? state.position : state.lastPosition);
    this.#changed.clear();
    return items;
  }

  /** Notes the form in which a table appears in the log. Returns its state if it is selected. */
  observe(relation: Relation, lsn: number): TableState | undefined {
    const name = !relation.isDiscarded && this.#capture.isSelected(relation) ? fullName(relation) : undefined;
    // This change misses the topic, and the table may be selected under its old name again before the next survey.
    for (const state of this.#states.values()) {
      const { id, layout, lsn: since } = state.memory;
      if (id === relation.id && state.name !== name && layout && lsn >= since)
        state.remember({ layout: { ...layout, membership: null } });
    }
    if (name === undefined) return undefined;
    const state = this.#stateOf(relation);
    const { layout, lsn: since } = state.memory;
    if (layout && lsn >= since) state.remember({ layout: disturbedBy(this.#capture, relation, layout) });
    // A sink may be waiting for the repair that the new columns need.
    if (state.memory.layout?.disturbed.length) this.#capture.isSurveyDue = true;
    state.noteColumns(relation.columns);
    return state;
  }

  /** Compares the states with a survey, whose position the stream must have reached. */
  reconcile(survey: Survey): void {
    const missing = new Set(this.#states.values());
    const attached = survey.all.filter(({ isAttached }) => isAttached).map(({ id }) => id);
    this.#claimAll(survey);
    this.#refuseHiddenSuccessors(survey);
    // The log may have shown an excluded name since the survey.
    for (const table of survey.captured.filter(({ definition }) => this.#capture.isSelected(definition))) {
      const state = this.#stateOf(table.definition);
      missing.delete(state);
      if (state.memory.layout === undefined) this.#admit(state, table, survey);
      this.#compare(state, table, survey.lsn, attached);
    }
    for (const state of missing) {
      // A table that only the stream has seen can be newer than this survey, but not than the next.
      if (state.memory.layout === undefined && ++state.missedSurveys === 1) continue;
      // Its inserts keep arriving while a lock, for example, keeps it out of the publication.
      const table = state.memory.layout ? undefined : survey.all.find((one) => fullName(one) === state.name);
      if (table && this.#capture.isSelected(table) && isCaught(table, survey.publication)) continue;
      this.#remove(state, survey);
    }
    this.#capture.gauge('snapshot_pending_tables', this.states.filter(({ isPending }) => isPending).length);
  }

  /** Notes the tables that `load` has given a layout, although the log has changes from before they were published. */
  notePublished(before: Survey, survey: Survey): void {
    const ids = new Set(before.captured.map(({ definition }) => definition.id));
    for (const state of this.states) {
      if (ids.has(state.memory.id) || state.snapshot !== 'initial' || state.surveyed === undefined) continue;
      state.remember({ publishedLsn: survey.lsn });
      this.#admit(state, state.surveyed, survey);
    }
  }

  /** A migration can build a table or a column under an excluded name, and then replace a captured one with it. */
  #refuseHiddenSuccessors({ all, captured }: Survey): void {
    const { names, config } = this.#capture;
    const refuse = (kind: 'table' | 'column', name: string): never => {
      const list = config[`${kind}.include.list`];
      const include = `${kind}.include.list=${[...(list.length > 0 ? list : ['.*']), name]}`;
      throw new ConnectError(
        `an excluded ${kind} has taken the name of the captured ${kind} ${name}: ` +
          `add that name to ${kind}.exclude.list, or capture it with \`${include}\``,
      );
    };
    for (const table of all.filter((one) => names.excludedAs(one) && this.topicOf(fullName(one))))
      if (names.isSelected({ ...table, id: 0 }) && table.ancestors.length === 0) refuse('table', fullName(table));
    for (const { definition, columns } of captured)
      for (const old of this.#find(fullName(definition))?.memory.layout?.columns ?? []) {
        const { name, number } = columns.find((one) => one.name === old.name) ?? old;
        const isHidden = number !== old.number && !names.isIncluded(definition, name, number);
        if (isHidden && names.isIncluded({ ...definition, id: 0 }, name))
          refuse('column', `${fullName(definition)}.${name}`);
      }
  }

  #admit(state: TableState, { isListedLate }: SurveyedTable, survey: Survey): void {
    if (this.#wasPublishedLate(state, survey)) state.admit('new');
    const isNew = state.memory.id > (survey.publication?.id ?? 0);
    if (isListedLate && (isNew || state.memory.hasEarlyRows)) this.latecomers.push(state);
    if (!state.isPending) state.forgetStreamed();
  }

  /** Without snapshots, `all_tables` still promises all rows of a table that is younger than the publication. */
  #wasPublishedLate({ isPending, memory }: TableState, { publication }: Survey): boolean {
    const isForAll = this.#capture.config['publication.autocreate.mode'] === 'all_tables';
    return !isPending && isForAll && publication?.isOwn === true && memory.id > publication.id;
  }

  #remove(state: TableState, survey: Survey): void {
    const { name: table, memory } = state;
    state.forgetStreamed();
    this.#states.delete(table);
    this.#changed.add(state);
    this.#formerTopics.set(table, memory.topic);
    const others = this.writersOf(memory.topic);
    if (survey.all.some((one) => fullName(one) === table && !this.#capture.isSelected(one)))
      this.#capture.log.warn({ table }, `copies of ${table} receive no more changes, because it is no longer selected`);
    else if (others.length === 0) this.departures.push(table);
    else others[0]?.invalidate(`${table}, which shared its topic, is gone`);
  }

  /** Starts what a change of the settings or of the replica identity has made possible. */
  #resume(state: TableState, { columns }: SurveyedTable): void {
    const { untraced, keySetting, cause } = state.memory;
    if (state.repair === 'due' && !state.isPending) state.requestRepair(cause);
    const isTraced = columns.every(({ name, isTraced }) => isTraced || !untraced?.includes(name));
    if (untraced && (isTraced || keySetting !== this.#capture.config['message.key.columns'])) {
      state.remember({ untraced: undefined, keySetting: undefined });
      state.invalidate('updates may have changed keys while the replica identity lacked them');
    }
  }

  #compare(state: TableState, table: SurveyedTable, lsn: number, attached: readonly number[]): void {
    const { layout: old, truncateXid, hasUnknownPast = false } = state.memory;
    const layout = layoutOf(this.#capture, table, old);
    state.surveyed = table;
    state.noteColumns(table.columns);
    this.#resume(state, table);
    if (isDeepStrictEqual(old, layout)) return;
    for (const { number, name } of layout.columns) state.noteName(number, name);
    state.remember({ layout, lsn });
    if (old === undefined && state.hadOtherColumns) state.remember({ hasUnknownPast: true });
    if (old === undefined) return;
    const hasNewRows = attached.some((id) => id in layout.files && !(id in old.files));
    const isTruncated = truncateXid === table.definition.filesXid;
    const altered = hasNewRows
      ? 'a partition was attached'
      : whyOutdated(old, layout, table.definition, hasUnknownPast);
    const unobserved = whyUnobserved(old, layout, table.mayHideWrites && !isTruncated && altered === undefined);
    const outdated = altered ?? unobserved;
    const remains = whyRowsRemain(old, layout, isTruncated) ?? unobserved ?? whyUncertain(old, table.definition);
    if (outdated !== undefined) state.outdate(outdated);
    if (remains !== undefined) state.invalidate(remains);
    if (!isDeepStrictEqual(old.order, layout.order)) state.rewind();
  }

  #stateOf(relation: Relation): TableState {
    const { config, log } = this.#capture;
    const known = this.#find(fullName(relation));
    if (known?.memory.id === relation.id) return known;
    const state = known ?? this.#add(relation);
    state.remember({ id: relation.id, layout: undefined, names: {} });
    state.surveyed = undefined;
    state.forgetStreamed();
    state.admit(takesSnapshots(config) ? 'new' : 'done');
    if (known) state.adoptCopies('another table has taken its name');
    const rows = state.isPending ? 'are missing until its snapshot' : 'are not read, because of snapshot.mode';
    log.warn({ table: state.name }, `the table ${state.name} is captured from now on; any earlier rows ${rows}`);
    return state;
  }

  #find(name: string): TableState | undefined {
    if (!this.#loaded.has(name)) {
      this.#loaded.add(name);
      const state = new TableState(this.#capture, name, this.epoch, this.#changed);
      const formerTopic = state.formerTopic();
      if (formerTopic !== undefined) this.#formerTopics.set(name, formerTopic);
      if (state.restore()) {
        this.#states.set(name, state);
        this.#claim(state.memory.topic, name);
      }
    }
    return this.#states.get(name);
  }

  /** A table keeps its topic, so only the newcomers to a shared name receive an escaped one. */
  #add(relation: Relation): TableState {
    const { config, log } = this.#capture;
    const name = fullName(relation);
    const plain = plainTopic(config, name);
    const topic = this.#claim(plain, name) === 1 ? plain : escapedTopic(config, name);
    const owner = this.#claim(topic, name) > 1 && this.states.find(({ memory }) => memory.topic === topic);
    if (owner) throw new ConnectError(`${owner.name} and ${name} would share the topic ${topic}: exclude one of them`);
    if (topic !== plain) log.warn({ table: name, topic }, `several tables would share ${plain}; the name is escaped`);
    const state = new TableState(this.#capture, name, this.epoch, this.#changed);
    state.setTopic(topic);
    state.remember({ inherited: null });
    if (this.#formerTopics.delete(name)) state.adoptCopies('a table of that name was captured before');
    this.#states.set(name, state);
    return state;
  }

  #claimAll({ captured }: Survey): void {
    for (const name of captured.map(({ definition }) => fullName(definition)))
      this.#claim(plainTopic(this.#capture.config, name), name);
  }

  #claim(topic: string, name: string): number {
    const names = this.#claims.get(topic) ?? new Set();
    this.#claims.set(topic, names.add(name));
    return names.size;
  }
}
