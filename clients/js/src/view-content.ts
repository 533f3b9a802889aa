import { byRef } from "./topic-state.js";
import type { Entry, PresenceUser, TopicCount } from "./types.js";

/** The second argument of `WatchPresenceView`. Its members decide the kind of view. */
export interface ViewQuery {
  topic?: string;
  keys?: readonly string[];
  topics?: readonly string[];
  offset?: number;
  limit?: number;
}

/** The payload of `presence_view`. An absent member is unchanged. */
export interface ViewFrame {
  reset?: boolean;
  set?: Record<string, Entry | TopicCount>;
  remove?: string[];
  order?: string[];
  total?: number;
}

/** The keys or topics that a query lists. */
export const namesIn = (query: ViewQuery | undefined): readonly string[] => query?.keys ?? query?.topics ?? [];

/** The result of one query, built from the server's frames. */
export class ViewContent {
  readonly query: ViewQuery;
  readonly names: ReadonlySet<string>;

  /** Users by key, or counts by topic. */
  readonly items = new Map<string, PresenceUser | TopicCount>();
  order: readonly string[] = [];
  total = 0;

  constructor(query: ViewQuery) {
    this.query = query;
    this.names = new Set(namesIn(query));
  }

  apply({ set, remove, order, total }: ViewFrame): void {
    remove?.forEach(name => this.items.delete(name));
    for (const [name, item] of Object.entries(set ?? {})) {
      this.items.set(name, this.query.topics ? (item as TopicCount) : toUser(name, item as Entry));
    }

    this.order = order ?? this.order;
    this.total = total ?? this.total;
  }
}

const toUser = (key: string, entry: Entry): PresenceUser => ({ ...entry, key, metas: [...entry.metas].sort(byRef) });
