import { coalesce } from "./common/coalesce.js";
import { Listeners } from "./common/listeners.js";
import type { Log } from "./common/log.js";
import { isValidName, NAME_BYTES_MAX, type NameKind, RESERVED_KEY, splitNames } from "./common/names.js";
import { describeUnknown, logUnknown } from "./common/options.js";
import { RefusedError } from "./common/refused-error.js";
import type { AnyMeta, CountsOptions, PageRange, PresenceUser, SubscriptionStatus, TopicSummary } from "./common/types.js";
import { Unproxied } from "./common/unproxied.js";
import type { Reconciler } from "./subscriptions/reconciler.js";
import { statusAfter } from "./subscriptions/retry.js";
import { NO_GROUPS, type ViewContent, type ViewQuery } from "./subscriptions/view-content.js";
import type { ViewRouter } from "./subscriptions/view-router.js";
import { ViewSubscription } from "./subscriptions/view-subscription.js";

const TEXT_LENGTH_MAX = { search: 256, prefix: 256, group: 128, anchor: NAME_BYTES_MAX.key };

/** What a view needs from its client. */
type ViewOwner = { internalLog: Log; reconciler: Reconciler; viewRouter: ViewRouter };

/** The events of `View.addListener`. */
export interface ViewEvents {
  change: () => void;
  status: (status: SubscriptionStatus, error: RefusedError | undefined) => void;
}

/**
 * The live result of a query that the server evaluates. It keeps its last value while the client is disconnected, and is subscribed again
 * on each connection until you call `close`.
 */
export abstract class View extends Unproxied {
  /** @internal */
  protected readonly log: Log;

  /** @internal */
  protected readonly subscription: ViewSubscription;

  /** Why the application's last query was not sent, in whole or in part. @internal */
  protected inputError: RefusedError | undefined;
  readonly #listeners: Listeners<ViewEvents>;
  readonly #subject: string;
  #reported: { status?: SubscriptionStatus; error?: RefusedError | undefined } = {};
  #inputJson: string | undefined;
  #result: unknown;
  #hasUnreportedChange = false;
  #isClosed = false;

  /** @internal */
  constructor(client: ViewOwner, subject: string) {
    super();
    this.log = client.internalLog;
    this.#subject = subject;
    this.#listeners = new Listeners<ViewEvents>(this, client.internalLog, ["change", "status"]);
    this.subscription = new ViewSubscription(client.reconciler, client.viewRouter, {
      contentChanged: () => this.contentChanged(),
      statusMayHaveChanged: () => this.#scheduleReport(),
    });
  }

  /** It is `pending` until the result of the latest query has arrived, and `idle` while the view has no keys or topics. */
  get status(): SubscriptionStatus {
    const { error, subscription } = this;
    if (error) {
      return statusAfter(error);
    }

    return this.#isClosed ? "ended" : !subscription.hasQuery ? "idle" : subscription.isActive ? "active" : "pending";
  }

  /** Why the status is `retrying` or `failed`. After a rejected query, the previous one stays in effect. */
  get error(): RefusedError | undefined {
    return this.#isClosed ? undefined : (this.inputError ?? this.subscription.error);
  }

  /** See `Retry.isOptional`. @internal */
  setOptional(isOptional: boolean): void {
    this.subscription.retries.forEach(retry => (retry.isOptional = isOptional));
  }

  /** True until the first result or error arrives. */
  get isLoading(): boolean {
    return this.status === "pending" && !this.subscription.hasContent;
  }

  /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
  addListener<TEvent extends keyof ViewEvents>(event: TEvent, listener: ViewEvents[TEvent]): () => void {
    return this.#listeners.add(event, listener);
  }

  /** Sets the callback for the first result and for each change. Changes that arrive together cause one call. */
  onChange(callback: () => void): void {
    this.#listeners.set("change", callback);
  }

  /** Ends the subscription and empties the view, without calling `onChange`. A closed view cannot be reused. */
  close(): void {
    this.#isClosed = true;
    this.subscription.setQueries([]);
  }

  /** Records the argument of a setter, and returns whether it differs from the previous one. @internal */
  protected recordInput(input: unknown): boolean {
    if (this.#isClosed) {
      throw new Error("The view is closed. Open a new one.");
    }

    const previous = this.#inputJson;
    this.#inputJson = JSON.stringify(input);
    this.#scheduleReport();
    return this.#inputJson !== previous;
  }

