import { RefusedError } from "../common/refused-error.js";
import type { PageRange, PresenceUser } from "../common/types.js";
import { PREVIEW_MAX } from "../common/view-limits.js";
import { policyOf } from "../connections/error-policy.js";
import type { ViewRequest } from "../store/hook-views.js";
import type { HookRequest } from "../store/shared-topic.js";
import type { CountsView, KeysView, PageView, View } from "../views.js";
import type { SharedConnection, SharedRequest } from "./shared-connection.js";

const NEXT_USERS = 20;

// Each costs a call, and one of the connection's 100 views.
const NEXT_PAGES_MAX = 10;

const NO_USER = 'Cannot join without a user. Sign in, or set the user attribute, as in user="ann". On <presence-status>, set viewer.';

const MISSING_KEY = /'key' is null/;

/** The server names the argument of its hub method, which the author of a page does not know. */
const explain = (error: RefusedError | undefined): RefusedError | undefined =>
  error && MISSING_KEY.test(error.message) ? new RefusedError(NO_USER, { code: error.code }) : error;

function deniedListing(topic: string): RefusedError {
  const advice = "Check that the user is signed in, and that AllowTopics or the authorizer allows the topic.";
  return new RefusedError(`The server does not allow listing the topic ${JSON.stringify(topic)}. ${advice}`, { code: "Forbidden" });
}

/** The first users of a topic, and the number of all. */
export interface FirstUsers {
  users: readonly PresenceUser[];
  count: number;
}

/**
 * Gives one element its data for one update. Reading subscribes, and whatever no element reads any more is unsubscribed. The results are
 * valid only if the reader ends up without `isLoading` and `error`.
 */
export class Reader {
  readonly requestIds: Set<string>;
  isLoading = false;
  error: RefusedError | undefined;
  readonly #connection: SharedConnection;
  readonly #user: string | undefined;
  #isOptional = false;

  constructor(connection: SharedConnection, user: string | undefined, requestIds = new Set<string>()) {
    this.requestIds = requestIds;
    this.#connection = connection;
    this.#user = user;
  }

  join(topic: string, meta: object | undefined): void {
    this.#topic({ topic, mode: "track", key: this.#user, metaJson: JSON.stringify(meta), explain });
    this.error = explain(this.error);
  }

  listen(topic: string): void {
    this.#topic({ topic, mode: "listen", onMessage: message => this.#connection.observer.received(topic, message) });
  }

  /** Returns an object that elements share, and that survives a swap as a subscription does. */
  keep<T extends object>(identity: readonly string[], create: () => T): T {
    return (this.#request(["kept", ...identity], () => () => {}).kept ??= create()) as T;
  }

  list(topic: string): readonly PresenceUser[] {
    return this.#topic({ topic, mode: "watch" });
  }

  /** The key of the page's user in the topic. The application may have joined with one, if the client is its own. */
  ownKey(name: string, listed: readonly PresenceUser[]): string | undefined {
    const key = this.#user ?? this.#lookUpOwnKey(name, listed);
    this.isLoading ||= key === undefined;
    return key ?? undefined;
  }

  /** Has a view of its own, which is updated immediately. */
  page(topic: string, limit: number): FirstUsers {
    const [request, view] = this.#view<PageView>({ kind: "page", topic, range: { limit }, hookId: `${limit}` });
    this.#record(request, view?.status === "active", view?.error);

    // The total can be a second older than the users.
    const { users = [], total = 0 } = view ?? {};
    return { users, count: users.length < limit ? users.length : Math.max(total, limit) };
  }

  /** Shares one view with all other topics, which is updated once per second. */
  preview(topic: string, preview: number): FirstUsers {
    const [request, view] = this.#view<CountsView>({ kind: "counts", preview, names: [topic] });
    const [isLoaded, summary] = [view?.hasLoaded(topic), view?.select([topic]).get(topic)];
    const denial = isLoaded && !summary ? deniedListing(topic) : undefined;

    // The view only omits the topic, so nothing else reports this.
    this.#connection.client.internalLog.failure(`Showing ${JSON.stringify(topic)}`, denial, { isObserved: this.#isOptional });

    // After a rejected query, the topics of the previous one are still updated.
    this.#record(request, isLoaded && view?.status !== "pending", isLoaded ? denial : view?.error);
    return { users: summary?.users ?? [], count: summary?.keys ?? 0 };
  }

  /** Appends the users who follow, once they have arrived. Returns undefined if the server does not allow them. */
  withNextUsers(topic: string, first: readonly PresenceUser[]): readonly PresenceUser[] | undefined {
    const { overflowing, hasReachedLimit } = this.#connection;
    const id = `${first.length} ${topic}`;
    this.#request(["overflowing", id], () => {
      overflowing.add(id);
      return () => {
        overflowing.delete(id);
        this.#connection.hasReachedLimit &&= overflowing.size > 0;
      };
    });

    // A label without a view of its own cannot find out whether the server allows later pages, so it follows the others.
    const withOwnView = [...overflowing].slice(0, NEXT_PAGES_MAX);
    const hasOwnView = withOwnView.includes(id);
    if (!hasOwnView && withOwnView.every(other => this.#isDenied(["next", other]))) {
      return undefined;
    }

    return this.ifAllowed(["next", id], next => {
      if (hasReachedLimit || (!hasOwnView && first.length >= PREVIEW_MAX)) {
        return first;
      }

      // The two views are not updated together, so a user can be in both.
      const users = hasOwnView ? next.#pageAfter(topic, first.length) : next.preview(topic, PREVIEW_MAX).users;
      return next.isLoading ? first : [...first, ...users.filter(user => !first.some(({ key }) => key === user.key))];
    });
  }

