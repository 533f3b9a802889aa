import type { Log } from "../common/log.js";
import type { RefusedError } from "../common/refused-error.js";
import type { AnyMeta, PresenceUser, SubscriptionStatus, TopicMessage } from "../common/types.js";
import type { PresenceClient } from "../presence-client.js";
import type { Topic } from "../subscriptions/topic.js";
import { TopicRequest } from "../subscriptions/topic-request.js";

/** The list of a topic. Immutable. */
export interface PresenceSnapshot<TMeta extends object = AnyMeta> {
  /** The users in the topic, sorted by key. The list keeps its last value while the client is disconnected. */
  users: readonly PresenceUser<TMeta>[];

  /** True until the first list or error arrives. */
  isLoading: boolean;

  /** Why the server rejected the join or the meta, or ended the subscription. The list is empty while the user has no access. */
  error: RefusedError | undefined;
}

/** The result of `usePresence`. Immutable. */
export interface TopicSnapshot<TMeta extends object = AnyMeta> extends PresenceSnapshot<TMeta> {
  /** The number of users in the topic. */
  count: number;
  status: SubscriptionStatus;
}

// Whether a hook joins the topic, and what it receives (`feed`). Until a mode is subscribed, it shows the snapshot of mode `sameDataAs`.
export const MODES = {
  join: { isPresent: true, feed: "list", sameDataAs: "watch" },
  track: { isPresent: true, feed: undefined, sameDataAs: "track" },
  watch: { isPresent: false, feed: "list", sameDataAs: "join" },
  listen: { isPresent: false, feed: undefined, sameDataAs: "listen" },
} as const;

export type Mode = keyof typeof MODES;

/** What one hook needs from a topic. */
export interface HookRequest {
  topic: string;
  mode: Mode;
  key?: string | undefined;
  metaJson?: string | undefined;

  /** Rewords a rejection for the log. */
  explain?: (error: RefusedError | undefined) => RefusedError | undefined;
  onMessage?: (message: TopicMessage) => void;
  onMissed?: () => void;
  onSubscribed?: () => void;
}

export const LOADING: TopicSnapshot<any> = { users: [], count: 0, isLoading: true, error: undefined, status: "pending" };

/** One subscription (`TopicRequest`) and one snapshot for all the React hooks that use a topic in the same mode. @internal */
export class SharedTopic {
  snapshot = LOADING;
  readonly #topic: Topic;
  readonly #log: Log;
  readonly #request: TopicRequest;
  readonly #notify: () => void;
  #hooks: readonly HookRequest[] = [];
  #users = LOADING.users;
  #isDenied = false;

  constructor({ topics, internalLog: log }: PresenceClient, { topic: name, mode, explain }: HookRequest, notify: () => void) {
    const topic = (this.#topic = topics.getOrAdd(name));
    this.#log = log;
    this.#notify = notify;
    this.#request = new TopicRequest(
      { ...MODES[mode], isDeclarative: true }, // Retry after a rejection, because a hook has no promise to reject.
      {
        synced: () => this.#synced(),
        statusChanged: () => {
          const { error } = this.#request;
          log.failure(`The subscription to ${JSON.stringify(name)}`, explain?.(error) ?? error, { isObserved: false });
          // An error hides the list, unless the server has accepted the join or watch (`serves`) and only rejected a meta update.
          this.#isDenied = error !== undefined && !topic.serves(this.#request);
          this.#publish();
        },
        message: message => this.#hooks.forEach(hook => log.guard(() => hook.onMessage?.(message))),
        messagesMissed: () => this.#hooks.forEach(hook => log.guard(() => hook.onMissed?.())),
        subscribed: () => this.#reportSubscribed(this.#hooks),
      },
    );
    this.#request.wantsMessages = mode === "listen";
  }

  /** Subscribes, or sends a changed key or meta, unless the request has ended (`closedBy`). `hooks` is newest first; the newest wins. */
  apply(hooks: readonly HookRequest[]): void {
    const key = hooks.find(hook => hook.key !== undefined)?.key;
    const metaJson = hooks.find(hook => hook.metaJson !== undefined)?.metaJson;
    const isChanged = this.#hooks.length === 0 || key !== this.#request.key || metaJson !== this.#request.metaJson;
    const added = hooks.filter(hook => hook.onSubscribed && !this.#hooks.includes(hook));
    this.#hooks = hooks;
    if (this.#request.isSubscribed) {
      this.#reportSubscribed(added);
    }

    if (isChanged && !this.#request.closedBy) {
      this.#topic.put(Object.assign(this.#request, { key, metaJson }));
    }
  }

  close(): void {
    if (!this.#request.closedBy) {
      this.#topic.remove(this.#request, new Error("The component was unmounted.")).catch(this.#log.error);
    }
  }

  #reportSubscribed(hooks: readonly HookRequest[]): void {
    hooks.forEach(hook => this.#log.guard(() => hook.onSubscribed?.()));
  }

  #synced(): void {
    const { entries } = this.#topic.data;
    this.#users = Object.keys(entries).sort().map(key => ({ ...entries[key]!, key }));
    this.#publish();
  }

  #publish(): void {
    const { status, error, hasData } = this.#request;
    const { users, count } = hasData && !this.#isDenied ? { users: this.#users, count: this.#topic.data.count } : LOADING;
    const next: TopicSnapshot<any> = { users, count, isLoading: !hasData && !error, error, status };
    if ((Object.keys(next) as (keyof TopicSnapshot)[]).some(field => next[field] !== this.snapshot[field])) {
      this.snapshot = next;
      this.#notify();
    }
  }
}