  /** Returns the same object until the content changes. @internal */
  protected cachedResult<T>(build: () => T): T {
    return (this.#result ??= build()) as T;
  }

  /** @internal */
  protected contentChanged(): void {
    this.#result = undefined;
    this.#hasUnreportedChange = true;
    this.#scheduleReport();
  }

  /** Uses a microtask, so that listeners that are added right after the view is opened miss nothing. */
  readonly #scheduleReport = coalesce(() => this.#report());

  #report(): void {
    const hasChanged = this.#hasUnreportedChange;
    this.#hasUnreportedChange = false;
    if (hasChanged && !this.#isClosed) {
      this.#listeners.emit("change");
    }

    const { status, error } = this;
    if (status !== this.#reported.status || error !== this.#reported.error) {
      this.#reported = { status, error };
      this.log.failure(this.#subject, error, { isObserved: this.#listeners.observes("status") });
      this.#listeners.emit("status", status, error);
    }
  }
}

/** A range of a topic's users, in the server's order. Open it with `PresenceClient.watchPage`. */
export class PageView<TMeta extends object = AnyMeta> extends View {
  readonly topic: string;

  /** @internal */
  constructor(client: ViewOwner, topic: string, range: PageRange) {
    super(client, `The page view of ${describe(topic)}`);
    this.topic = topic;
    this.setRange(range);
  }

  /** The users from `offset` on. Immutable: a change creates a new array. */
  get users(): readonly PresenceUser<TMeta>[] {
    const content = this.subscription.contentOf(0);
    return this.cachedResult(() => (content?.order.flatMap(key => content.items.get(key) ?? []) ?? []) as PresenceUser<TMeta>[]);
  }

  /** The position of `users[0]` among the matches. After `setRange`, it changes when the new users arrive. */
  get offset(): number {
    return this.subscription.contentOf(0)?.offset ?? 0;
  }

  /** The number of users who match; at most 100 for a `search`. By default, it is updated at most once per second. */
  get total(): number {
    return this.subscription.contentOf(0)?.total ?? 0;
  }

  /** Whether a `search` has reached a limit, so that further users can match. */
  get hasMore(): boolean {
    return this.subscription.contentOf(0)?.hasMore ?? false;
  }

  /** The number of matches in each group. Empty unless the server has the `GroupBy` option. Immutable. */
  get groups(): ReadonlyMap<string, number> {
    return this.subscription.contentOf(0)?.groups ?? NO_GROUPS;
  }

  /**
   * Replaces the whole query, including its search and group. You can call it for every scroll event or keystroke: only the latest query is
   * sent, at most ten times per second. An unknown option is skipped, and logged as an error.
   */
  setRange({ offset = 0, limit, search, prefix, group, anchor, anchorRow, ...others }: PageRange): void {
    // Unused members are omitted, so that equal queries have equal JSON.
    const used = Object.entries({ search, prefix, group, anchor, anchorRow }).filter(([, value]) => (value ?? "") !== "");
    const query: ViewQuery = { topic: this.topic, offset, limit, ...Object.fromEntries(used) };
    logUnknown(this.log, others, "offset, limit, search, prefix, group, anchor or anchorRow");
    if (!this.recordInput(query)) {
      return;
    }

    this.inputError = checkPage(query);
    if (!this.inputError) {
      this.subscription.setQueries([query]);
    }
  }
}

/** A view with at most one item for each name (key or topic) in a list. A long list is split into parts, with one query for each. */
export abstract class LookupView<TItem> extends View {
  #names: readonly string[] = [];
  #parts: string[][] | undefined;
  #partIndexByName = new Map<string, number>();

  /** Whether the server has sent a result that covers the name. @internal */
  hasLoaded(name: string): boolean {
    return this.#contentFor(name)?.names.has(name) ?? false;
  }