  /** The rows of the open list. Neither their delay nor their error changes the element's state. */
  range(topic: string, range: PageRange, listId: number): PageView | undefined {
    return this.#view<PageView>({ kind: "page", topic, range, hookId: `list ${listId}`, isOptional: true })[1];
  }

  /** Reads data that the element can do without. Once the server has denied it, returns undefined until the next connection. */
  ifAllowed<T>(identity: readonly string[], read: (reader: Reader) => T): T | undefined {
    const { session } = this.#connection.client.reconciler;
    const reader = new Reader(this.#connection, this.#user, this.requestIds);
    reader.#isOptional = true;
    const result = this.#isDenied(identity) ? undefined : read(reader);
    if (session && reader.error && reader.error.code !== "LimitExceeded" && policyOf(reader.error) !== "temporary") {
      this.#accessTo(identity).deniedOn = session;
      this.#connection.observer.changed();
    }

    return result;
  }

  /** Returns null if the user is not listed, and undefined until that is known. The element does not wait for it. */
  find(topic: string, key: string): PresenceUser | null | undefined {
    const [, view] = this.#view<KeysView>({ kind: "keys", topic, names: [key] });
    this.error ??= view?.error;

    // Tracked for the whole view, which is rarely active while its keys keep changing.
    const allKeys = this.#request(["keys", topic], () => () => {});
    allKeys.isCurrent ||= view?.status === "active";
    return allKeys.isCurrent && view?.hasLoaded(key) ? (view.select([key]).get(key) ?? null) : undefined;
  }

  status(key: string): { isOnline: boolean; lastSeen: Date | undefined } {
    const { store, client: { friends, reconciler } } = this.#connection;
    const isOptional = this.#isOptional;
    const request = this.#request(["status", key, isOptional], () => store.addKeys([key], { withLastSeen: true, isOptional }));

    // The list's error can be about another key.
    const isServed = friends.subscription.serves(key);
    const isWaiting = !this.#isAnswered(key) || (request.isCurrent && reconciler.isRestoring);
    this.#record(request, isServed && friends.subscription.hasState, isServed || isWaiting ? undefined : friends.error);
    return { isOnline: store.isOnline(key), lastSeen: store.lastSeen?.get(key) };
  }

  #accessTo(identity: readonly string[]): { deniedOn?: object } {
    return this.keep(identity, () => ({}));
  }

  #isDenied(identity: readonly string[]): boolean {
    const { deniedOn } = this.#accessTo(identity);
    return !!deniedOn && deniedOn === this.#connection.client.reconciler.session;
  }

  #pageAfter(topic: string, offset: number): readonly PresenceUser[] {
    const [request, view] = this.#view<PageView>({ kind: "page", topic, range: { offset, limit: NEXT_USERS }, hookId: `after ${offset}` });
    this.#record(request, view?.status === "active", view?.error);

    // A rejection is expected, and the client logs none that has a listener.
    if (view) {
      request.kept ??= view.addListener("status", this.#connection.observer.changed);
    }

    return view?.users ?? [];
  }

  #lookUpOwnKey(name: string, listed: readonly PresenceUser[]): string | null | undefined {
    const topic = this.#connection.client.topics.getOrAdd(name);
    const joinedAs = topic.requests.find(request => request.key !== undefined)?.key;
    if (joinedAs === undefined) {
      this.#connection.ownUserId.recognize(topic, listed);
    }

    return joinedAs ?? this.#connection.ownUserId.value;
  }

  /** Whether the call that added this key to the friends list has completed. Until then, the list's error is about other keys. */
  #isAnswered(key: string): boolean {
    const { client: { friends, reconciler }, observer } = this.#connection;
    return this.keep(["answer", key], () => {
      const answer = { hasArrived: false };
      queueMicrotask(async () => {
        await reconciler.until(() => !reconciler.isBusy(friends.subscription), Infinity);
        answer.hasArrived = true;
        observer.changed();
      });
      return answer;
    }).hasArrived;
  }

  #topic(wanted: HookRequest): readonly PresenceUser[] {
    const { store } = this.#connection;
    const request = this.#request([wanted.mode, wanted.topic], () => store.addTopic(wanted), wanted.metaJson);
    const { status, error, users } = store.snapshotOf(wanted.topic, wanted.mode);
    this.#record(request, status === "active", error);
    return users;
  }

  #view<TView extends View>(wanted: ViewRequest): [SharedRequest, TView | undefined] {
    const { store } = this.#connection;
    wanted.isOptional ??= this.#isOptional;
    const view = store.views.get(wanted) as TView | undefined;
    const request = this.#request(wanted, () => store.addView(wanted));
    request.givesWay = this.#isOptional;
    return [request, view];
  }

  #request(identity: object, add: () => () => void, version?: string): SharedRequest {
    const id = JSON.stringify(identity);
    this.requestIds.add(id);
    return this.#connection.request(id, add, version);
  }

  /** A shared view is pending whenever another element is added to it, so a request stays current until an error or a disconnect. */
  #record(request: SharedRequest, isActive: boolean | undefined, error: RefusedError | undefined): void {
    request.isCurrent = this.#connection.isOpen && !error && (isActive || request.isCurrent);
    this.isLoading ||= !request.isCurrent;
    this.error ??= error;
  }
}
