/** The SQL sink keeps its state in these tables. A source that read them would feed a copy in the same database. */
export const isTableOfSink = (name: string): boolean => /^naru_connect_(?:writers|tables|seen_\w+)$/.test(name);