  /** Returns the items of these names, in their order. @internal */
  select(names: readonly string[] = this.#names): ReadonlyMap<string, TItem> {
    const pairs = names.map(name => [name, this.#contentFor(name)?.items.get(name) as TItem] as const);
    return new Map(pairs.filter(([, item]) => item !== undefined));
  }

  /** Skips invalid names, because the server would reject the whole query for one. @internal */
  protected setNames(kind: NameKind, names: readonly string[], toQuery: (part: string[]) => ViewQuery): void {
    requireArray(`${kind}s`, names);
    if (!this.recordInput(names)) {
      return;
    }

    const invalidAt = names.findIndex(name => !isValidName(kind, name));
    const expectation = `Expected a well-formed string of 1 to ${NAME_BYTES_MAX[kind]} bytes.`;
    this.inputError = invalidAt < 0 ? undefined : invalidInput(`Invalid ${kind} ${describe(names[invalidAt])}. ${expectation}`);
    this.#names = names.filter(name => isValidName(kind, name));
    this.#parts = splitNames(this.#names, this.#parts);
    this.#partIndexByName = new Map(this.#parts.flatMap((part, index) => part.map(name => [name, index] as const)));
    if (this.subscription.hasContent) {
      this.contentChanged();
    }

    this.subscription.setQueries(this.#parts.map(part => (part.length > 0 ? toQuery(part) : undefined)));
  }

  #contentFor(name: string): ViewContent | undefined {
    return this.subscription.contentOf(this.#partIndexByName.get(name) ?? -1);
  }
}

/** Chosen users of a topic, with their metas. Open it with `PresenceClient.watchKeys`. */
export class KeysView<TMeta extends object = AnyMeta> extends LookupView<PresenceUser<TMeta>> {
  readonly topic: string;

  /** @internal */
  constructor(client: ViewOwner, topic: string, keys: readonly string[]) {
    super(client, `The keys view of ${describe(topic)}`);
    this.topic = topic;
    this.setKeys(keys);
  }

  /** The users who are in the topic, in the order of your keys. Immutable: a change creates a new map. */
  get users(): ReadonlyMap<string, PresenceUser<TMeta>> {
    return this.cachedResult(() => this.select());
  }

  /** Replaces the keys. An invalid key is skipped, and reported in `error`. */
  setKeys(keys: readonly string[]): void {
    this.setNames("key", keys, part => ({ topic: this.topic, keys: part.filter(key => key !== RESERVED_KEY) }));
  }

  /** The reserved key is never sent, and is always offline. @internal */
  override hasLoaded(key: string): boolean {
    return key === RESERVED_KEY ? this.subscription.hasContent : super.hasLoaded(key);
  }
}

/** The sizes of several topics. Open it with `PresenceClient.watchCounts`. */
export class CountsView<TMeta extends object = AnyMeta> extends LookupView<TopicSummary<TMeta>> {
  readonly #options: Pick<ViewQuery, "preview">;

  /** @internal */
  constructor(client: ViewOwner, topics: readonly string[], options: CountsOptions) {
    const preview = previewOf(options);
    super(client, "The counts view");
    this.#options = preview > 0 ? { preview } : {};
    this.setTopics(topics);
  }

  /** The counts, in the order of your topics. Topics that the user may not list are absent. Immutable: a change creates a new map. */
  get counts(): ReadonlyMap<string, TopicSummary<TMeta>> {
    return this.cachedResult(() => this.select());
  }

  /** Replaces the topics. An invalid topic is skipped, and reported in `error`. */
  setTopics(topics: readonly string[]): void {
    this.setNames("topic", topics, part => ({ topics: part, ...this.#options }));
  }
}

/** @internal */
export function requireArray(parameter: string, value: unknown): void {
  if (!Array.isArray(value)) {
    throw new TypeError(`Invalid ${parameter} ${describe(value)}. Expected an array of strings.`);
  }
}

/** Returns the size of the preview, or zero for none. The server checks the upper limit. @internal */
export function previewOf(options: CountsOptions): number {
  if (typeof options !== "object") {
    throw new TypeError(`Invalid options ${describe(options)}. Expected an object, such as { preview: 3 }.`);
  }

  const { preview = 0, ...others } = options;
  const problem = describeUnknown(others, "preview") ??
    (Number.isInteger(preview) && preview >= 0 ? undefined : `Invalid preview ${describe(preview)}. Expected an integer from 1 to 10.`);
  if (problem) {
    throw new TypeError(problem);
  }

  return preview;
}

/** Finds what the server could not report: JSON turns NaN into null, and SignalR closes the connection for an oversized message. */
function checkPage(query: ViewQuery): RefusedError | undefined {
  const { offset, limit, anchorRow } = query;
  if (!Number.isInteger(offset) || !Number.isInteger(limit)) {
    return invalidInput(`Invalid range (offset ${describe(offset)}, limit ${describe(limit)}). Expected integers.`);
  }

  if (!Number.isInteger(anchorRow ?? 0)) {
    return invalidInput(`Invalid anchorRow ${describe(anchorRow)}. Expected an integer.`);
  }

  const tooLong = (["search", "prefix", "group", "anchor"] as const).find(name => (query[name]?.length ?? 0) > TEXT_LENGTH_MAX[name]);
  return tooLong && new RefusedError(`The ${tooLong} is longer than ${TEXT_LENGTH_MAX[tooLong]} characters.`, { code: "LimitExceeded" });
}

const describe = (value: unknown): string => (typeof value === "string" ? JSON.stringify(value) : String(value));

const invalidInput = (message: string): RefusedError => new RefusedError(message, { code: "InvalidRequest" });
