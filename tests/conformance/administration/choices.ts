import type { Api, Decoded, Encodable, Fields } from '@naru/kafka-protocol';
import { Dice } from '../../schema-registry/oracle/dice.ts';
import type { User } from './connection.ts';
import type { Sender, Session } from './session.ts';

/** Sends one generated request, or a few that belong together. */
export type Action = (choose: Choices) => Promise<unknown>;

/** What a client remembers from the responses of its group coordinator. */
export interface Member {
  id: string;
  epoch: number;
  assignment: readonly { readonly topicId: string; readonly partitions: readonly number[] }[];
}

/** Kafka 4 has removed the earlier versions of these APIs, which Naru still serves. */
const oldestVersions: Readonly<Record<string, number>> = {
  CreateTopics: 2,
  DeleteTopics: 1,
  DescribeConfigs: 1,
  DescribeAcls: 1,
  CreateAcls: 1,
  DeleteAcls: 1,
};

/** The seeded choices of one sequence. They never depend on a response, so both clusters get the same requests. */
export class Choices extends Dice {
  readonly session: Session;
  readonly hasStaticMembers = this.chance(0.3);
  readonly #members = new Map<string, Member>();

  constructor(session: Session, seed: string) {
    super(seed);
    this.session = session;
  }

  /** Returns the usual value, or occasionally one of the others. */
  mostly<T>(usual: T, ...others: readonly T[]): T {
    return this.chance(0.12) ? this.pick(others) : usual;
  }

  /** Usually has one or two items. Items can be equal. */
  list<T>(item: () => T): T[] {
    return Array.from({ length: this.mostly(this.pick([1, 1, 2]), 0, 3) }, item);
  }

  flag(): boolean {
    return this.chance(0.5);
  }

  topic(): string {
    return this.session.name(this.mostly(this.pick(['orders', 'secret', 'new.one']), 'new_one', 'absent', 'a b'));
  }

  /** The id may belong to a deleted topic. */
  topicId(name = this.topic()): string {
    return this.session.idsOf(name).at(this.mostly(-1, 0)) ?? this.session.unknownId(name);
  }

  partition(): number {
    return this.mostly(this.nextInt(2), 7, -1);
  }

  group(usual = this.pick(['classic', 'consumer', 'manual'])): string {
    return this.session.name(this.mostly(usual, 'manual', 'unknown'));
  }

  member(groupId: string, name: string): Member {
    const key = `${groupId} ${name}`;
    const member = this.#members.get(key) ?? { id: name, epoch: 0, assignment: [] };
    this.#members.set(key, member);
    return member;
  }

  sender(
    { name, versions }: Pick<Api, 'name' | 'versions'>,
    min = oldestVersions[name] ?? versions.min,
  ): Required<Omit<Sender, 'broker'>> {
    const version = this.flag() ? versions.max : min + this.nextInt(versions.max - min + 1);
    return { version, user: this.pick<User>(['root', 'root', 'alice', 'bob']) };
  }

  /** Sometimes repeats the request, as a client does after a lost response. */
  async send<Request extends Fields, Response extends Fields>(
    api: Api<Request, Response>,
    request: Encodable<Request>,
    sender: Sender = this.sender(api),
  ): Promise<Decoded<Response> | undefined> {
    if (this.chance(0.08)) await this.session.send(api, request, sender);
    return this.session.send(api, request, sender);
  }

  /** Sends the same request on three connections at once. */
  race<Request extends Fields>(api: Api<Request, Fields>, request: Encodable<Request>): Promise<unknown> {
    return this.session.race(api, [request, request, request], this.sender(api));
  }
}
