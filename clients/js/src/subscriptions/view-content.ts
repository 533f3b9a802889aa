import type { Entries, Entry, PageRange, PresenceUser, TopicCount, TopicSummary } from "../common/types.js";
import { byRef } from "./topic-state.js";

/** What the hub's `WatchPresenceView` keeps up to date: a page of a `topic`, some of its `keys` (users), or the counts of `topics`. */
export interface ViewQuery extends Partial<PageRange> {
  topic?: string;
  keys?: readonly string[];
  topics?: readonly string[];
  preview?: number;
}

/** An update of a query's result, sent as `presence_view`. An absent member is unchanged. After `reset`, the caller starts from empty. */
export interface ViewFrame {
  reset?: boolean;
  set?: Record<string, Entry | TopicCount>;
  remove?: string[];
  order?: string[];
  total?: number;
  hasMore?: boolean;
  offset?: number;
  groups?: Record<string, number>;
}

export const NO_GROUPS: ReadonlyMap<string, number> = new Map();

/** The keys or topics that a query lists. */
export const namesIn = (query: ViewQuery | undefined): readonly string[] => query?.keys ?? query?.topics ?? [];

/** The result of one query, built from the server's frames. */
export class ViewContent {
  readonly query: ViewQuery;
  readonly names: ReadonlySet<string>;

  /** Users by key, or counts by topic. */
  readonly items = new Map<string, PresenceUser | TopicSummary>();
  order: readonly string[] = [];
  total = 0;
  hasMore = false;
  offset: number;
  groups: ReadonlyMap<string, number> = NO_GROUPS;

  constructor(query: ViewQuery) {
    this.query = query;
    this.offset = query.offset ?? 0;
    this.names = new Set(namesIn(query));
  }

  apply({ set, remove, order, total, hasMore, offset, groups }: ViewFrame): void {
    remove?.forEach(name => this.items.delete(name));
    for (const [name, item] of Object.entries(set ?? {})) {
      this.items.set(name, this.query.topics ? toSummary(item as TopicCount) : toUser(name, item as Entry));
    }

    this.order = order ?? this.order;
    this.total = total ?? this.total;
    this.hasMore = hasMore ?? this.hasMore;
    this.offset = offset ?? this.offset;
    this.groups = groups ? new Map(Object.entries(groups)) : this.groups;
  }
}

const toUser = (key: string, entry: Entry): PresenceUser => ({ ...entry, key, metas: [...entry.metas].sort(byRef) });

function toSummary({ users, ...count }: TopicCount & { users?: Entries }): TopicSummary {
  const ordered: PresenceUser[] = [];
  for (const [key, { phx_index: index, ...entry }] of Object.entries(users ?? {})) {
    ordered[index as number] = toUser(key, entry);
  }

  return users ? { ...count, users: ordered } : count;
}
