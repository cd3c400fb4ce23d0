/** What the output of OrderedMembers.java says about one group. The jobs of each key are numbered from 0. */
export class JobHistory {
  /** Jobs that started before their predecessor had ended once. */
  readonly early: string[] = [];
  /** Jobs that started after their successor. */
  readonly late: string[] = [];
  /** Jobs that started in time, but were still running when their successor started. */
  readonly overlapping: string[] = [];
  readonly members = new Set<string>();
  startsCount = 0;
  longestPoll = 0;
  /** The last job of each key that has started. */
  readonly started = new Map<string, number>();
  /** The jobs that each member has received and not ended. */
  readonly held = new Map<string, number>();
  readonly #ended = new Set<string>();
  readonly #lateMembers = new Set<string>();

  /** For a poll, `key` is the number of its jobs. */
  add(member: string, event: string, key: string, number: number): void {
    const job = `${key}#${number}`;
    const isPassed = number < (this.started.get(key) ?? -1);
    if (event === 'poll') {
      this.held.set(member, Number(key));
      this.longestPoll = Math.max(this.longestPoll, Number(key));
    } else if (event === 'start') {
      this.members.add(member);
      this.startsCount++;
      if (number > 0 && !this.#ended.has(`${key}#${number - 1}`)) this.early.push(job);
      if (isPassed) {
        this.late.push(job);
        this.#lateMembers.add(member);
      } else this.started.set(key, number);
    } else {
      this.#ended.add(job);
      this.held.set(member, (this.held.get(member) ?? 0) - 1);
      if (!this.#lateMembers.delete(member) && isPassed) this.overlapping.push(job);
    }
  }
}
