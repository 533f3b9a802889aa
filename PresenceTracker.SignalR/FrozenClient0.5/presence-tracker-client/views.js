import { Listeners } from "./listeners.js";
import { isValidName, NAME_BYTES_MAX, RESERVED_KEY, splitNames } from "./names.js";
import { describeUnknown, logUnknown } from "./options.js";
import { RefusedError } from "./refused-error.js";
import { statusAfter } from "./retry.js";
import { Unproxied } from "./unproxied.js";
import { NO_GROUPS } from "./view-content.js";
import { ViewSubscription } from "./view-subscription.js";
const TEXT_LENGTH_MAX = { prefix: 256, group: 128, anchor: NAME_BYTES_MAX.key };
/**
 * The live result of a query that the server evaluates. It keeps its last value while the client is disconnected, and is subscribed again
 * on each connection until you call `close`.
 */
export class View extends Unproxied {
    /** @internal */
    log;
    /** @internal */
    subscription;
    /** Why the application's last query was not sent, in whole or in part. @internal */
    inputError;
    #listeners;
    #subject;
    #reported = {};
    #inputJson;
    #result;
    #hasUnreportedChange = false;
    #isReportScheduled = false;
    #isClosed = false;
    /** @internal */
    constructor(client, subject) {
        super();
        this.log = client.internalLog;
        this.#subject = subject;
        this.#listeners = new Listeners(this, client.internalLog, ["change", "status"]);
        this.subscription = new ViewSubscription(client.reconciler, client.viewRouter, {
            contentChanged: () => this.contentChanged(),
            statusMayHaveChanged: () => this.#scheduleReport(),
        });
    }
    /** It is `pending` until the result of the latest query has arrived, and `idle` while the view has no keys or topics. */
    get status() {
        const { error, subscription } = this;
        if (error) {
            return statusAfter(error);
        }
        return this.#isClosed ? "ended" : !subscription.hasQuery ? "idle" : subscription.isActive ? "active" : "pending";
    }
    /** Why the status is `retrying` or `failed`. After a rejected query, the previous one stays in effect. */
    get error() {
        return this.#isClosed ? undefined : (this.inputError ?? this.subscription.error);
    }
    /** True until the first result or error arrives. */
    get isLoading() {
        return this.status === "pending" && !this.subscription.hasContent;
    }
    /** Adds a listener, and returns a function that removes it. An event can have any number of listeners. */
    addListener(event, listener) {
        return this.#listeners.add(event, listener);
    }
    /** Sets the callback for the first result and for each change. Changes that arrive together cause one call. */
    onChange(callback) {
        this.#listeners.set("change", callback);
    }
    /** Ends the subscription and empties the view, without calling `onChange`. A closed view cannot be reused. */
    close() {
        this.#isClosed = true;
        this.subscription.setQueries([]);
    }
    /** Records the argument of a setter, and returns whether it differs from the previous one. @internal */
    recordInput(input) {
        if (this.#isClosed) {
            throw new Error("The view is closed. Open a new one.");
        }
        const previous = this.#inputJson;
        this.#inputJson = JSON.stringify(input);
        this.#scheduleReport();
        return this.#inputJson !== previous;
    }
    /** Returns the same object until the content changes. @internal */
    cachedResult(build) {
        return (this.#result ??= build());
    }
    /** @internal */
    contentChanged() {
        this.#result = undefined;
        this.#hasUnreportedChange = true;
        this.#scheduleReport();
    }
    /** Uses a microtask, so that listeners that are added right after the view is opened miss nothing. */
    #scheduleReport() {
        if (!this.#isReportScheduled) {
            this.#isReportScheduled = true;
            queueMicrotask(() => this.#report());
        }
    }
    #report() {
        const hasChanged = this.#hasUnreportedChange;
        this.#isReportScheduled = this.#hasUnreportedChange = false;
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
export class PageView extends View {
    topic;
    /** @internal */
    constructor(client, topic, range) {
        super(client, `The page view of ${describe(topic)}`);
        this.topic = topic;
        this.setRange(range);
    }
    /** The users from `offset` on. Immutable: a change creates a new array. */
    get users() {
        const content = this.subscription.contentOf(0);
        return this.cachedResult(() => (content?.order.flatMap(key => content.items.get(key) ?? []) ?? []));
    }
    /** The position of `users[0]` among the matches. After `setRange`, it changes when the new users arrive. */
    get offset() {
        return this.subscription.contentOf(0)?.offset ?? 0;
    }
    /** The number of users who match the prefix and the group. By default, it is updated at most once per second. */
    get total() {
        return this.subscription.contentOf(0)?.total ?? 0;
    }
    /** The number of users in each group who match the prefix. Empty unless the server has the `GroupBy` option. Immutable. */
    get groups() {
        return this.subscription.contentOf(0)?.groups ?? NO_GROUPS;
    }
    /**
     * Replaces the whole query, including its prefix and group. You can call it for every scroll event or keystroke: only the latest query is
     * sent, at most ten times per second. An unknown option is skipped, and logged as an error.
     */
    setRange({ offset = 0, limit, prefix, group, anchor, anchorRow, ...others }) {
        // Unused members are omitted, because servers of version 0.4 reject them.
        const used = Object.entries({ prefix, group, anchor, anchorRow }).filter(([, value]) => (value ?? "") !== "");
        const query = { topic: this.topic, offset, limit, ...Object.fromEntries(used) };
        logUnknown(this.log, others, "offset, limit, prefix, group, anchor or anchorRow");
        if (!this.recordInput(query)) {
            return;
        }
        this.inputError = checkPage(query);
        if (!this.inputError) {
            this.subscription.setQueries([query]);
        }
    }
}
/** A view that has at most one item for each name in a list. A name is a key or a topic. */
export class LookupView extends View {
    #names = [];
    #parts;
    #partIndexByName = new Map();
    /** Whether the server has sent a result that covers the name. @internal */
    hasLoaded(name) {
        return this.#contentFor(name)?.names.has(name) ?? false;
    }
    /** Returns the items of these names, in their order. @internal */
    select(names = this.#names) {
        const pairs = names.map(name => [name, this.#contentFor(name)?.items.get(name)]);
        return new Map(pairs.filter(([, item]) => item !== undefined));
    }
    /** Skips invalid names, because the server would reject the whole query for one. @internal */
    setNames(kind, names, toQuery) {
        requireArray(`${kind}s`, names);
        if (!this.recordInput(names)) {
            return;
        }
        const invalidAt = names.findIndex(name => !isValidName(kind, name));
        const expectation = `Expected a well-formed string of 1 to ${NAME_BYTES_MAX[kind]} bytes.`;
        this.inputError = invalidAt < 0 ? undefined : invalidInput(`Invalid ${kind} ${describe(names[invalidAt])}. ${expectation}`);
        this.#names = names.filter(name => isValidName(kind, name));
        this.#parts = splitNames(this.#names, this.#parts);
        this.#partIndexByName = new Map(this.#parts.flatMap((part, index) => part.map(name => [name, index])));
        if (this.subscription.hasContent) {
            this.contentChanged();
        }
        this.subscription.setQueries(this.#parts.map(part => (part.length > 0 ? toQuery(part) : undefined)));
    }
    #contentFor(name) {
        return this.subscription.contentOf(this.#partIndexByName.get(name) ?? -1);
    }
}
/** Chosen users of a topic, with their metas. Open it with `PresenceClient.watchKeys`. */
export class KeysView extends LookupView {
    topic;
    /** @internal */
    constructor(client, topic, keys) {
        super(client, `The keys view of ${describe(topic)}`);
        this.topic = topic;
        this.setKeys(keys);
    }
    /** The users who are in the topic, in the order of your keys. Immutable: a change creates a new map. */
    get users() {
        return this.cachedResult(() => this.select());
    }
    /** Replaces the keys. An invalid key is skipped, and reported in `error`. */
    setKeys(keys) {
        this.setNames("key", keys, part => ({ topic: this.topic, keys: part.filter(key => key !== RESERVED_KEY) }));
    }
    /** The reserved key is never sent, and is always offline. @internal */
    hasLoaded(key) {
        return key === RESERVED_KEY ? this.subscription.hasContent : super.hasLoaded(key);
    }
}
/** The sizes of several topics. Open it with `PresenceClient.watchCounts`. */
export class CountsView extends LookupView {
    #options;
    /** @internal */
    constructor(client, topics, options) {
        const preview = previewOf(options);
        super(client, "The counts view");
        this.#options = preview > 0 ? { preview } : {};
        this.setTopics(topics);
    }
    /** The counts, in the order of your topics. Topics that the user may not list are absent. Immutable: a change creates a new map. */
    get counts() {
        return this.cachedResult(() => this.select());
    }
    /** Replaces the topics. An invalid topic is skipped, and reported in `error`. */
    setTopics(topics) {
        this.setNames("topic", topics, part => ({ topics: part, ...this.#options }));
    }
}
/** @internal */
export function requireArray(parameter, value) {
    if (!Array.isArray(value)) {
        throw new TypeError(`Invalid ${parameter} ${describe(value)}. Expected an array of strings.`);
    }
}
/** Returns the size of the preview, or zero for none. The server checks the upper limit. @internal */
export function previewOf(options) {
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
function checkPage(query) {
    const { offset, limit, anchorRow } = query;
    if (!Number.isInteger(offset) || !Number.isInteger(limit)) {
        return invalidInput(`Invalid range (offset ${describe(offset)}, limit ${describe(limit)}). Expected integers.`);
    }
    if (!Number.isInteger(anchorRow ?? 0)) {
        return invalidInput(`Invalid anchorRow ${describe(anchorRow)}. Expected an integer.`);
    }
    const tooLong = ["prefix", "group", "anchor"].find(name => (query[name]?.length ?? 0) > TEXT_LENGTH_MAX[name]);
    return tooLong && new RefusedError(`The ${tooLong} is longer than ${TEXT_LENGTH_MAX[tooLong]} characters.`, { code: "LimitExceeded" });
}
const describe = (value) => (typeof value === "string" ? JSON.stringify(value) : String(value));
const invalidInput = (message) => new RefusedError(message, { code: "InvalidRequest" });
